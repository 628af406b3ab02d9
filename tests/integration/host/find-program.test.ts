import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { findProgram, hasProgram } from '../../../host/index.ts';
import { FULL, NIGHTLY } from '../../support/tiers.ts';

const cacheDir = mkdtempSync(join(tmpdir(), 'skein-programs-'));
afterAll(() => rmSync(cacheDir, { recursive: true }));
const hasDebianTools =
  hasProgram('/usr/bin/apt-get') && spawnSync('apt-get', ['--version']).status === 0;

it('finds a program on PATH', async () => {
  const found = await findProgram({ program: 'node', debianPackage: 'nodejs', cacheDir });
  expect(found).toMatchObject({ ok: true });
});

it.runIf(hasDebianTools)(
  'unpacks a Debian package into the cache, also concurrently, and reuses it',
  FULL,
  async () => {
    const wanted = { program: 'hello', debianPackage: 'hello', cacheDir };
    const found = await Promise.all([findProgram(wanted), findProgram(wanted)]);
    for (const each of found) {
      if (!each.ok) throw new Error(each.error.message);
      expect(execFileSync(each.value, ['--version']).toString()).toContain('GNU Hello');
    }
    expect(await findProgram({ ...wanted, env: { PATH: '' } })).toEqual(found[0]);
  },
);

it('names the install command for a program that it cannot download', NIGHTLY, async () => {
  const wanted = { program: 'no-such-program', debianPackage: 'no-such-package', cacheDir };
  const found = await findProgram(wanted);
  expect(found).toMatchObject({ ok: false, error: { code: 'PROGRAM_MISSING' } });
  if (!found.ok) expect(found.error.message).toContain('apt-get install no-such-package');
});

it('uses a private temporary cache if the usual one cannot be created, but never a shared one', async () => {
  vi.stubEnv('TMPDIR', cacheDir);
  onTestFinished(() => vi.unstubAllEnvs());
  const cache = join(cacheDir, `skein-cache-${process.getuid()}`);
  const file = join(cache, 'tool/usr/bin/skein-test-tool');
  mkdirSync(join(file, '..'), { recursive: true, mode: 0o700 });
  writeFileSync(file, '', { mode: 0o700 });
  const env = { XDG_CACHE_HOME: join(file, 'below/a/file') };
  const wanted = { program: 'skein-test-tool', debianPackage: 'tool', isFetched: false, env };
  expect(await findProgram(wanted)).toEqual({ ok: true, value: file });
  chmodSync(cache, 0o777);
  expect((await findProgram(wanted)).error.message).toContain(`other users can access ${cache}`);
});
