/** Lets a run's driver advance only while the run has a place, and stops its time budget while it waits for one or for its storage. */
import type { ActorContext } from '../../../kernel/index.ts';
import type { RunContext } from './run-context.ts';

/** A longer wait is recorded, so that later incarnations do not count it as active time either. */
const RECORDED_WAIT_MS = 1_000;

/** A write that takes this long is held up by an outage. */
const STALLED_MS = 5_000;

export class RunPacing {
  readonly #run: RunContext;
  readonly #ctx: ActorContext;
  #isQueued = false;
  #turns = 0;
  #writes = 0;
  /** The monotonic time since which no pending write has finished. */
  #writingSinceMs = 0;

  constructor(run: RunContext, ctx: ActorContext) {
    this.#run = run;
    this.#ctx = ctx;
  }

  /** Whether the run waits for a place. It gets a turn when it has one. */
  get isQueued(): boolean {
    return this.#isQueued;
  }

  /** Ends the run when its time budget is spent. */
  watchBudget(): void {
    const run = this.#run;
    this.#ctx.after('time', run.budget.leftMs, 'due', () => {
      if (this.#isQueued || this.#stalledMs > 0) return;
      if (run.budget.leftMs > 1) this.watchBudget();
      else run.end({ error: run.budget.outOfTime() });
    });
  }

  /** Gives the run back the time for which an outage holds up a write of its events. */
  watchWrite(written: Promise<unknown>): void {
    const run = this.#run;
    const { clock, self } = this.#ctx;
    if (this.#writes++ === 0) this.#writingSinceMs = clock.monotonicMs();
    void written.then(() => {
      const stalledMs = this.#stalledMs;
      this.#writes--;
      this.#writingSinceMs = clock.monotonicMs();
      if (stalledMs === 0 || this.#isQueued || run.isDraining || run.record.isIdle) return;
      run.budget.queuedMs += stalledMs;
      run.system.tell(self, 'due', () => {
        this.watchBudget();
        if (!run.isDraining) run.emit({ type: 'run.resumed', node: run.system.node, stalledMs });
      });
    });
  }

  get #stalledMs(): number {
    const waitedMs = Math.floor(this.#ctx.clock.monotonicMs() - this.#writingSinceMs);
    return this.#writes > 0 && waitedMs >= STALLED_MS ? waitedMs : 0;
  }

  /** Returns whether the run has a place, and otherwise queues it for one. */
  takePlace(): boolean {
    this.#isQueued ||= !this.#run.args.lease.takePlace(this.#onGranted);
    return !this.#isQueued;
  }

  /** Releases the place of a run that only waits from here on, once its events are written. */
  endTurn(written: Promise<unknown>, isComputing: boolean): void {
    const turn = ++this.#turns;
    if (isComputing || this.#isQueued) return;
    void written.then(() => {
      if (turn === this.#turns) this.#run.args.lease.releasePlace();
    });
  }

  readonly #onGranted = (queuedMs: number): void => {
    const run = this.#run;
    run.system.tell(this.#ctx.self, 'due', () => {
      this.#isQueued = false;
      run.budget.queuedMs += queuedMs;
      this.watchBudget();
      if (queuedMs >= RECORDED_WAIT_MS && !run.isDraining)
        run.emit({ type: 'run.resumed', node: run.system.node, queuedMs: Math.ceil(queuedMs) });
    });
  };
}
