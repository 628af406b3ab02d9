/** Lets a run's driver advance only while the run has a place, and stops its time budget while it waits for one. */
import type { ActorContext } from '../../kernel/index.ts';
import type { RunContext } from './run-context.ts';

/** A longer wait is recorded, so that later incarnations do not count it as active time either. */
const RECORDED_WAIT_MS = 1_000;

export class RunPacing {
  readonly #run: RunContext;
  readonly #ctx: ActorContext;
  #isQueued = false;
  #turns = 0;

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
      if (this.#isQueued) return;
      if (run.budget.leftMs > 1) this.watchBudget();
      else run.end({ error: run.budget.outOfTime() });
    });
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
      if (queuedMs >= RECORDED_WAIT_MS && !run.isResting)
        run.emit({ type: 'run.resumed', node: run.system.node, queuedMs: Math.ceil(queuedMs) });
    });
  };
}
