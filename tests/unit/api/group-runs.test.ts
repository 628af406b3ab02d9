import { describe, expect, it } from 'vitest';
import type { ControlRun, RunAnswer } from '../../../api/control/client.ts';
import { GroupRuns } from '../../../api/control/group-runs.ts';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import {
  type CorrelationId,
  failure,
  LIMITS,
  NO_USAGE,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  success,
} from '../../../contracts/index.ts';
import type { RunEvent } from '../../../runs/history/events.ts';

import type { GroupNode, NodeState } from '../../../supervisor/index.ts';

const REQUEST: ControlRun = { target: { kind: 'skill', skill: 'hello' } };
const EVENT = { type: 'step.started', step: 'a', calls: 1 } satisfies RunEvent;
const NEXT = { type: 'step.succeeded', step: 'a', elapsedMs: 1 } satisfies RunEvent;
const DRAINING = skeinError('NODE_DRAINING', { node: 'n-a' });

const haltedBy = (order: string, scope: string): SkeinError =>
  skeinError('HALTED', { order, scope, reason: 'a test', by: 'alice', atMs: 0 });

const answerOf = (error?: SkeinError): Result<RunAnswer> => {
  const ids = { runId: 'run-1' as RunId, correlationId: 'a'.repeat(32) as CorrelationId };
  const facts = { ...ids, attempts: error ? 0 : 1, usage: NO_USAGE, elapsedMs: 1 };
  const outcome = error ? { ok: false, error, ...facts } : { ok: true, value: 1, ...facts };
  return success({ outcome: outcome as RunAnswer['outcome'] });
};
const unreachable = failure('NODE_UNREACHABLE', { endpoint: 'a socket', reason: 'it closed' });

type Script = (
  onEvent: (event: RunEvent) => void,
) => Promise<Result<RunAnswer>> | Result<RunAnswer>;

/**
 * Builds a group whose nodes are named by their data directories. Each node answers runs with its
 * scripted responses in order, and repeats the last one.
 */
function fakeGroup(
  scripts: Readonly<Record<string, readonly Script[]>>,
  follow: (dataDir: string, onEvent: (event: RunEvent) => void) => ReturnType<Script> = () =>
    unreachable,
) {
  const time = simulatedTime();
  const states = new Map<string, NodeState>(Object.keys(scripts).map((name) => [name, 'ready']));
  const listeners = new Set<() => void>();
  const asked: string[] = [];
  const requests: ControlRun[] = [];
  const turns: Record<string, number> = {};
  const group = {
    nodes: () =>
      Array.from(states, ([name, state]) => ({ name, state, dataDir: name }) as GroupNode),
    onChange: (changed: () => void) => {
      listeners.add(changed);
      return () => listeners.delete(changed);
    },
  };
  const runs = new GroupRuns(group, { ...time, random: seededRandom('group') }, (dataDir) => ({
    follow: async (_run, onEvent) => follow(dataDir, onEvent),
    run: async (request, onEvent) => {
      requests.push(request);
      asked.push(dataDir);
      const turn = (turns[dataDir] ?? -1) + 1;
      turns[dataDir] = turn;
      const mine = scripts[dataDir] ?? [];
      return (mine[turn] ?? mine.at(-1))?.(onEvent) ?? unreachable;
    },
  }));
  const set = (name: string, state: NodeState): void => {
    states.set(name, state);
    for (const changed of [...listeners]) changed();
  };
  return { runs, time, asked, requests, set, listeners };
}

const nothing = (): void => undefined;

describe("a group's runs", () => {
  it('go to the ready node with the fewest runs in flight', async () => {
    const never = () => new Promise<Result<RunAnswer>>(nothing);
    const { runs, asked, set } = fakeGroup({ a: [never], b: [never], c: [never] });
    set('c', 'draining');
    for (let run = 0; run < 4; run++) void runs.run(REQUEST, nothing);
    expect(asked).toEqual(['a', 'b', 'a', 'b']);
  });

  it('leave the run ID to the node if they have an idempotency key', async () => {
    const { runs, requests } = fakeGroup({ a: [() => unreachable], b: [() => answerOf()] });
    const keyed = { ...REQUEST, idempotencyKey: 'order-17' };
    expect(await runs.run(keyed, nothing)).toEqual(answerOf());
    expect(requests).toEqual([keyed, keyed]);
  });

  it('repeat a signal-with-start under one idempotency key', async () => {
    const { runs, requests } = fakeGroup({ a: [() => unreachable], b: [() => answerOf()] });
    const keyed = { ...REQUEST, key: 'ada', signal: { name: 'add' } };
    await runs.run(keyed, nothing);
    expect(requests).toEqual([{ ...keyed, idempotencyKey: expect.any(String) }, requests[0]]);
  });

  it.each([
    ['drains', () => answerOf(DRAINING)],
    ['is full', () => answerOf(skeinError('OVERLOADED', { reason: '64 runs are active' }))],
    ['closed the connection before the run started', () => unreachable],
    ['is the only one halted', () => answerOf(haltedBy('h-1', 'node n-a'))],
    ['has not read the halt orders yet', () => answerOf(haltedBy('lease', 'everything'))],
  ] as const)('go to the next node when one %s', async (_what, script) => {
    const { runs, asked } = fakeGroup({ a: [script], b: [() => answerOf()] });
    expect(await runs.run(REQUEST, nothing)).toMatchObject({ value: { outcome: { ok: true } } });
    expect(asked).toEqual(['a', 'b']);
  });

  it('start once if a node stops while it forwards them, whether or not the owner got them', async () => {
    const away = () => answerOf(skeinError('NODE_AWAY', { reason: 'the node is stopping' }));
    const conflict = skeinError('RUN_CONFLICT', { runId: 'run-1', state: 'begun', wish: 'begin' });
    for (const atOwner of [answerOf(), answerOf(conflict)]) {
      const scripts = { a: [away], b: [() => answerOf(DRAINING)], c: [() => atOwner] };
      const { runs, requests } = fakeGroup(scripts, () => answerOf());
      expect(await runs.run(REQUEST, nothing)).toEqual(answerOf());
      const runId = requests[0]?.runId ?? 'none';
      expect(requests).toEqual(Array(3).fill({ ...REQUEST, runId }));
    }
    const { runs, asked } = fakeGroup({ a: [away], b: [() => answerOf(conflict)] });
    expect(await runs.run({ ...REQUEST, runId: 'run-1' as RunId }, nothing)).toEqual(away());
    expect(asked).toEqual(['a']);
  });

  it('with a caller-chosen ID start only once, but can be resubmitted if no node started them', async () => {
    const end = Promise.withResolvers<Result<RunAnswer>>();
    const begins: Script = (onEvent) => {
      onEvent(EVENT);
      return end.promise;
    };
    const denied: Script = () =>
      answerOf(skeinError('PLAN_INVALID', { found: 'x', expected: 'y' }));
    const { runs, asked } = fakeGroup({ a: [denied, begins], b: [begins] });
    const request = { ...REQUEST, runId: 'run-0000000000000001' as RunId };
    expect(await runs.run(request, nothing)).toMatchObject({ value: { outcome: { ok: false } } });
    const first = runs.run(request, nothing);
    expect(await runs.run(request, nothing)).toMatchObject({ error: { code: 'RUN_CONFLICT' } });
    end.resolve(answerOf());
    expect(await first).toMatchObject({ ok: true });
    expect(await runs.run(request, nothing)).toMatchObject({ error: { code: 'RUN_CONFLICT' } });
    expect(asked).toHaveLength(2);
  });

  const cut: Script = (onEvent) => {
    onEvent(EVENT);
    return failure('RUN_INTERRUPTED', { runId: 'run-1', reason: 'it closed' });
  };

  it('are not started again after their node dies, and deliver each event once when it returns', async () => {
    let incarnations = 0;
    const { runs, asked, set, time } = fakeGroup(
      { a: [cut], b: [() => answerOf()] },
      (at, onEvent) => {
        if (at === 'b') return failure('RUN_NOT_FOUND', { runId: 'run-1' });
        for (const event of [EVENT, NEXT]) onEvent(event);
        const stopping = failure('SYSTEM_STOPPING', { thread: 'main' });
        return [cut(() => undefined), stopping][incarnations++] ?? answerOf();
      },
    );
    const seen: RunEvent[] = [];
    set('a', 'starting');
    set('a', 'ready');
    const run = runs.run(REQUEST, (event) => seen.push(event));
    await time.advance(1_000);
    expect(await run).toMatchObject({ value: { outcome: { ok: true } } });
    expect({ asked, seen, lives: incarnations }).toEqual({
      asked: ['a'],
      seen: [EVENT, NEXT],
      lives: 3,
    });
  });

  it('fail with RUN_INTERRUPTED if their node does not return', async () => {
    const { runs, asked, time } = fakeGroup({ a: [cut], b: [() => answerOf()] });
    const run = runs.run(REQUEST, nothing);
    await time.advance(91_000);
    const details = { runId: 'run-1' };
    expect(await run).toMatchObject({ error: { code: 'RUN_INTERRUPTED', details } });
    expect(asked).toEqual(['a']);
  });

  it('are still awaited if their node dies after an hour without events', async () => {
    let incarnations = 0;
    const { runs, time } = fakeGroup({ a: [cut] }, async () => {
      if (incarnations++ > 0) return answerOf();
      await new Promise<void>((due) => void time.timers.after(3_600_000, due));
      return cut(nothing);
    });
    const run = runs.run(REQUEST, nothing);
    await time.advance(3_601_000);
    expect(await run).toMatchObject({ value: { outcome: { ok: true } } });
  });

  it('are not retried on another node after an ordinary failure', async () => {
    const error = skeinError('SKILL_NOT_FOUND', { skill: 'hello' });
    const { runs, asked } = fakeGroup({ a: [() => answerOf(error)], b: [() => answerOf()] });
    expect(await runs.run(REQUEST, nothing)).toMatchObject({ value: { outcome: { error } } });
    expect(asked).toEqual(['a']);
  });

  it('fail immediately under a cluster-wide halt', async () => {
    const error = haltedBy('h-1', 'everything');
    const { runs, asked } = fakeGroup({ a: [() => answerOf(error)], b: [() => answerOf()] });
    expect(await runs.run(REQUEST, nothing)).toMatchObject({ value: { outcome: { error } } });
    expect(asked).toEqual(['a']);
  });

  it('wait while no node is ready, and start as soon as one is', async () => {
    const { runs, set, time, asked, listeners } = fakeGroup({ a: [() => answerOf()] });
    set('a', 'starting');
    const run = runs.run(REQUEST, nothing);
    await time.advance(5_000);
    expect({ waiting: runs.waiting, asked }).toEqual({ waiting: 1, asked: [] });
    set('a', 'ready');
    expect(await run).toMatchObject({ ok: true });
    expect({ waiting: runs.waiting, listeners: listeners.size }).toEqual({
      waiting: 0,
      listeners: 0,
    });
  });

  it('fail with OVERLOADED after the timeout, or when too many are waiting', async () => {
    const { runs, time, set, asked } = fakeGroup({ a: [() => answerOf(DRAINING)] });
    const passedOver = runs.run(REQUEST, nothing);
    await time.advance(31_000);
    expect(await passedOver).toMatchObject({
      error: { code: 'OVERLOADED', details: { reason: DRAINING.message } },
    });
    expect(asked.length).toBeGreaterThan(100);
    set('a', 'starting');
    for (let run = 0; run < LIMITS.groupWaitingRuns; run++) void runs.run(REQUEST, nothing);
    await time.settle();
    expect(runs.waiting).toBe(LIMITS.groupWaitingRuns);
    expect(await runs.run(REQUEST, nothing)).toMatchObject({ error: { code: 'OVERLOADED' } });
  });
});

it('fails a follower immediately when the node cannot read the run from its store', async () => {
  const unread = failure('STORE_UNAVAILABLE', { store: '/mnt', reason: 'gone' });
  const { runs, time } = fakeGroup({ n1: [] }, () => unread);
  let answer: unknown;
  void runs.follow('run-1', nothing).then((result) => {
    answer = result;
  });
  await time.settle();
  expect(answer).toEqual(unread);
});
