/** The `schedulesFile` option of `startNode`. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';

it('a node does not start with a schedules file that is missing or invalid', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-schedules-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const schedulesFile = join(folder, 'schedules.yaml');
  const start = () => startNode({ dataDir: 'memory', threads: 1, warmHosts: 0, schedulesFile });
  expect(await start()).toMatchObject({ error: { code: 'FILE_UNREADABLE' } });
  writeFileSync(schedulesFile, 'a: { cron: 61 * * * *, skill: hello }');
  expect(await start()).toMatchObject({
    error: { code: 'CONFIG_INVALID', details: { pointer: '/a/cron' } },
  });
});

it('ambiguous times are refused at a start, in an edit and by apply, unless the node has stored them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-schedules-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [dataDir, schedulesFile] = [join(folder, 'data'), join(folder, 'schedules.yaml')];
  const write = (zone: string) =>
    writeFileSync(schedulesFile, `a: { cron: 0 9 * * *, timeZone: ${zone}, skill: hello }`);
  const log = { level: 'silent', format: 'json' } as const;
  const start = () =>
    startNode({ dataDir, threads: 1, warmHosts: 0, control: true, log, schedulesFile });
  write('BST');
  expect(await start()).toMatchObject({
    error: { code: 'CONFIG_INVALID', details: { pointer: '/a/timeZone' } },
  });

  // This leaves the copy of the configuration as a release that accepted BST wrote it.
  write('Asia/Dhaka');
  await valueIn(await start()).close();
  const copy = join(dataDir, 'cluster-config.json');
  writeFileSync(copy, readFileSync(copy, 'utf8').replace('Asia/Dhaka', 'BST'));
  write('BST');
  const node = valueIn(await start());
  onTestFinished(() => node.close());
  expect((await skeinInProcess(['schedules'], dataDir)).stdout).toMatch(
    /warning: .*Europe\/London/s,
  );
  expect((await skeinInProcess(['apply', folder], dataDir)).stderr).not.toContain('CONFIG_INVALID');

  write('IST');
  expect((await skeinInProcess(['apply', folder], dataDir)).stderr).toContain('Asia/Kolkata');
  const listed = async () => (await skeinInProcess(['schedules'], dataDir)).stderr;
  await expect.poll(listed, { timeout: 30_000 }).toContain('Asia/Kolkata');
  expect(valueIn(await node.schedules.list())).toMatchObject([{ timeZone: 'BST' }]);
});
