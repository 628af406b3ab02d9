import { describe, expect, it } from 'vitest';
import { skeinError } from '../../../contracts/index.ts';
import { whyAwake } from '../../../runs/engine/run/awake-reasons.ts';
import { ACTIVE, isLive, transition } from '../../../runs/engine/run/state-machine.ts';

const ERROR = skeinError('RUN_CANCELLED', { reason: 'a test' });
const FINISHED = { kind: 'finished', outcome: { ok: true, value: 1 } };
const BUSY = { isPaused: false, isCancelling: false, mayDefer: false, suspension: undefined };
const IDLE = { ...BUSY, suspension: { wakeAtMs: 5_000 } };
const PHASES = ['active', 'draining', 'decided', 'stopping', 'stopped'];

const endTurn = (facts) => ({ kind: 'endTurn', facts });
const drain = (cause) => ({ kind: 'drain', cause });
const written = (error = undefined) => ({ kind: 'written', error });

function play(...inputs) {
  let state = ACTIVE;
  const actions = [];
  for (const input of inputs) {
    const next = transition(state, input);
    ({ state } = next);
    actions.push(...next.actions);
  }
  return { state, actions, kinds: actions.map(({ kind }) => kind) };
}

/** Returns the inputs that a run's actor can produce in a state. */
function inputsIn(state) {
  const always = [
    { kind: 'interrupt', error: ERROR },
    ...['pause', 'restart', 'handover'].map(drain),
  ];
  const turns = [BUSY, { ...BUSY, mayDefer: true }, IDLE, { ...IDLE, isPaused: true }].map(endTurn);
  if (isLive(state)) return [...always, ...turns, { kind: 'decide', end: FINISHED }];
  const writes = [written(), written(ERROR)];
  if (state.phase === 'stopping') return [...always, ...writes];
  return [...always, ...turns, ...(state.phase === 'stopped' ? writes : [])];
}

function* histories(length, before = []) {
  if (length === 0) return yield before;
  for (const input of inputsIn(play(...before).state))
    yield* histories(length - 1, [...before, input]);
}

describe('an incarnation of a run', () => {
  it.each([
    ['suspended', [endTurn(IDLE)], { wakeAtMs: 5_000 }],
    ['paused', [drain('pause'), endTurn({ ...IDLE, isPaused: true })], {}],
    ['drained', [drain('handover'), endTurn(BUSY), endTurn(IDLE)], {}],
    ['finished', [{ kind: 'decide', end: FINISHED }, endTurn(BUSY)], FINISHED],
    ['compensating', [{ kind: 'decide', end: { kind: 'compensating' } }, endTurn(BUSY)], {}],
  ])('reports that it is %s only once its last events are durable', (kind, inputs, more) => {
    expect(play(...inputs).kinds).not.toContain('close');
    expect(play(...inputs, written()).actions.at(-1)).toEqual({
      kind: 'close',
      end: { kind, ...more },
    });
    expect(play(...inputs, written(ERROR)).state.end).toEqual({
      kind: 'interrupted',
      error: ERROR,
    });
  });

  it('records a suspension after what its calls and its driver still have to record', () => {
    const { actions, kinds } = play(endTurn(IDLE));
    expect(kinds).toEqual(['recordNotes', 'suspendDriver', 'record', 'appendLast', 'stopActor']);
    expect(actions[2].event).toEqual({ type: 'run.parked', wakeAtMs: 5_000 });
  });

  it('does not write the outcome of a turn that is interrupted', () => {
    const decide = { kind: 'decide', end: FINISHED };
    const { kinds } = play(decide, { kind: 'interrupt', error: ERROR }, endTurn(BUSY));
    expect(kinds).toEqual(['appendDeferred', 'close', 'stopActor']);
  });

  it('follows its long calls while it is paused, until it is resumed or cancelled', () => {
    const actionsOf = (facts) => play(drain('pause'), endTurn({ ...BUSY, ...facts })).kinds;
    expect(actionsOf({ isPaused: true })).not.toContain('detachLongCalls');
    expect(actionsOf({ isPaused: false })).toContain('detachLongCalls');
    expect(actionsOf({ isPaused: true, isCancelling: true })).toContain('detachLongCalls');
  });

  it('defers the events of a turn only while it is active', () => {
    const deferrable = endTurn({ ...BUSY, mayDefer: true });
    expect(play(deferrable).kinds).toEqual(['defer', 'executeCalls']);
    expect(play(drain('restart'), deferrable).kinds.slice(-2)).toEqual(['append', 'executeCalls']);
  });

  it('is still handed over if it is paused afterwards', () => {
    expect(play(drain('handover'), drain('pause')).state.isHandover).toBe(true);
  });

  it('only moves forward, closes once, and appends nothing after its last append, in any order of inputs', () => {
    const broken = histories(4).filter((inputs) => {
      const phases = inputs.map((_, at) => play(...inputs.slice(0, at + 1)).state.phase);
      const ranks = phases.map((phase) => PHASES.indexOf(phase));
      const { kinds } = play(...inputs);
      const last = kinds.findIndex((kind) => kind === 'appendLast' || kind === 'close');
      const later = last < 0 ? [] : kinds.slice(last + 1);
      return (
        ranks.some((rank, at) => rank < (ranks[at - 1] ?? 0)) ||
        kinds.filter((kind) => kind === 'close').length !== Number(phases.at(-1) === 'stopped') ||
        later.some((kind) => kind !== 'close' && kind !== 'stopActor')
      );
    });
    expect(broken.toArray()).toEqual([]);
  });

  it.each([
    ['a second outcome', [1, 2].map(() => ({ kind: 'decide', end: FINISHED }))],
    ['a turn after its last append', [endTurn(IDLE), endTurn(BUSY)]],
    ['an answer to a last append that it has not made', [written()]],
  ])('treats %s as a broken invariant', (_, inputs) => {
    expect(() => play(...inputs)).toThrow('invariant broken');
  });
});

it.each([
  ['operations', 'pending', 'work'],
  ['calls', 'hasScheduled', 'work'],
  ['calls', 'awaitsPermit', 'shortWait'],
  ['calls', 'awaitsRetry', 'shortWait'],
  ['calls', 'awaitsChildStart', 'shortWait'],
  ['pacing', 'isQueued', 'shortWait'],
  ['driver', 'awaitsTimer', 'cache'],
  ['driver', 'isCostlyToReplay', 'cache'],
])('%s.%s keeps a run awake as %s, and a draining run stays only for work', (part, fact, kind) => {
  const idle = { operations: { pending: 0 }, calls: {}, pacing: {}, driver: {} };
  const parts = { ...idle, [part]: { [fact]: 1 } };
  expect(whyAwake(idle, false)).toBeUndefined();
  expect(whyAwake(parts, false)).toBe(kind);
  expect(whyAwake(parts, true)).toBe(kind === 'work' ? kind : undefined);
});
