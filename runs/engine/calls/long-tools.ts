/**
 * The long calls of embedded tools on one node. Such a call outlives an incarnation of its run, so that
 * an upgrade or the end of a pause neither waits for it nor cuts it off.
 */
import { handedOver, isOnce, type LocalCall, type ToolSink } from '../../../actors/index.ts';
import {
  type Failure,
  failure,
  type Json,
  type Result,
  type RunId,
  type TimerHandle,
  type Timers,
  TOOL_PROTOCOL,
  type ToolProgress,
} from '../../../contracts/index.ts';
import { type Attempt, nameOf } from './attempt.ts';
import { CANCELLED_MS, drainMsOf, ignoredCancellation } from './workflow-call-options.ts';

type Execute = (call: LocalCall) => Promise<Result<Json>>;

/** Stands for the result of a call that the run's next incarnation follows further. */
export const DETACHED: Failure = failure('RUN_CANCELLED', { reason: 'the run is restarting' });

/** An ordinary call that has taken this long may take minutes more. */
const SLOW_MS = 5_000;

const keyOf = (attempt: Attempt): string => `${attempt.runId}/${nameOf(attempt, attempt.attempt)}`;

class LongCall {
  readonly runId: RunId;
  readonly #attempt: Attempt;
  readonly #timers: Timers;
  readonly #abort = new AbortController();
  readonly #result = Promise.withResolvers<Result<Json>>();
  readonly #deadlines: TimerHandle[] = [];
  #sink: ToolSink | undefined;
  #attached = Promise.withResolvers<void>();
  #progress: ToolProgress | undefined;
  #isDraining = false;
  #isEnded = false;
  /** Replaces the result of a tool that was interrupted, which may have returned early. */
  #interruption: Failure | undefined;

  constructor(attempt: Attempt, call: LocalCall, timers: Timers, execute: Execute) {
    this.runId = call.runId;
    this.#attempt = attempt;
    this.#timers = timers;
    const sink: ToolSink = {
      addItems: this.#addItems,
      setProgress: (progress) => {
        this.#progress = progress;
        this.#sink?.setProgress(progress);
      },
    };
    execute({ ...call, abort: this.#abort, sink }).then(this.#result.resolve, this.#result.reject);
  }

  /** Connects the tool to an incarnation of its run, until it has ended or `restarting` is aborted. */
  async follow({ sink, abort }: LocalCall, restarting: AbortSignal): Promise<Result<Json>> {
    const detached = Promise.withResolvers<Failure>();
    const detach = (): void => {
      if (!this.#isDraining) detached.resolve(DETACHED);
    };
    this.#sink = sink;
    this.#attached.resolve();
    if (this.#progress !== undefined) sink.setProgress(this.#progress);
    if (abort.signal.aborted) this.#cancel();
    if (restarting.aborted) detach();
    abort.signal.addEventListener('abort', this.#cancel);
    restarting.addEventListener('abort', detach);
    const result = await Promise.race([this.#result.promise, detached.promise]);
    restarting.removeEventListener('abort', detach);
    this.#sink = undefined;
    this.#attached = Promise.withResolvers();
    return result === DETACHED ? result : (this.#interruption ?? result);
  }

  drain(): void {
    if (this.#isDraining) return;
    this.#isDraining = true;
    const interrupt = (): void => {
      this.#interruption = handedOver('main');
      this.#stop(TOOL_PROTOCOL.stopMs, this.#interruption);
    };
    this.#deadlines.push(this.#timers.after(drainMsOf(!isOnce(this.#attempt.skill)), interrupt));
  }

  abort(): void {
    this.#abort.abort();
  }

  end(): void {
    this.#isEnded = true;
    this.#attached.resolve();
    for (const deadline of this.#deadlines) deadline.cancel();
  }

  readonly #cancel = (): void => {
    this.#stop(CANCELLED_MS, ignoredCancellation(this.#attempt.skill));
  };

  #stop(withinMs: number, otherwise: Failure): void {
    this.abort();
    this.#deadlines.push(this.#timers.after(withinMs, () => this.#result.resolve(otherwise)));
  }

  readonly #addItems: ToolSink['addItems'] = async (batch) => {
    while (!this.#isEnded) {
      const sink = this.#sink;
      if (!sink) {
        await this.#attached.promise;
        continue;
      }
      const error = await sink.addItems(batch);
      if (!error || sink === this.#sink) return error;
    }
    return DETACHED.error;
  };
}

/** Holds the long calls of a node's embedded tools. */
export class LongTools {
  readonly #timers: Timers;
  readonly #calls = new Map<string, LongCall>();
  readonly #slowCalls = new Set<{ readonly runId: RunId }>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  has(attempt: Attempt): boolean {
    return this.#calls.has(keyOf(attempt));
  }

  /** Returns whether a matching run has a long call, or an ordinary one that has turned out slow. */
  hasAny(matches: (runId: RunId) => boolean): boolean {
    return [...this.#calls.values(), ...this.#slowCalls].some(({ runId }) => matches(runId));
  }

  /** Executes an ordinary call. A handover would wait for its end, and stall the rest of its partition meanwhile. */
  async watch(call: LocalCall, execute: Execute): Promise<Result<Json>> {
    const entry = { runId: call.runId };
    const timer = this.#timers.after(SLOW_MS, () => this.#slowCalls.add(entry));
    try {
      return await execute(call);
    } finally {
      timer.cancel();
      this.#slowCalls.delete(entry);
    }
  }

  /** Executes an attempt unless it is executing already. Returns its result, or `DETACHED`. */
  async follow(
    attempt: Attempt,
    call: LocalCall,
    run: { readonly isHandingOver: boolean; readonly calls: { readonly detached: AbortSignal } },
    execute: Execute,
  ): Promise<Result<Json>> {
    const key = keyOf(attempt);
    const long = this.#calls.getOrInsertComputed(
      key,
      () => new LongCall(attempt, call, this.#timers, execute),
    );
    if (run.isHandingOver) long.drain();
    const result = await long.follow(call, run.calls.detached);
    if (result === DETACHED) return result;
    this.#calls.delete(key);
    long.end();
    return result;
  }

  /** Hands over the calls of a run that is leaving this node. */
  drain(runId: RunId): void {
    for (const call of this.#calls.values()) if (call.runId === runId) call.drain();
  }

  /** Aborts the calls of runs that have ended or moved. */
  abandon(matches: (runId: RunId) => boolean): void {
    for (const [key, call] of this.#calls) {
      if (!matches(call.runId)) continue;
      this.#calls.delete(key);
      call.abort();
      call.end();
    }
  }
}
