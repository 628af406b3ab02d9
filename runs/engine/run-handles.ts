/** The runs that a node has in memory: those that it executes, and suspended ones with a listener. */

import {
  type Log,
  type RunId,
  reasonOf,
  SkeinException,
  type StructuredOutcome,
  skeinError,
  type TenantId,
  type TraceHeaders,
  traceIdOf,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import { isStreamOnly, type RunEvent } from '../history/events.ts';
import type { runActor } from './run/run-actor.ts';
import type { RunNames, WorkCounter } from './scheduling/work-counter.ts';
import { logFailure } from './start/run-request.ts';

/** `place` is the event's position in the run's event history from 1, or 0 for a transient event. */
export type RunListener = (event: RunEvent, place: number) => void;

/** The in-memory handle of a run on this node. */
export interface RunHandle {
  readonly runId: RunId;
  readonly tenant: TenantId;
  readonly outcome: PromiseWithResolvers<StructuredOutcome>;
  readonly listeners: Set<RunListener>;
  /** Set once an actor has executed workflow code for the run. */
  isWorkflow?: boolean;
  /** Set once an actor has executed the run. */
  names?: RunNames;
  /** The trace that the run continues. It is set before the run finishes. */
  callerTrace?: TraceHeaders | undefined;
  /** Settles when the run's current actor has finished. */
  done: Promise<unknown>;
  /** The run's actor. Undefined while the run is suspended. */
  ref: RefOf<typeof runActor> | undefined;
}

/** Receives the events and outcomes of runs, for metrics. */
export interface RunCounter {
  readonly event: (event: RunEvent) => void;
  /** `traceId` defaults to the correlation ID. */
  readonly outcome: (outcome: StructuredOutcome, traceId?: string) => void;
  /** Receives the time for which a run has waited for its turn. */
  readonly queued: (queuedMs: number) => void;
}

export interface RunHandlesParts {
  readonly work?: WorkCounter | undefined;
  readonly system: ActorSystem;
  /** Notified when a run finishes, so that it can release the run's resources. */
  readonly effects?: ActorRef;
  readonly counter?: RunCounter | undefined;
}

/** Delivers the events and the outcome of each run to the callers that are attached to it. */
export class RunHandles {
  readonly #parts: RunHandlesParts;
  readonly #runs = new Map<RunId, RunHandle>();

  constructor(parts: RunHandlesParts) {
    this.#parts = parts;
  }

  /** Returns the run's handle, or undefined if this node neither executes the run nor has a listener for it. */
  get(runId: RunId): RunHandle | undefined {
    return this.#runs.get(runId);
  }

  /** Iterates over the handles, including those that are added meanwhile. */
  all(): MapIterator<RunHandle> {
    return this.#runs.values();
  }

  /** Returns the run's handle, and creates it if necessary. */
  take(runId: RunId, tenant: TenantId): RunHandle {
    const known = this.#runs.get(runId);
    if (known) return known;
    const run: RunHandle = {
      runId,
      tenant,
      outcome: Promise.withResolvers(),
      listeners: new Set(),
      done: Promise.resolve(),
      ref: undefined,
    };
    this.#runs.set(runId, run);
    // The outcome may be rejected while no caller awaits it.
    run.outcome.promise.catch(() => undefined);
    return run;
  }

  removeListener(runId: RunId, listener: RunListener): void {
    const run = this.#runs.get(runId);
    run?.listeners.delete(listener);
    if (run) this.dropIfUnused(run);
  }

  /** A suspended run without listeners is dropped from memory, and costs only a row in the index. */
  dropIfUnused(run: RunHandle): void {
    if (!run.ref && run.listeners.size === 0)
      this.interrupt(run, 'the run is suspended and no client is attached');
  }

  /** Delivers an event to the run's listeners. */
  publish(runId: RunId, event: RunEvent, place = 0): void {
    const { counter, system } = this.#parts;
    counter?.event(event);
    if (isStreamOnly(event)) return;
    for (const listener of this.#runs.get(runId)?.listeners ?? [])
      notify(system.log, runId, listener, event, place);
  }

  /** Resolves the waiting callers with the run's outcome. */
  finish(run: RunHandle, outcome: StructuredOutcome): void {
    const { system, effects, counter } = this.#parts;
    const { runId, tenant, callerTrace } = run;
    this.#runs.delete(runId);
    counter?.outcome(outcome, traceIdOf({ correlationId: outcome.correlationId, callerTrace }));
    if (!outcome.ok) logFailure(system.log, outcome, run);
    if (run.names) this.#parts.work?.run(run.names, outcome);
    if (effects) system.tell(effects, 'runEnded', { tenant, run: runId, hasFailed: !outcome.ok });
    run.outcome.resolve(outcome);
  }

  /** Fails the waiting callers with RUN_INTERRUPTED. The event history stays open, so the run can resume later. */
  interrupt(run: RunHandle, reason: string): void {
    this.reject(
      run,
      new SkeinException(skeinError('RUN_INTERRUPTED', { runId: run.runId, reason })),
    );
  }

  /** Fails the waiting callers with an exception. */
  reject({ runId, outcome }: RunHandle, thrown: unknown): void {
    this.#runs.delete(runId);
    outcome.reject(thrown);
  }
}

/** Calls a listener. An exception in it must not affect the run. */
export function notify(
  log: Log,
  runId: RunId,
  listener: RunListener,
  event: RunEvent,
  place: number,
): void {
  try {
    listener(event, place);
  } catch (thrown) {
    log.warn('run event listener threw', {
      run: runId,
      type: event.type,
      thrown: reasonOf(thrown),
    });
  }
}
