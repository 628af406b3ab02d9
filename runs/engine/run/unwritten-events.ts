/** Collects the events that a run has applied to its state, until they are appended to its history together. */
import type { SkeinError } from '../../../contracts/index.ts';
import type { RunEvent } from '../../history/events.ts';
import { withCodeCpu } from '../../history/metered-events.ts';
import type { RunLog } from '../../history/run-log.ts';

/** Settles when events are durable, or with the error that kept them from it. */
export type Written = Promise<SkeinError | undefined>;

export class UnwrittenEvents {
  /** The result of the latest append. */
  written: Written = Promise.resolve(undefined);
  readonly #log: RunLog;
  readonly #onAppend: (written: Written) => void;
  readonly #events: RunEvent[] = [];
  #codeCpuMs = 0;

  constructor(log: RunLog, onAppend: (written: Written) => void) {
    this.#log = log;
    this.#onAppend = onAppend;
  }

  get isEmpty(): boolean {
    return this.#events.length === 0;
  }

  add(event: RunEvent): void {
    const metered = this.#codeCpuMs > 0 && withCodeCpu(event, this.#codeCpuMs);
    if (metered) this.#codeCpuMs = 0;
    this.#events.push(metered || event);
  }

  /** Notes CPU time of the workflow's code, which the next suitable event records. */
  addCodeCpu(cpuMs: number): void {
    this.#codeCpuMs += cpuMs;
  }

  append(): Written {
    if (this.isEmpty) return this.written;
    this.written = this.#log.appendTurn(this.#events.splice(0));
    this.#onAppend(this.written);
    return this.written;
  }
}
