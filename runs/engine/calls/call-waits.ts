/** The calls of a run that wait for a replica or for a permit. It records why, and decides when the run may be suspended. */
import type { WaitReason } from '../../../contracts/index.ts';
import type { ActorContext } from '../../../kernel/index.ts';
import type { RunContext } from '../run/run-context.ts';
import { nameOf } from './attempt.ts';
import type { LiveCall } from './live-step.ts';

interface Waiting {
  reason: WaitReason;
  /** Whether the call keeps its run in memory. */
  isAwake: boolean;
  /** Whether the wait began in this incarnation. */
  readonly isNew: boolean;
  records: number;
}

/** A replay costs more than a short wait in memory. */
const AWAKE_MS = 5_000;
/** These waits last until a deploy or an operator ends them. */
const LONG_WAITS: ReadonlySet<WaitReason> = new Set(['noReplica', 'paused']);
/** A reason may change back and forth without end. Reports ask the queues for the current one. */
const RECORDS_MAX = 8;

export class CallWaits {
  readonly #run: RunContext;
  readonly #ctx: ActorContext;
  readonly #waiting = new Map<LiveCall, Waiting>();

  constructor(run: RunContext, ctx: ActorContext) {
    this.#run = run;
    this.#ctx = ctx;
  }

  get keepsAwake(): boolean {
    // The history does not say which calls the code has cancelled.
    for (const [{ live }, { isAwake }] of this.#waiting)
      if (isAwake || live.cancellation) return true;
    return false;
  }

  /** The code of a suspended run whose calls wait. A node that acquires such a run queues its calls again. */
  get code(): 'TOOL_MISSING' | 'OVERLOADED' | undefined {
    if (this.#waiting.size === 0) return undefined;
    const isMissing = this.#waiting.values().some(({ reason }) => reason === 'noReplica');
    return isMissing ? 'TOOL_MISSING' : 'OVERLOADED';
  }

  has(call: LiveCall): boolean {
    return this.#waiting.has(call);
  }

  /** Returns a function that calls `again` in a turn of its own, if the call is still waiting then. */
  notifier(call: LiveCall, again: () => void): () => void {
    const look = (): void => void (this.#waiting.has(call) && again());
    return () => void this.#run.system.tell(this.#ctx.self, 'due', look);
  }

  /** Makes a call of a tool wait, and records that. `untilMs` is when it stops waiting for an unknown tool. */
  forTool(call: LiveCall, reason: WaitReason, untilMs: number | null, again: () => void): void {
    const { step, wanted: name } = call;
    const { state, waitsFor } = this.#run.recordOf(step.id, call.call) ?? {};
    const recorded = state === 'waiting' && waitsFor?.kind === 'tool' ? waitsFor : undefined;
    const waiting = this.add(call, reason, again, !recorded);
    const isNews = recorded?.reason !== reason && waiting.records++ < RECORDS_MAX;
    if (isNews || recorded?.untilMs !== untilMs) {
      const wait = { kind: 'tool', name, reason, untilMs } as const;
      this.#run.emit({ type: 'step.paused', step: step.id, call: call.call, wait });
    }
    if (untilMs === null) return;
    const leftMs = Math.max(1, untilMs - this.#run.nowMs);
    this.#ctx.after(`unknown ${step.id}`, leftMs, 'due', this.notifier(call, again));
  }

  /** Makes a call wait. `isNew`: no earlier incarnation has waited for it. */
  add(call: LiveCall, reason: WaitReason, again: () => void, isNew: boolean): Waiting {
    const waiting = this.#waiting.get(call) ?? this.#begin(call, again, isNew);
    if (LONG_WAITS.has(reason) || (reason !== 'checking' && !waiting.isNew))
      waiting.isAwake = false;
    waiting.reason = reason;
    return waiting;
  }

  end(call: LiveCall): void {
    if (this.#waiting.delete(call)) call.live.interruptWait = undefined;
  }

  #begin(call: LiveCall, again: () => void, isNew: boolean): Waiting {
    const waiting: Waiting = { reason: 'checking', isAwake: true, isNew, records: 0 };
    this.#waiting.set(call, waiting);
    call.live.interruptWait = () => void (this.#waiting.has(call) && again());
    this.#ctx.after(`awake ${call.step.id}/${call.call}`, AWAKE_MS, 'due', () => {
      waiting.isAwake = false;
    });
    this.#run.budget.settle(nameOf(call, call.attempt));
    return waiting;
  }
}
