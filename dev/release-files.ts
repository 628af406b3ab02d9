/**
 * Builds the files of a release from a commit. They record no build time or location, so the build
 * is reproducible.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { contentsOf, PAYLOAD_TYPE, PREDICATE, STATEMENT, sha256, unpack } from '../bin/install.mjs';
import { canonicalJson } from '../contracts/index.ts';
import { keyIdOf, preAuthentication, type SignerKey } from '../skills/index.ts';

export interface Built {
  readonly version: string;
  readonly commit: string;
  /** The contents of each file, by file name. */
  readonly files: ReadonlyMap<string, Buffer>;
}

export const output = (cwd: string, file: string, ...args: string[]): string =>
  execFileSync(file, args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();

function inFolder<T>(work: (folder: string) => T): T {
  const folder = mkdtempSync(join(tmpdir(), 'skein-release-'));
  try {
    return work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Builds one commit in a temporary clone. */
export const build = (checkout: string, commit: string): Built =>
  inFolder((clone) => {
    output(clone, 'git', 'clone', '--quiet', checkout, '.');
    output(clone, 'git', 'checkout', '--quiet', commit);
    output(clone, 'npm', 'ci', '--no-audit', '--no-fund');
    output(clone, 'npm', 'pack', '--silent');
    const read = (file: string): Buffer => readFileSync(join(clone, file));
    const { version } = JSON.parse(read('package.json').toString());
    const lock = read('package-lock.json');
    const bundled = read('dist/LICENSES-OF-PACKAGES.txt').toString();
    const files = new Map([
      [`skein-${version}.tgz`, read(`skein-${version}.tgz`)],
      ['package-lock.json', lock],
      ['install.mjs', read('bin/install.mjs')],
      ['sbom.cdx.json', Buffer.from(billOfMaterials(JSON.parse(lock.toString()), bundled))],
      ['benchmarks.json', read('dev/bench/recorded.json')],
      ['benchmarks.md', read('docs/internals/benchmarks.md')],
      ['status.md', read('docs/status.md')],
    ]);
    return { version, commit: output(clone, 'git', 'rev-parse', 'HEAD'), files };
  });

interface Lock {
  readonly version: string;
  readonly packages: Readonly<
    Record<string, { version: string; integrity?: string; license?: string; dev?: true }>
  >;
}

/**
 * Returns a CycloneDX 1.6 document of the installed dependencies and of the bundled ones, which the
 * licence list `bundled` names.
 */
export function billOfMaterials({ version, packages }: Lock, bundled: string): string {
  const components = Object.entries(packages).flatMap(([path, found]) => {
    const name = path.replace(/^.*node_modules\//, '');
    if (path === '' || (found.dev && !`\n${bundled}`.includes(`\n${name} ${found.version}, `)))
      return [];
    const purl = `pkg:npm/${name.replace('@', '%40')}@${found.version}`;
    const [, hash] = /^sha512-(.*)/.exec(found.integrity ?? '') ?? [];
    const content = hash && Buffer.from(hash, 'base64').toString('hex');
    const component = {
      type: 'library',
      'bom-ref': purl,
      name,
      version: found.version,
      purl,
      ...(content ? { hashes: [{ alg: 'SHA-512', content }] } : {}),
      ...(found.license ? { licenses: [{ expression: found.license }] } : {}),
    };
    return [[purl, component] as const];
  });
  const bill = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: { type: 'application', name: 'skein', version } },
    components: [...new Map(components).values()],
  };
  return `${JSON.stringify(bill, null, 2)}\n`;
}

/**
 * Writes the files into a new folder, with their checksums and a signed in-toto statement that
 * covers them all.
 */
export function writeRelease(
  folder: string,
  { version, commit, files: built }: Built,
  { key, isTested }: { readonly key: SignerKey; readonly isTested: boolean },
): void {
  const contents = inFolder((unpacked) => {
    const [tarball, lock] = [built.get(`skein-${version}.tgz`), built.get('package-lock.json')];
    unpack(unpacked, { tarball, lock });
    return contentsOf(unpacked);
  });
  const sums = [...built].map(([name, bytes]) => `${sha256(bytes)}  ${name}\n`).join('');
  const files = new Map([...built, ['SHA256SUMS', Buffer.from(sums)]]);
  const statement = {
    _type: 'https://in-toto.io/Statement/v1',
    subject: [...files].map(([name, bytes]) => ({ name, digest: { sha256: sha256(bytes) } })),
    predicateType: PREDICATE,
    predicate: { version, commit, isTested, contents },
  };
  const payload = Buffer.from(canonicalJson(statement));
  const sig = Buffer.from(key.sign(preAuthentication(PAYLOAD_TYPE, payload))).toString('base64');
  const envelope = {
    payloadType: PAYLOAD_TYPE,
    payload: payload.toString('base64'),
    signatures: [{ keyid: keyIdOf(key.publicKey), sig }],
  };
  mkdirSync(dirname(folder), { recursive: true });
  mkdirSync(folder);
  for (const [name, bytes] of files) writeFileSync(join(folder, name), bytes);
  writeFileSync(join(folder, STATEMENT), `${JSON.stringify(envelope)}\n`);
}
