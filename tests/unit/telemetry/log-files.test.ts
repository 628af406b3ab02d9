/** Stored log lines: every thread writes them, and they can be searched. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { createLog, readLogs } from '../../../telemetry/index.ts';

const top = mkdtempSync(join(tmpdir(), 'skein-logs-'));
afterAll(() => rmSync(top, { recursive: true }));

function node(name: string) {
  const { clock, advance } = simulatedTime();
  const folder = join(top, name);
  const shown: string[] = [];
  const sink = { write: (line: string) => void shown.push(line) };
  const logOf = (thread: string) =>
    createLog({
      level: 'warn',
      format: 'json',
      folder,
      clock,
      sink,
      bindings: { node: 'n-1', thread },
    });
  const messages = async (filter: object = {}) =>
    (await readLogs(folder, { limit: 100, ...filter })).map(({ message }) => message);
  return { folder, shown, logOf, said: messages, advance, clock };
}

it('stores the info lines of all threads in time order, although stderr shows only warnings', async () => {
  const { shown, logOf, said: messages, advance, folder } = node('order');
  const [main, t1] = [logOf('main'), logOf('t1')];
  main.info('first');
  await advance(1_000);
  t1.info('second', { skill: 'hello', correlationId: 'c1' });
  // This starts a new file.
  await advance(600_000);
  main.warn('third', { run: 'run-1' });
  main.debug('nobody wants to know');
  expect(shown.map((line) => JSON.parse(line).message)).toEqual(['third']);
  expect(await messages()).toEqual(['first', 'second', 'third']);
  expect(readdirSync(folder)).toHaveLength(2);
});

it('filters lines by run, request, skill, level and time, and limits them to the newest', async () => {
  const { logOf, said: messages, advance, clock } = node('filters');
  const log = logOf('t1');
  log.info('hello', { skill: 'hello', correlationId: 'c1' });
  log.warn('a run failed', { run: 'run-1', correlationId: 'c2' });
  await advance(60_000);
  const sinceMs = clock.wallMs();
  log.error('late', { run: 'run-1' });
  expect(await messages({ of: ['run-1', 'c2'] })).toEqual(['a run failed', 'late']);
  expect(await messages({ of: ['c1'] })).toEqual(['hello']);
  expect(await messages({ skill: 'hello' })).toEqual(['hello']);
  expect(await messages({ level: 'error' })).toEqual(['late']);
  expect(await messages({ sinceMs })).toEqual(['late']);
  expect(await messages({ untilMs: sinceMs })).toEqual(['hello', 'a run failed']);
  expect(await messages({ limit: 2 })).toEqual(['a run failed', 'late']);
  expect(await readLogs(join(top, 'nowhere'), { limit: 1 })).toEqual([]);
});

it("hides the lines about other tenants' runs and actors", async () => {
  const { logOf, said } = node('tenants');
  const log = logOf('main');
  log.info('own run', { tenant: 'acme' });
  log.info('other run', { tenant: 'acme2' });
  log.info('own actor', { actor: 'skein://cart/acme%2Fada' });
  log.info('other actor', { actor: 'skein://cart/acme2%2Fada' });
  log.info('trusted actor', { actor: 'skein://cart/ada' });
  log.info('system actor', { actor: 'skein://n-1/main/root/runs' });
  expect(await said({ tenant: 'acme' })).toEqual(['own run', 'own actor', 'system actor']);
});

it('reads a line whole if it contains a Unicode line separator', async () => {
  const { logOf, folder } = node('separators');
  logOf('main').info('said', { text: 'do\u2028not\u2029pay' });
  expect(await readLogs(folder, { limit: 1 })).toMatchObject([{ text: 'do\u2028not\u2029pay' }]);
});
