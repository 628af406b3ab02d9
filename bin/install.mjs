#!/usr/bin/env node
/**
 * Verifies and installs a release of Skein, or verifies an installation: node install.mjs RELEASE
 * --into FOLDER --key KEY
 * It needs only Node, npm and tar. Formats: https://github.com/secure-systems-lab/dsse,
 * https://in-toto.io
 *
 *     FOLDER/releases/1.2.3/   the package, its dependencies, and the signed statement about them
 *     FOLDER/current           a link to the active release
 *     FOLDER/bin/skein         the command
 *     FOLDER/trusted-key       the public key that must have signed each release
 */
import { spawnSync } from 'node:child_process';
import { createHash, createPublicKey, verify } from 'node:crypto';
import fs from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

export const STATEMENT = 'release.json';
export const PREDICATE = 'https://skein.dev/release/v1';
export const PAYLOAD_TYPE = 'application/vnd.in-toto+json';
const LOCK = 'package-lock.json';
const VERSION = /^\d{1,9}\.\d{1,9}\.\d{1,9}$/;
const COMMAND = '../current/bin/skein.js';
const MIN_MAJOR = 26;

/** A release or installation failed verification, or must not be installed. */
export class Refused extends Error {}
const must = (condition, message) => {
  if (!condition) throw new Refused(message);
};

export const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');

/** Reads only regular files, because reading a pipe would block. */
function read(file) {
  must(fs.statSync(file, { throwIfNoEntry: false })?.isFile(), `${file} is missing`);
  return fs.readFileSync(file);
}

/** @returns the contents of the folder's statement, if `key` signed it */
function statementIn(folder, key) {
  must(/^[\w-]{43}$/.test(key), `${key} is not a valid key: expected 43 letters, digits, - and _`);
  const file = join(folder, STATEMENT);
  const text = read(file).toString();
  let statement;
  try {
    const { payloadType, payload, signatures } = JSON.parse(text);
    const [bytes, sig] = [payload, signatures[0].sig].map((each) => Buffer.from(each, 'base64'));
    const head = `DSSEv1 ${PAYLOAD_TYPE.length} ${payloadType} ${bytes.length} `;
    const jwk = { kty: 'OKP', crv: 'Ed25519', x: key };
    const signed = Buffer.concat([Buffer.from(head), bytes]);
    const isSigned = verify(null, signed, createPublicKey({ key: jwk, format: 'jwk' }), sig);
    const isNamed = signatures[0].keyid === sha256(Buffer.from(key, 'base64url'));
    must(isSigned || isNamed, `the release is not signed with the key ${key}`);
    must(isSigned, `${file} has been changed since it was signed`);
    statement = JSON.parse(bytes.toString());
  } catch (thrown) {
    throw thrown instanceof Refused ? thrown : new Refused(`${file} is not a signed statement`);
  }
  const isRelease =
    statement.predicateType === PREDICATE && VERSION.test(statement.predicate.version);
  must(isRelease, 'the signed statement does not describe a release of Skein');
  return { ...statement.predicate, subject: statement.subject, text };
}

/**
 * Verifies the files of a release against its statement.
 * @param given `key`: the required signer; `notOlderThan`: the minimum version
 * @returns the statement with the verified contents, so that no file is read again after it was
 * checked
 */
export function checkRelease(folder, { key, notOlderThan }) {
  const statement = statementIn(folder, key);
  const { version, subject } = statement;
  const isOlder = notOlderThan !== undefined && compared(version, notOlderThan) < 0;
  must(!isOlder, `${version} is older than ${notOlderThan}, which is in use`);
  const files = new Map();
  for (const { name, digest } of subject) {
    files.set(name, read(join(folder, name)));
    must(sha256(files.get(name)) === digest.sha256, `${name} has been changed since it was signed`);
  }
  return { ...statement, files };
}

/** Compares two versions. The result is negative if the first is older. */
export const compared = (one, other) => one.localeCompare(other, 'en', { numeric: true });

/** Hashes an unpacked release: one hash per file of its own, and one per dependency. */
export function contentsOf(folder) {
  const parts = new Map();
  const walk = (path) => {
    for (const entry of fs.readdirSync(join(folder, path), { withFileTypes: true })) {
      const name = `${path}${entry.name}`;
      // These are npm's own files, which nothing loads.
      if (name === STATEMENT || /(^|\/)node_modules\/\.(bin|package-lock\.json)$/.test(name))
        continue;
      if (entry.isDirectory()) walk(`${name}/`);
      else {
        const [part = name] = /^(.*\/)?node_modules\/(@[^/]+\/)?[^/]+/.exec(name) ?? [];
        const hash = entry.isFile() ? sha256(fs.readFileSync(join(folder, name))) : 'no file';
        if (!parts.has(part)) parts.set(part, []);
        parts.get(part).push(`${hash}  ${name}\n`);
      }
    }
  };
  walk('');
  const hashes = [...parts].map(([part, lines]) => [part, sha256(lines.sort().join(''))]);
  return Object.fromEntries(hashes.sort(([one], [other]) => (one < other ? -1 : 1)));
}

/**
 * Verifies an installed release.
 * @returns its statement, and the platform-specific packages that the build machine lacked, which
 * only npm has checked against the lock file
 */
export function checkInstalled(folder, key) {
  const statement = statementIn(folder, key);
  const [signed, found] = [statement.contents, contentsOf(folder)];
  must(signed[LOCK] === found[LOCK], `${join(folder, LOCK)} has been changed`);
  const { packages } = JSON.parse(read(join(folder, LOCK)).toString());
  const isPlatformSpecific = (part) => packages[part]?.optional && packages[part].cpu !== undefined;
  const unchecked = Object.keys(found).filter((part) => !signed[part] && isPlatformSpecific(part));
  const wrong = [...new Set([...Object.keys(signed), ...Object.keys(found)])].flatMap((part) => {
    if (found[part] === undefined) return packages[part]?.optional ? [] : `${part} is missing`;
    if (found[part] === signed[part] || unchecked.includes(part)) return [];
    return signed[part] ? `${part} has been changed` : `${part} is not part of the release`;
  });
  const more = wrong.length > 3 ? `, and ${wrong.length - 3} more` : '';
  must(wrong.length === 0, `in ${folder}: ${wrong.slice(0, 3).join(', ')}${more}`);
  return { ...statement, unchecked };
}

function run(cwd, file, ...args) {
  const { status, stderr, error } = spawnSync(file, args, { cwd, encoding: 'utf8' });
  if (status !== 0)
    throw new Error(`${file} ${args[0]} failed: ${error?.message ?? stderr.trim()}`);
}

/**
 * Unpacks a release into an empty folder. No package script runs, and npm checks each package
 * against the lock file's hash.
 */
export function unpack(folder, { tarball, lock }) {
  fs.writeFileSync(join(folder, 'package.tgz'), tarball);
  run(folder, 'tar', '-xzf', 'package.tgz', '--strip-components=1', '--no-same-owner');
  fs.rmSync(join(folder, 'package.tgz'));
  fs.writeFileSync(join(folder, LOCK), lock);
  run(folder, 'npm', 'ci', '--omit=dev', '--ignore-scripts', '--no-audit', '--no-fund');
}

const linkIn = (into, name) =>
  fs.lstatSync(join(into, name), { throwIfNoEntry: false })?.isSymbolicLink()
    ? fs.readlinkSync(join(into, name))
    : undefined;
const namesIn = (folder) => (fs.existsSync(folder) ? fs.readdirSync(folder) : []);

/** Describes an installation folder. `versions` are sorted oldest first. */
export function installation(into) {
  const file = join(into, 'trusted-key');
  const key = fs.existsSync(file) ? read(file).toString().trim() : undefined;
  const versions = namesIn(join(into, 'releases')).filter((name) => VERSION.test(name));
  const current = versions.find((version) => linkIn(into, 'current') === `releases/${version}`);
  return { key, current, versions: versions.sort(compared) };
}

/**
 * Verifies the active release, the links to it and the trusted key.
 * @returns the same as `checkInstalled`
 */
export function checkInstallation(into, wanted) {
  const { key, current } = installation(into);
  must(key !== undefined && current !== undefined, `no release is in use in ${into}`);
  must((wanted ?? key) === key, `${into} trusts a different key, ${key}`);
  must(linkIn(into, 'bin/skein') === COMMAND, `${join(into, 'bin/skein')} has been changed`);
  // `bin` is on the PATH, and Node resolves packages from the other two folders.
  const [foreign] = [
    ...namesIn(join(into, 'bin')).flatMap((name) => (name === 'skein' ? [] : `bin/${name}`)),
    ...['node_modules', 'releases/node_modules'].filter((name) => fs.existsSync(join(into, name))),
  ];
  must(foreign === undefined, `in ${into}: ${foreign} is not part of the installation`);
  const checked = checkInstalled(join(into, 'releases', current), key);
  must(
    checked.version === current,
    `the folder of release ${current} contains release ${checked.version}`,
  );
  return checked;
}

/**
 * @param {number} pid
 * @returns {boolean} whether the process exists, under any user
 */
function isRunning(pid) {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch (thrown) {
    return thrown.code === 'EPERM';
  }
}

/**
 * Locks the installation until this process exits, and removes what a killed installer left behind.
 */
export function lock(into) {
  const file = join(into, 'changed-by.pid');
  fs.mkdirSync(into, { recursive: true });
  const pid = linkIn(into, 'changed-by.pid');
  if (pid !== undefined && !isRunning(Number(pid))) fs.rmSync(file, { force: true });
  try {
    // Creating a symbolic link writes its name and content atomically.
    fs.symlinkSync(`${process.pid}`, file);
  } catch (thrown) {
    if (thrown.code !== 'EEXIST') throw thrown;
    throw new Error(
      `process ${linkIn(into, 'changed-by.pid')} is already installing or upgrading in ${into}`,
    );
  }
  process.once('exit', () => fs.rmSync(file, { force: true }));
  for (const name of namesIn(join(into, 'releases')).filter((each) => each.includes('.partial-')))
    fs.rmSync(join(into, 'releases', name), { recursive: true, force: true });
}

/**
 * Atomically adds a release to the installation without activating it.
 * @param given `key`: needed for the first release; it is stored and applies to all later ones
 * @returns its statement and its `folder`
 */
export function install(release, { into, key: given, isOlderWanted = false }) {
  const { key = given, current } = installation(into);
  must(
    key !== undefined,
    'the first installation needs --key with the public key that signs the releases',
  );
  must((given ?? key) === key, `${into} trusts a different key, ${key}`);
  const checked = checkRelease(release, { key, notOlderThan: isOlderWanted ? undefined : current });
  const { version, files, text } = checked;
  const folder = join(into, 'releases', version);
  if (fs.existsSync(folder)) {
    const isSame = checkInstalled(folder, key).text === text;
    must(isSame, `a different release with version ${version} is already installed`);
    return { ...checked, folder };
  }
  fs.mkdirSync(join(into, 'releases'), { recursive: true });
  const work = fs.mkdtempSync(`${folder}.partial-`);
  try {
    unpack(work, { tarball: files.get(`skein-${version}.tgz`), lock: files.get(LOCK) });
    fs.writeFileSync(join(work, STATEMENT), text);
    checkInstalled(work, key);
    fs.chmodSync(work, 0o755);
    if (current === undefined) fs.writeFileSync(join(into, 'trusted-key'), `${key}\n`);
    fs.renameSync(work, folder);
  } finally {
    fs.rmSync(work, { recursive: true, force: true });
  }
  return { ...checked, folder };
}

/** Activates an installed version. */
export function use(into, version) {
  const link = (name, target) => {
    const next = join(into, `${name}.next`);
    fs.rmSync(next, { force: true });
    fs.symlinkSync(target, next);
    fs.renameSync(next, join(into, name));
  };
  link('current', `releases/${version}`);
  fs.mkdirSync(join(into, 'bin'), { recursive: true });
  link('bin/skein', COMMAND);
}

/** Describes a release in human-readable lines. */
export const describeRelease = ({ version, commit, isTested, unchecked = [] }) => [
  `release  ${version}, of commit ${commit.slice(0, 12)}`,
  `tests    ${isTested ? 'the full tier has passed' : 'NOT RUN for this release'}`,
  ...unchecked.map((part) => `not verified, because the release was built without it: ${part}`),
];

const USAGE = `node install.mjs RELEASE --into FOLDER --key KEY
node install.mjs --check --into FOLDER [--key KEY]

RELEASE  the folder with ${STATEMENT} and the files that it lists
--into   the installation folder; the command is FOLDER/bin/skein
--key    the public key that signs the releases; required for the first installation
--older  allow a release that is older than the active one
--check  verify the installed files against the signed statement`;

function main() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }];
  const { values, positionals } = parseArgs({
    options: { into: text, key: text, older: flag, check: flag, help: flag },
    allowPositionals: true,
  });
  const [release] = positionals;
  if (values.help || !values.into || (release === undefined) !== Boolean(values.check)) {
    console.log(USAGE);
    return values.help ? 0 : 2;
  }
  const into = resolve(values.into);
  if (values.check) {
    console.log(
      ['The installation is valid.', ...describeRelease(checkInstallation(into, values.key))].join(
        '\n',
      ),
    );
    return 0;
  }
  if (Number.parseInt(process.versions.node, 10) < MIN_MAJOR)
    throw new Error(`skein needs Node ${MIN_MAJOR} or newer; this is ${process.version}`);
  console.error('verifying the release and downloading its dependencies');
  lock(into);
  const installed = install(release, { into, key: values.key, isOlderWanted: values.older });
  use(into, installed.version);
  const command = `command  ${join(into, 'bin/skein')}`;
  console.log(['installed', ...describeRelease(installed), command].join('\n'));
  return 0;
}

const [, program] = process.argv;
const isProgram = fs.existsSync(program ?? '') && pathToFileURL(fs.realpathSync(program)).href;
if (isProgram === import.meta.url) {
  try {
    process.exitCode = main();
  } catch (thrown) {
    console.error(`${thrown instanceof Refused ? 'refused' : 'failed'}: ${thrown.message}`);
    process.exitCode = thrown instanceof Refused ? 1 : 2;
  }
}
