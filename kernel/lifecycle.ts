/**
 * The actor lifecycle as a state table, which the code, the docs and a test all read. An event that
 * a state does not list breaks an invariant; it is not ignored.
 */
import { invariant } from '../contracts/index.ts';

/** The lifecycle state of an actor. */
export type LifecycleState =
  /** Its module is loading or `initial` is running. Messages wait in the mailbox. */
  | 'starting'
  | 'running'
  /**
   * It has failed and awaits its supervisor's decision. Messages wait, and signals are still
   * handled.
   */
  | 'suspended'
  /** Its children are being stopped before it restarts. */
  | 'restarting'
  /** It is processing its remaining messages and accepts no new ones. */
  | 'draining'
  /** It was idle and released its state. The next message reactivates it. */
  | 'passivated'
  /** Its children are being stopped. Its remaining messages become dead letters. */
  | 'stopping'
  | 'stopped';

/** An event that changes an actor's lifecycle state. */
export type LifecycleEvent =
  | 'started'
  | 'failed'
  | 'resume'
  | 'restart'
  | 'children-stopped'
  | 'passivate'
  | 'wake'
  | 'drain'
  | 'stop'
  | 'ended';

/** The next state for each state and event. */
export const LIFECYCLE: Readonly<
  Record<LifecycleState, Readonly<Partial<Record<LifecycleEvent, LifecycleState>>>>
> = {
  starting: { started: 'running', failed: 'suspended', stop: 'stopping' },
  running: {
    failed: 'suspended',
    restart: 'restarting',
    passivate: 'passivated',
    drain: 'draining',
    stop: 'stopping',
  },
  suspended: { resume: 'running', restart: 'restarting', stop: 'stopping' },
  restarting: { 'children-stopped': 'starting', stop: 'stopping' },
  draining: { failed: 'stopping', stop: 'stopping' },
  passivated: { wake: 'starting', stop: 'stopping' },
  stopping: { ended: 'stopped' },
  stopped: {},
};

type TransitionObserver = (state: LifecycleState, event: LifecycleEvent) => void;

let observer: TransitionObserver | undefined;

/**
 * Sets the single observer of all transitions in this process. The simulator uses it to measure
 * coverage.
 */
export function observeTransitions(next: TransitionObserver | undefined): void {
  observer = next;
}

/**
 * Returns the state after an event.
 * @throws if the state does not permit the event
 */
export function transition(state: LifecycleState, event: LifecycleEvent): LifecycleState {
  const next = LIFECYCLE[state][event];
  observer?.(state, event);
  invariant(next, `the event ${event} is not valid for an actor that is ${state}`);
  return next;
}

/** Returns whether an event is valid in a state. */
export const permits = (state: LifecycleState, event: LifecycleEvent): boolean =>
  LIFECYCLE[state][event] !== undefined;
