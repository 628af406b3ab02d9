/** The calls of a run that wait for a time, for a signal, or for their next poll of a peer cluster. */
import { ATTEMPT_MS } from '../../../actors/index.ts';
import { failure } from '../../../contracts/index.ts';
import { CLOCK_CHECK_MS, SUSPEND_MIN_MS, type Wait } from '../plans/plan-waits.ts';
import type { RunContext } from '../run/run-context.ts';
import { completeWith } from './call-endings.ts';
import type { LiveCall } from './live-step.ts';

export class TimedWaits {
  readonly #run: RunContext;
  readonly #pollPeer: (call: LiveCall) => void;
  /** Checks one call that waits for long enough to let its run be suspended. */
  readonly #checks = new Set<() => void>();

  constructor(run: RunContext, pollPeer: (call: LiveCall) => void) {
    this.#run = run;
    this.#pollPeer = pollPeer;
  }

  /** Makes a call wait. `isNew`: the wait is not in the event history yet. */
  start(call: LiveCall, wait: Wait, isNew: boolean): void {
    const { step, call: index } = call;
    if (isNew) this.#run.emit({ type: 'step.paused', step: step.id, call: index, wait });
    const leftMs = (wait.untilMs ?? Number.POSITIVE_INFINITY) - this.#run.nowMs;
    const [signal] = wait.kind === 'signal' ? (this.#run.record.signals.get(wait.name) ?? []) : [];
    if (signal || (leftMs <= 0 && wait.kind === 'time')) {
      completeWith(this.#run, call, signal ?? { value: null });
    } else if (leftMs <= 0 && wait.kind === 'peer') {
      this.#pollPeer(call);
    } else if (leftMs <= 0) {
      const name = wait.kind === 'signal' ? wait.name : '';
      const missed = failure('SIGNAL_MISSED', { step: step.id, signal: name });
      this.#run.calls.complete(call.live, index, missed);
    } else if (leftMs < SUSPEND_MIN_MS) {
      const again = (): void => this.start(call, wait, false);
      this.#run.afterDelay(`wait ${step.id}/${index}`, leftMs, again);
    } else {
      this.#checks.add(() => this.start(call, wait, false));
      const lookInMs = Math.min(leftMs, wait.untilMs === null ? ATTEMPT_MS : CLOCK_CHECK_MS);
      this.#run.wakeIn(`wait ${step.id}/${index}`, lookInMs);
    }
  }

  /** Checks all waiting calls, because a timer has fired or a signal has arrived. */
  check(): void {
    const waiting = [...this.#checks];
    this.#checks.clear();
    for (const check of waiting) check();
  }
}
