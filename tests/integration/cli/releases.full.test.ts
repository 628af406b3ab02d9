/**
 * Runs the installer on small signed packages. It must reject a release that is modified, older or
 * signed with another key.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { billOfMaterials, writeRelease } from '../../../dev/release-files.ts';
import { keyText, nodeKeyOf } from '../../../transport/index.ts';
import { root, skein } from '../../support/skein-command.ts';

const folder = fs.mkdtempSync(join(tmpdir(), 'skein-releases-'));
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));
const [ours, theirs] = [1, 2].map((fill) => nodeKeyOf(new Uint8Array(32).fill(fill)));
if (!ours || !theirs) throw new Error('no keys');
const KEY = keyText(ours.publicKey);
const into = join(folder, 'opt');
let made = 0;
const fresh = (): string => join(folder, `${++made}`);

function release(version: string, { key = ours, says = version } = {}): string {
  const [source, out] = [fresh(), fresh()];
  fs.mkdirSync(join(source, 'package/bin'), { recursive: true });
  const manifest = { name: 'skein', version, scripts: { preinstall: `touch ${folder}/ran` } };
  fs.writeFileSync(join(source, 'package/package.json'), JSON.stringify(manifest));
  fs.writeFileSync(join(source, 'package/bin/skein.js'), `console.log('${says}')`);
  const lock = { name: 'skein', version, lockfileVersion: 3, packages: { '': manifest } };
  const files = new Map([
    [`skein-${version}.tgz`, execFileSync('tar', ['-cz', 'package'], { cwd: source })],
    ['package-lock.json', Buffer.from(JSON.stringify(lock))],
    ['status.md', Buffer.from('# Status')],
  ]);
  if (key) writeRelease(out, { version, commit: 'c'.repeat(40), files }, { key, isTested: false });
  return out;
}
function installer(...args: string[]) {
  const all = [join(root, 'bin/install.mjs'), '--into', into, ...args];
  const { status, stdout, stderr } = spawnSync(process.execPath, all, { encoding: 'utf8' });
  return `${status} ${stdout}${stderr}`;
}
const inUse = (): string => `${execFileSync(process.execPath, [join(into, 'bin/skein')])}`.trim();

let next: string;
beforeAll(() => {
  const first = release('1.9.0');
  expect(installer(first)).toMatch(/^1 .*needs --key/s);
  expect(installer(first, `--key=${KEY}`)).toMatch(/^0 installed.*NOT RUN/s);
  next = release('1.10.0');
});

const changed = (name: string, change: (bytes: Buffer) => Buffer | string | undefined) => () => {
  const copy = fresh();
  fs.cpSync(next, copy, { recursive: true });
  const bytes = change(fs.readFileSync(join(copy, name)));
  if (bytes === undefined) fs.rmSync(join(copy, name));
  else fs.writeFileSync(join(copy, name), bytes);
  return copy;
};
const longer = (bytes: Buffer): Buffer => Buffer.concat([bytes, Buffer.of(0)]);
const withOtherVersion = (bytes: Buffer): string => {
  const envelope = JSON.parse(bytes.toString());
  return JSON.stringify({
    ...envelope,
    payload: btoa(atob(envelope.payload).replaceAll('1.10', '1.11')),
  });
};

it.each<[string, () => string, RegExp]>([
  ['a modified package', changed('skein-1.10.0.tgz', longer), /tgz has been changed/],
  ['a modified lock file', changed('package-lock.json', longer), /lock.json has been changed/],
  ['modified checksums', changed('SHA256SUMS', longer), /SUMS has been changed/],
  ['a missing file', changed('status.md', () => undefined), /status.md is missing/],
  ['a modified statement', changed('release.json', withOtherVersion), /json has been changed/],
  ['an invalid statement', changed('release.json', () => 'null'), /not a signed statement/],
  [
    'a release signed with another key',
    () => release('2.0.0', { key: theirs }),
    /not signed with the key/,
  ],
  ['an older release', () => release('1.8.9'), /older than 1.9.0/],
  [
    'a different release with the same version',
    () => release('1.9.0', { says: 'mine' }),
    /a different release with version/,
  ],
])('rejects %s and changes nothing', (_, make, why) => {
  const output = installer(make());
  expect(output).toMatch(/^1 .*refused: /s);
  expect(output).toMatch(why);
  expect([inUse(), fs.readdirSync(join(into, 'releases'))]).toEqual(['1.9.0', ['1.9.0']]);
});

it('does not accept another key through --key', () => {
  const output = installer(release('2.0.0', { key: theirs }), `--key=${keyText(theirs.publicKey)}`);
  expect(output).toMatch(/^1 .*trusts a different key/s);
});

it('skein self verify applies the same checks', async () => {
  const verify = (at: string) => skein(['self', 'verify', at, `--key=${KEY}`, '--json'], fresh());
  expect(JSON.parse((await verify(next)).stdout)).toMatchObject({ version: '1.10.0', key: KEY });
  const older = await verify(release('0.0.1'));
  expect([older.code, JSON.parse(older.stdout).error.code]).toEqual([1, 'RELEASE_REFUSED']);
});

it('installs a release next to the previous one without running its scripts, and detects later changes', () => {
  const holder = join(into, 'changed-by.pid');
  fs.symlinkSync(`${process.pid}`, holder);
  expect(installer(next)).toMatch(/^2 .*already installing or upgrading/s);
  fs.rmSync(holder);
  // A killed installer leaves these behind.
  fs.symlinkSync('99999999', holder);
  fs.mkdirSync(join(into, 'releases/1.10.0.partial-x'));
  expect(installer(next)).toMatch(/^0 installed/);
  expect([inUse(), fs.readdirSync(join(into, 'releases'))]).toEqual([
    '1.10.0',
    ['1.10.0', '1.9.0'],
  ]);
  expect(fs.existsSync(join(folder, 'ran'))).toBe(false);
  expect(installer('--check')).toMatch(/^0 The installation is valid/);
  for (const name of ['bin/node', 'node_modules', 'releases/node_modules']) {
    fs.writeFileSync(join(into, name), '');
    expect(installer('--check')).toContain(`${name} is not part of the installation`);
    fs.rmSync(join(into, name));
  }
  fs.mkdirSync(join(into, 'current/node_modules/pino'), { recursive: true });
  fs.writeFileSync(join(into, 'current/node_modules/pino/index.js'), '');
  fs.appendFileSync(join(into, 'current/bin/skein.js'), ';');
  fs.rmSync(join(into, 'current/package.json'));
  expect(installer('--check')).toMatch(
    /^1 .*skein.js has been changed, package.json is missing, node_modules\/pino is not part of the release/,
  );
  expect(installer('--check', `--key=${keyText(theirs.publicKey)}`)).toMatch(
    /^1 .*trusts a different key/,
  );
  fs.rmSync(join(into, 'bin/skein'));
  fs.writeFileSync(join(into, 'bin/skein'), 'echo mine');
  expect(installer('--check')).toMatch(/^1 .*bin\/skein has been changed/);
});

it('the SBOM lists installed and bundled packages, but no development tools', () => {
  const lock = JSON.parse(fs.readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const bundled = ['preact', 'uplot', 'isolated-vm']
    .map((name) => `${name} ${lock.packages[`node_modules/${name}`].version}, MIT`)
    .join('\n');
  const { components } = JSON.parse(billOfMaterials(lock, bundled));
  const names = components.map(({ name }: { name: string }) => name);
  expect(names).toEqual(
    expect.arrayContaining(['isolated-vm', '@nats-io/jetstream', 'preact', 'uplot']),
  );
  expect(names).not.toContain('vitest');
});
