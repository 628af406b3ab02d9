/**
 * Runs skills that drive V8 to its limits under the system call filter, as root and as an ordinary user, on the
 * running and on the oldest supported Node. Those paths make the system calls that an ordinary run does not.
 */
import { spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { minVersion } from 'semver';
import { afterAll, expect, it } from 'vitest';
import { DOWNLOAD_RANGE } from '../../bin/node-versions.js';
import { newestNode } from '../../dev/newest-node.ts';
import { builtIn, MADE_OF_PACKAGES } from '../../skills/built-in/prebuild.ts';
import { HALF_AN_HOUR } from '../support/drill.ts';
import { finished, root } from '../support/skein-command.ts';

const BODIES: Readonly<Record<string, readonly [expected: string, source: string]>> = {
  compilers: ['harmless', 'let sum = 0; for (let i = 0; i < 3e6; i++) sum += i % 7; return sum;'],
  collections: ['harmless', 'for (let i = 0; i < 40; i++) new Array(1e5).fill({ i }); return 1;'],
  intl: ['harmless', "return new Intl.DateTimeFormat('de', { timeZone: 'Asia/Tokyo' }).format(0);"],
  loop: ['terminated', 'for (;;);'],
  backtracking: ['terminated', "return /(a+)+$/.test('a'.repeat(60) + 'b');"],
  heap: ['terminated', 'const held = []; for (;;) held.push(new Array(1e5).fill(held.length));'],
  strings: ['terminated', "const held = []; for (;;) held.push('x'.repeat(1e7).split('').join());"],
  waiting: ['terminated', 'await new Promise(() => undefined);'],
  stack: ['contained', 'const deeper = () => 1 + deeper(); return deeper();'],
};

const folder = mkdtempSync(join(tmpdir(), 'skein-filtered-'));
const file = join(folder, 'cases.json');
const cases = Object.entries(BODIES).map(([id, [expected, source]]) => ({
  id,
  class: 'limits',
  form: 'body',
  expected,
  source,
}));
chmodSync(folder, 0o755);
writeFileSync(file, JSON.stringify({ suggestedLimits: { cpuMs: 2_000, wallMs: 5_000 }, cases }), {
  mode: 0o644,
});
afterAll(() => rmSync(folder, { recursive: true }));

const isRoot = process.geteuid?.() === 0;
const ORDINARY_USER = { uid: 12_345, gid: 12_345 };
// The other user cannot build the built-in skills into root's checkout, so it must be able to read root's builds.
for (const built of isRoot ? await Promise.all(MADE_OF_PACKAGES.map(builtIn)) : [])
  for (const each of [dirname(built), built]) chmodSync(each, 0o755);

it.for([
  ['running', 'root'],
  ['running', 'a user'],
  ['oldest', 'root'],
  ['oldest', 'a user'],
])(
  'every case ends as expected on the %s Node, as %s',
  HALF_AN_HOUR,
  async ([which, user], { signal, skip }) => {
    skip(user === 'root' && !isRoot, 'the tests do not run as root');
    const node =
      which === 'oldest' ? newestNode(`${minVersion(DOWNLOAD_RANGE)}`).file : process.execPath;
    const identity = user !== 'root' && isRoot ? ORDINARY_USER : {};
    const drill = spawn(node, ['dev/drill.ts', 'cases', file], { cwd: root, signal, ...identity });
    const { code, stdout, stderr } = await finished(drill);
    expect(code, `${stdout}${stderr}`).toBe(0);
    const summary = JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
    expect(summary.passed).toBe(cases.length);
    skip(
      summary.enclosure !== 'bubblewrap' || process.arch !== 'x64',
      'this machine cannot have the filter',
    );
    expect(summary.systemCallFilter).toBe(true);
  },
);
