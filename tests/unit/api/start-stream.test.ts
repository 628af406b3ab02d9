import { expect, it } from 'vitest';
import { StartStream } from '../../../api/control/start-stream.ts';

const WAIT_MS = 600_000;
const NEVER = new Promise(() => undefined);

it.each([
  ['succeeds', { ok: true }],
  ['fails', { ok: false }],
])('needs no follower, and keeps its connection, for a run that %s', async (_how, outcome) => {
  const stream = new StartStream();
  stream.endsWith(NEVER);
  const left = stream.watch(WAIT_MS);
  stream.onEvent({ type: 'run.completed', outcome });
  expect([await left, stream.signal.aborted]).toEqual([0, false]);
});

it.each([
  [
    'continues as new',
    NEVER,
    { type: 'run.completed', outcome: { ok: true, continuedAs: 'run-2' } },
  ],
  ['is interrupted', Promise.resolve(), { type: 'step.started' }],
  ['takes long', NEVER, { type: 'step.started' }],
])('leaves the rest of the wait to a follower if the run %s', async (_how, answer, event) => {
  const stream = new StartStream();
  stream.endsWith(answer);
  const left = stream.watch(WAIT_MS);
  stream.onEvent(event);
  expect(await left).toBeGreaterThan(0);
  expect(await left).toBeLessThan(WAIT_MS);
  expect(stream.signal.aborted).toBe(true);
});

it('closes at once for a request that does not wait', async () => {
  const stream = new StartStream();
  stream.endsWith(NEVER);
  expect([await stream.watch(0), stream.signal.aborted]).toEqual([0, true]);
});
