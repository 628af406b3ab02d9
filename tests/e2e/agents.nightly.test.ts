/**
 * An agent's node is killed twice mid-run. The agent resumes, repeats no answered model request,
 * and sends one mail.
 */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { startModelServer } from '../../entry/test-kit/index.ts';
import { report } from '../../examples/agents/stand-in.mjs';
import { dataDir, skein, startSkeinUp, type Up } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const data = dataDir();
afterAll(data.remove);
const AGENT = ['examples/agents/weekly-report.yaml', 'examples/agents/figures/sales.csv'];

it('writes the same report as an uninterrupted run', async () => {
  let { up }: Partial<Up> = {};
  const kill = (): void => void up?.kill('SIGKILL');
  /** The node is killed once during each of these requests, which loses the response. */
  const killPoints = new Set(['model', 'mail']);
  const model = await startModelServer((asked) => {
    if (asked.results.length > 0 && killPoints.delete('model')) kill();
    return report(asked);
  });
  const mails: (string | undefined)[] = [];
  const post = createServer(({ headers }, response) => {
    mails.push(headers['idempotency-key']?.toString());
    if (killPoints.delete('mail')) kill();
    response.end();
  });
  await new Promise<void>((resolve) => post.listen(0, '127.0.0.1', resolve));
  const { port } = post.address() as AddressInfo;
  const effects = join(data.path, 'effects.yaml');
  writeFileSync(
    effects,
    `llm:\n  small: { url: '${model.url}', privateAddresses: true }
notify:\n  team: { url: 'http://127.0.0.1:${port}/', privateAddresses: true }\n`,
  );
  const node = join(data.path, 'node');
  const start = async (): Promise<void> => {
    ({ up } = await startSkeinUp(node, ['--threads', '1', '--effects', effects]));
  };
  const run = async (): Promise<string> => {
    const started = await skein(['run', ...AGENT, '--detach'], node);
    return started.stdout.trim();
  };
  const reportOf = async (id: string) =>
    (await skein(['runs', 'follow', id, '--quiet'], node)).stdout;

  await start();
  const interrupted = await run();
  for (const killPoint of ['model', 'mail']) {
    await until(
      `the node is killed during the ${killPoint} request`,
      () => up?.exitCode !== null || up.signalCode !== null,
    );
    expect(killPoints.has(killPoint)).toBe(false);
    await start();
  }
  const value = await reportOf(interrupted);
  expect(value).toContain('Total sales: 766.');
  // The first response was in the event history. The second was in flight, so it is requested
  // again.
  expect(model.asked.map(({ results }) => results.length)).toEqual([0, 2, 2]);
  expect([mails.length, new Set(mails).size]).toEqual([2, 1]);

  expect(await reportOf(await run())).toBe(value);
  expect(new Set(mails).size).toBe(2);
  kill();
  await model.close();
  post.close();
}, 120_000);
