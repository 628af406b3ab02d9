/** How the gateway of a group chooses between the owner of a run and the supervisor, on virtual time. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { startAtOwner } from '../../../api/control/owner-start.ts';
import { RUN_OWNERS_PATH, unknownRoute } from '../../../api/control/protocol.ts';
import { runOwnersOf } from '../../../api/control/run-owners.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, runIdForKey, success } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';

const RUN = runIdForKey('default', 'key');
const NEVER = new Promise(() => undefined);
const unreachable = failure('NODE_UNREACHABLE', { endpoint: 'a socket', reason: 'it closed' });
let time: ReturnType<typeof simulatedTime>;

beforeEach(() => {
  time = simulatedTime();
  vi.spyOn(realPorts.timers, 'after').mockImplementation(time.timers.after);
  vi.spyOn(realPorts.clock, 'monotonicMs').mockImplementation(time.clock.monotonicMs);
});
afterEach(() => void vi.restoreAllMocks());

/** A group whose one node gives `refusal` to every request, if there is one. */
async function group(refusal = undefined) {
  const asked = [];
  const state = { listed: success([{ node: 'n-a', name: 'a', count: 1, owned: [0] }]) };
  const processOf = (name, answer) => ({
    lines: async (_path, _body, take) => {
      asked.push(name);
      if (answer) return answer;
      take({ runId: RUN, leftMs: 0 });
      return success(undefined);
    },
    postFrequent: async (path) => {
      if (path === RUN_OWNERS_PATH) return state.listed;
      asked.push(name);
      return answer ?? success(name);
    },
  });
  const front = { ...processOf('supervisor'), nodeOfGroup: (name) => processOf(name, refusal) };
  await runOwnersOf(front).current();
  const start = (once = { key: 'key', digest: 'digest' }) => {
    const request = { tenant: 'default', start: { calls: [], once, waitMs: 0 } };
    return startAtOwner(front, request, { signal: new AbortController().signal }, false);
  };
  return { asked, state, start, read: () => runOwnersOf(front).read(RUN, '/v1/queries', {}) };
}

it('starts and reads a run at its owner', async () => {
  const { asked, start, read } = await group();
  expect([(await start()).value.runId, (await read()).value]).toEqual([RUN, 'a']);
  expect(asked).toEqual(['a', 'a']);
});

it('leaves a start without an idempotency key to the supervisor', async () => {
  const { asked, start } = await group();
  await start(null);
  expect(asked).toEqual(['supervisor']);
});

it.each([
  ['is draining', failure('NODE_DRAINING', { node: 'n-a' })],
  ['is overloaded', failure('OVERLOADED', { reason: 'the queue is full' })],
  ['has stopped', unreachable],
  [
    'is of an earlier release',
    failure('ARGUMENT_INVALID', {
      argument: 'body',
      found: 'unknown field outputMs',
      expected: '',
    }),
  ],
])('takes a start to the supervisor if the owner %s', async (_why, refusal) => {
  const { asked, start } = await group(refusal);
  expect([(await start()).ok, asked]).toEqual([true, ['a', 'supervisor']]);
});

it('does not repeat a start that the policy has denied', async () => {
  const denied = failure('POLICY_DENIED', {
    action: 'a',
    resource: 'b',
    reason: 'c',
    decision: '',
  });
  const { asked, start } = await group(denied);
  expect([await start(), asked]).toEqual([denied, ['a']]);
});

it('leaves a frozen owner once the supervisor no longer lists it', async () => {
  const { asked, state, start, read } = await group(NEVER);
  const answers = Promise.all([start(), read()]);
  await time.advance(5_000);
  expect(asked).toEqual(['a', 'a']);
  state.listed = success([]);
  await time.advance(2_000);
  expect(await answers).toMatchObject([{ value: { runId: RUN } }, { value: 'supervisor' }]);
});

it('asks a supervisor of an earlier release for everything', async () => {
  const { asked, state, start, read } = await group();
  state.listed = unknownRoute('POST', RUN_OWNERS_PATH);
  await time.advance(2_000);
  await read();
  await time.advance(1);
  asked.length = 0;
  await Promise.all([start(), read()]);
  expect(asked).toEqual(['supervisor', 'supervisor']);
});
