/** Which turns a node stores and exports. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { SpanQueue } from '../../../runtime/observability/span-queue.ts';
import { TurnTraces } from '../../../runtime/observability/turn-traces.ts';
import { readSpanFiles, TurnSpans } from '../../../telemetry/index.ts';

const idOf = (at, end = 'ffffffff') => `${at.toString(16).padStart(24, '0')}${end}`;
const ERROR = { code: 'SKILL_THREW', message: 'jammed' };

function setUp(ratio) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-turn-traces-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }));
  const { clock, timers } = simulatedTime();
  const [queue, below, ofRuns] = [new SpanQueue(), new TurnSpans(), []];
  const live = {
    flush: async () => undefined,
    takeTurn: (id) => below.take(id),
    add: (spans) => ofRuns.push(...spans),
  };
  const traces = new TurnTraces({
    dataDir,
    clock,
    timers,
    live,
    exported: { config: { ratio }, queue },
  });
  const turn = (correlationId, more = {}) =>
    traces.addTurn({
      correlationId,
      spanId: correlationId.slice(8, 24),
      tenant: 't',
      kind: 'door',
      key: 'k',
      method: 'open',
      cause: 'call',
      attempt: 1,
      startedAtMs: 0,
      elapsedMs: 1,
      ...more,
    });
  const exported = async () => {
    await traces.settle();
    return queue.take(Infinity).map(([root]) => root.traceId);
  };
  const isStored = async (id) => (await readSpanFiles(dataDir, { id })).length > 0;
  return { turn, exported, isStored, ofRuns, below };
}

it('keeps a failure, a sampled turn and the turn of a step after a flood has used up the budget', async () => {
  const { turn, exported, isStored, ofRuns } = setUp(0.5);
  for (let at = 1; at <= 2_000; at++) turn(idOf(at));
  const [failed, sampled, ofStep] = [idOf(3_000), idOf(3_001, '00000000'), idOf(3_002)];
  turn(failed, { error: ERROR });
  turn(sampled);
  turn(ofStep, { isStep: true });
  expect(await exported()).toEqual([failed, sampled]);
  expect(await Promise.all([idOf(1), idOf(2_000), failed].map(isStored))).toEqual([
    true,
    false,
    true,
  ]);
  expect(ofRuns.map(({ traceId }) => traceId)).toEqual([ofStep]);
});

it('bounds the unsampled failures that it exports', async () => {
  const { turn, exported } = setUp(0);
  for (let at = 1; at <= 2_000; at++) turn(idOf(at), { error: ERROR });
  expect(await exported()).toHaveLength(500);
});

it("traces an application's plain actors, but not Skein's own", async () => {
  const { turn, exported } = setUp(1);
  turn(idOf(1), { tenant: null, isInternal: true });
  turn(idOf(2), { tenant: null });
  expect(await exported()).toEqual([idOf(2)]);
});

it('keeps the spans of turns out of the buffer of runs', () => {
  const { below } = setUp(1);
  const [ofTurn, ofRun] = [{ attributes: { 'skein.turn': 't' } }, { attributes: {} }];
  expect(below.divert([ofTurn, ofRun])).toEqual([ofRun]);
  expect(below.take('t')).toEqual([ofTurn]);
});

it('counts the spans that a full queue drops', () => {
  const queue = new SpanQueue();
  for (let at = 0; at < 501; at++) queue.add(Array(100).fill({}));
  expect([queue.takeDropped(), queue.takeDropped()]).toEqual([100, 0]);
  expect(queue.take(Infinity)).toHaveLength(500);
});
