/** Each failure of a run starts a subscriber once, whether or not its node lived to publish it. */
import { expect, it } from 'vitest';
import { HANDLES_FAILURE_LABEL, handlesFailure, skeinError } from '../../../contracts/index.ts';
import { refuseSubscriptions } from '../../../runtime/deployments/failure-subscriptions.ts';
import {
  FAILURES_PER_RUN_MAX,
  HANDLER_FAILURES_MAX,
} from '../../../runtime/triggers/failure-events.ts';
import { SWEEP_LAG_MS, SWEEP_MS } from '../../../runtime/triggers/failure-sweep.ts';
import { SimulatedTriggers } from '../../support/simulated-triggers.ts';

const SWEPT_MS = SWEEP_LAG_MS + 2 * SWEEP_MS;

async function subscribed(): Promise<SimulatedTriggers> {
  const world = Object.assign(new SimulatedTriggers(), {
    event: 'skein/run.failed',
    subscribers: ['handle'],
  });
  world.fail('run-before');
  await world.time.advance(1);
  await world.subscribe();
  return world;
}
const handled = ({ runs }: SimulatedTriggers) => [...runs.values()].map(({ input }) => input.runId);

it('publishes a failure at once, and the sweep does not repeat it', async () => {
  const world = await subscribed();
  world.fail('run-a');
  await world.time.advance(100);
  expect(handled(world)).toEqual(['run-a']);
  await world.time.advance(SWEPT_MS);
  expect(world.attempts).toBe(1);
  expect([...world.runs.values()].every((run) => handlesFailure(run.callerTrace))).toBe(true);
});

it('finds the failures that a crash has kept from being published, on several pages', async () => {
  const world = await subscribed();
  const ids = Array.from({ length: 120 }, (_, at) => `run-${1_000 + at}`);
  for (const [at, id] of ids.entries()) world.fail(id, { isReported: at % 2 === 0 });
  await world.time.advance(SWEPT_MS);
  expect(handled(world).sort()).toEqual(ids);
  expect(world.attempts).toBe(ids.length);
});

it('publishes a limited number of failures of a run that is retried again and again', async () => {
  const world = await subscribed();
  for (let elapsedMs = 1; elapsedMs <= FAILURES_PER_RUN_MAX + 3; elapsedMs++)
    world.fail('run-a', { elapsedMs, isReported: elapsedMs % 2 === 0 });
  world.fail('run-b');
  await world.time.advance(SWEPT_MS);
  expect(handled(world).sort()).toEqual([...Array(FAILURES_PER_RUN_MAX).fill('run-a'), 'run-b']);
});

it("ends the loop of a platform's handler whose work in another tenant fails", async () => {
  const world = await subscribed();
  world.event = 'skein/any-tenant/run.failed';
  const labels = { [HANDLES_FAILURE_LABEL]: 'true' };
  for (let at = 0; at <= HANDLER_FAILURES_MAX; at++) world.fail(`run-${at}`, { labels });
  await world.time.advance(1_000);
  expect(handled(world)).toHaveLength(HANDLER_FAILURES_MAX);
  world.fail('run-unmarked');
  await world.time.advance(1_000);
  expect(handled(world).at(-1)).toBe('run-unmarked');
});

it('publishes a failure that the storage quota has refused once there is room', async () => {
  const world = await subscribed();
  world.storageRefusal = { ok: false, error: skeinError('OVERLOADED', { reason: 'full' }) };
  world.fail('run-a');
  await world.time.advance(SWEPT_MS);
  expect(handled(world)).toEqual([]);
  world.storageRefusal = undefined;
  await world.time.advance(SWEPT_MS);
  expect(handled(world)).toEqual(['run-a']);
});

it('does nothing without a subscriber, and stops sweeping once the last one is removed', async () => {
  const unused = new SimulatedTriggers();
  unused.fail('run-a');
  await unused.time.advance(SWEPT_MS);
  expect([unused.searches, await unused.storedBytes()]).toEqual([0, 0]);
  const world = await subscribed();
  world.subscribers = [];
  await world.time.advance(15 * SWEEP_MS);
  const { searches } = world;
  await world.time.advance(15 * SWEEP_MS);
  expect(world.searches).toBe(searches);
});

it.each([
  ['skein/run.faild', 'skein/run.failed'],
  ['skein/any-tenant/actor.failed', 'skein/any-tenant/actor.failing'],
  ['run.failed', undefined],
  ['skein/order.paid', undefined],
])('takes a subscription to %s for a misspelling of %s', (name, meant) => {
  const code = { definitions: [{ manifest: { workflow: { on: [name] } } }] } as never;
  expect(refuseSubscriptions('default', code, 6)?.error.details.expected).toBe(meant);
});

it('refuses a subscriber until the upgrade is finalised', () => {
  const code = { definitions: [{ manifest: { workflow: { on: ['skein/run.failed'] } } }] } as never;
  expect(refuseSubscriptions('acme', code, 5)?.error.message).toContain('skein upgrade finalize');
  expect(refuseSubscriptions('acme', code, 6)).toBeUndefined();
});
