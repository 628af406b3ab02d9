/** An operator sets a retention for the audit log of a running node, and reads its archive. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const folder = dataDir();
afterAll(folder.remove);
const [data, archive] = ['data', 'archive'].map((name) => join(folder.path, name));
const output = async (...args) => (await skein(args, data)).stdout;

it('keeps records while the archive is not writable, says so, and then moves them there', {
  timeout: 120_000,
}, async () => {
  fs.writeFileSync(archive, '');
  const { up, ended } = await startSkeinUp(data, [
    '--threads',
    '1',
    '--keep-audit',
    '1s',
    '--audit-archive',
    archive,
  ]);
  const oldLog = join(data, 'logs', '2020-01-01T00-00.jsonl');
  fs.writeFileSync(oldLog, '');
  // An editor has left whitespace around the value.
  const set = await skein(
    ['secrets', 'set', 'billing', '--hosts', 'example.com'],
    data,
    ' a-token-of-the-bank \r\n\r\n',
  );
  expect(set.code, set.stderr).toBe(0);
  await until(
    'the warning',
    async () => /expired\s+audit\s+records/.test(await output('status')),
    60_000,
  );
  expect(await output('audit')).toContain('billing');
  expect(fs.existsSync(oldLog)).toBe(false);
  fs.rmSync(archive);
  await until('the trim', async () => !(await output('audit')).includes('billing'));
  up.kill('SIGTERM');
  await ended;
  expect(await output('audit', '--archive', archive)).toContain('billing');
  expect(await skein(['validate'], data)).toMatchObject({ code: 0 });
  fs.rmSync(archive, { recursive: true });
  expect((await skein(['audit', '--archive', archive], data)).stderr).toContain('FILE_UNREADABLE');
});
