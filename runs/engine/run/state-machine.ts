/**
 * The life of one incarnation of a run, as a pure function: an input goes in, and the next state comes out
 * with the events to record and the actions to perform. docs/internals/workflows.md has the diagram.
 */
import {
  assertNever,
  invariant,
  type SkeinError,
  type StructuredOutcome,
} from '../../../contracts/index.ts';
import type { RunEvent } from '../../history/events.ts';

type Suspension = Omit<Extract<RunEvent, { readonly type: 'run.parked' }>, 'type'>;

/** The ways in which an incarnation stops. The run itself may continue in another. */
export type RunEnd =
  /** The run has its outcome. */
  | { readonly kind: 'finished'; readonly outcome: StructuredOutcome }
  /** The run has failed, and its next incarnation compensates the completed steps. */
  | { readonly kind: 'compensating' }
  /** The run only waits. It wakes at this time, or only on an external event if that is null. */
  | { readonly kind: 'suspended'; readonly wakeAtMs: number | null }
  /** The run waits for an operator to resume it. */
  | { readonly kind: 'paused' }
  /** The run has more to do, but the node has asked it to stop after the calls in flight. */
  | { readonly kind: 'drained' }
  /** The run could not go on. Whatever is missing from its history counts as not done, or as unknown. */
  | { readonly kind: 'interrupted'; readonly error: SkeinError };

type Decided = Extract<RunEnd, { readonly kind: 'finished' | 'compensating' }>;

/**
 * Why a run starts no more calls. After `pause` it waits for an operator, after `restart` its next incarnation
 * is on this node, and after `handover` it is in another process.
 */
export type DrainCause = 'pause' | 'restart' | 'handover';

/** An incarnation only moves down this list. */
export type RunState =
  | { readonly phase: 'active' }
  /** It starts nothing more, and stops once its calls have ended. */
  | { readonly phase: 'draining'; readonly isHandover: boolean }
  /** Its outcome is decided. The current turn is its last. */
  | { readonly phase: 'decided'; readonly end: Decided }
  /** It takes no more turns, and waits until its last events are durable. */
  | { readonly phase: 'stopping'; readonly end: RunEnd }
  | { readonly phase: 'stopped'; readonly end: RunEnd };

/** What the end of a turn depends on. */
export interface TurnFacts {
  /** The history says that the run is paused. */
  readonly isPaused: boolean;
  /** The history says that the run has been asked to cancel. */
  readonly isCancelling: boolean;
  /** A later turn is near, and all unwritten events can wait for its append. */
  readonly mayDefer: boolean;
  /** When the run would wake if it were suspended now. It is undefined while it has a reason to stay awake. */
  readonly suspension: Suspension | undefined;
}

export type RunInput =
  | { readonly kind: 'drain'; readonly cause: DrainCause }
  | { readonly kind: 'decide'; readonly end: Decided }
  | { readonly kind: 'interrupt'; readonly error: SkeinError }
  | { readonly kind: 'endTurn'; readonly facts: TurnFacts }
  /** The last append of an incarnation has settled. */
  | { readonly kind: 'written'; readonly error: SkeinError | undefined };

/** The run performs these in their order. */
export type RunAction =
  | { readonly kind: 'record'; readonly event: RunEvent }
  /** Records what the open calls have only noted so far. */
  | { readonly kind: 'recordNotes' }
  /** Records what the driver's next incarnation needs to know. */
  | { readonly kind: 'suspendDriver' }
  | { readonly kind: 'stopPollingPeers' }
  /** Asks the long calls of embedded tools to stop, because they cannot follow the run. */
  | { readonly kind: 'handOverLongCalls' }
  /** Stops waiting for long calls, which the next incarnation follows instead. */
  | { readonly kind: 'detachLongCalls' }
  /** Appends the events so far. The run has further turns. */
  | { readonly kind: 'append' }
  /** Leaves the events so far to the append of a later turn. */
  | { readonly kind: 'defer' }
  /** Appends only the events that earlier turns have deferred. */
  | { readonly kind: 'appendDeferred' }
  /** Executes the attempts that the turn has scheduled, each once its start is durable. */
  | { readonly kind: 'executeCalls' }
  /** Appends the events so far and starts nothing. It is answered with the input `written`. */
  | { readonly kind: 'appendLast' }
  | { readonly kind: 'stopActor' }
  /** Frees what the incarnation holds, and reports its end to the node. */
  | { readonly kind: 'close'; readonly end: RunEnd; readonly writeError?: SkeinError };

export interface Transition {
  readonly state: RunState;
  readonly actions: readonly RunAction[];
}

export const ACTIVE: RunState = { phase: 'active' };

const APPEND: readonly RunAction[] = [{ kind: 'append' }, { kind: 'executeCalls' }];
const DEFER: readonly RunAction[] = [{ kind: 'defer' }, { kind: 'executeCalls' }];
const STOP: readonly RunAction[] = [{ kind: 'appendLast' }, { kind: 'stopActor' }];
const DRAIN_ACTIONS: Readonly<Record<DrainCause, readonly RunAction[]>> = {
  pause: [{ kind: 'stopPollingPeers' }],
  restart: [{ kind: 'stopPollingPeers' }, { kind: 'detachLongCalls' }],
  handover: [
    { kind: 'handOverLongCalls' },
    { kind: 'stopPollingPeers' },
    { kind: 'detachLongCalls' },
  ],
};

/** Returns whether the incarnation may still take turns and record events. */
export const isLive = ({ phase }: RunState): boolean => phase === 'active' || phase === 'draining';

/** Returns whether the run's outcome is decided, even if that is not durable yet. */
export const hasOutcome = (state: RunState): boolean =>
  'end' in state && (state.end.kind === 'finished' || state.end.kind === 'compensating');

/** Returns what follows from an input. Throws if the input is impossible in that state. */
export function transition(state: RunState, input: RunInput): Transition {
  switch (input.kind) {
    case 'drain':
      return drain(state, input.cause);
    case 'decide':
      invariant(isLive(state), `a run decides its outcome while it is ${state.phase}`);
      return { state: { phase: 'decided', end: input.end }, actions: [] };
    case 'interrupt':
      return interrupt(state, input.error);
    case 'endTurn':
      return endTurn(state, input.facts);
    case 'written':
      return written(state, input.error);
    default:
      return assertNever(input, 'the state machine of a run');
  }
}

function drain(state: RunState, cause: DrainCause): Transition {
  if (!isLive(state)) return { state, actions: [] };
  const isHandover = cause === 'handover' || (state.phase === 'draining' && state.isHandover);
  return { state: { phase: 'draining', isHandover }, actions: DRAIN_ACTIONS[cause] };
}

/** The events of the current turn are not written, not even an outcome that it has decided. */
function interrupt(state: RunState, error: SkeinError): Transition {
  if (state.phase === 'stopped') return { state, actions: [] };
  const end = { kind: 'interrupted', error } as const;
  const keep: readonly RunAction[] = state.phase === 'stopping' ? [] : [{ kind: 'appendDeferred' }];
  return {
    state: { phase: 'stopped', end },
    actions: [...keep, { kind: 'close', end }, { kind: 'stopActor' }],
  };
}

function endTurn(state: RunState, facts: TurnFacts): Transition {
  invariant(state.phase !== 'stopping', 'a run takes a turn after its last append');
  if (state.phase === 'stopped') return { state, actions: [] };
  if (state.phase === 'decided')
    return { state: { phase: 'stopping', end: state.end }, actions: STOP };
  if (state.phase === 'draining') return endDrainingTurn(state, facts);
  const { suspension } = facts;
  if (!suspension) return { state, actions: facts.mayDefer ? DEFER : APPEND };
  const end: RunEnd = facts.isPaused
    ? { kind: 'paused' }
    : { kind: 'suspended', wakeAtMs: suspension.wakeAtMs };
  const record = { kind: 'record', event: { type: 'run.parked', ...suspension } } as const;
  return {
    state: { phase: 'stopping', end },
    actions: [{ kind: 'recordNotes' }, { kind: 'suspendDriver' }, record, ...STOP],
  };
}

function endDrainingTurn(state: RunState, facts: TurnFacts): Transition {
  // A paused run follows its long calls until it is resumed or cancelled.
  const followsCalls = facts.isPaused && !facts.isCancelling;
  const detach: readonly RunAction[] = followsCalls ? [] : [{ kind: 'detachLongCalls' }];
  if (!facts.suspension) return { state, actions: [...detach, ...APPEND] };
  return {
    state: { phase: 'stopping', end: { kind: facts.isPaused ? 'paused' : 'drained' } },
    actions: [...detach, { kind: 'recordNotes' }, ...STOP],
  };
}

function written(state: RunState, error: SkeinError | undefined): Transition {
  // The run's actor has failed meanwhile.
  if (state.phase === 'stopped') return { state, actions: [] };
  invariant(state.phase === 'stopping', `a run that is ${state.phase} has made its last append`);
  if (!error)
    return { state: { ...state, phase: 'stopped' }, actions: [{ kind: 'close', end: state.end }] };
  const end = { kind: 'interrupted', error } as const;
  return { state: { phase: 'stopped', end }, actions: [{ kind: 'close', end, writeError: error }] };
}
