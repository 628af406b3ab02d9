/** `skein up` runs the checks of `skein validate`, and prints and reports their results. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const folder = dataDir();
afterAll(() => folder.remove());

/** Starts `skein up`, and returns its output up to the line that matches. */
async function transcriptOf(data: string, flags: readonly string[], last: RegExp): Promise<string> {
  const up = startSkein(['up', '--threads', '1', ...flags], data);
  const ended = finished(up);
  onTestFinished(async () => void (up.kill('SIGINT') && (await ended)));
  let output = '';
  up.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  await until('the checks have run', () => last.test(output), 150_000);
  return output;
}

it('prints the phases, the summary and the checks, and has them all in one report', async () => {
  const data = join(folder.path, 'sound');
  const output = await transcriptOf(data, [], /checks? (passed|failed)/);
  expect(output).toMatch(/^up [\s\S]+ is ready, [\s\S]+\nvalid: \d+ checks passed\n/);
  const reports = readdirSync(join(data, 'reports')).filter((name) => name.endsWith('.json'));
  expect(reports).toEqual([expect.stringMatching(/^up-/)]);
  const { phases } = JSON.parse(readFileSync(join(data, 'reports', reports[0]), 'utf8'));
  expect(phases).toContainEqual(expect.objectContaining({ name: 'check threads', ok: true }));
});

it('shows a check that fails with its advice, and keeps the node running', async () => {
  const data = join(folder.path, 'broken');
  mkdirSync(data);
  writeFileSync(join(data, 'failure-rules.yaml'), 'rules: 7\n');
  const output = await transcriptOf(data, [], /FAIL[^\n]*\n/);
  expect(output).toMatch(/1 check failed, \d+ passed:\nFAIL failure-rules/);
  expect((await skein(['status'], data)).code).toBe(0);
});

withNats.it('checks each node of a group', async () => {
  const data = join(folder.path, 'group');
  const output = await transcriptOf(data, ['--nodes', '2', '--json'], /"checks".*\n/);
  const { checks } = JSON.parse(/.*"checks".*/.exec(output)[0]);
  expect(checks.failed).toEqual([]);
  for (const node of ['n1', 'n2'])
    expect(checks.gates).toContainEqual(
      expect.objectContaining({ node, id: 'partitions', result: 'pass' }),
    );
});
