/** Kills, stops, pauses or starves this process, for an experiment that runs on another machine. */
import { failure, type Result, sleep, type Timers } from '../../contracts/index.ts';
import { type PausedProcess, pauseProcess, signalProcess } from '../../host/index.ts';
import { type ProcessFault, SELF_TIMED_MS_MAX } from './fault-requests.ts';

/** How each process fault is described in the log and the audit log. */
export const PROCESS_FAULT_TEXT: Readonly<Record<ProcessFault['fault'], string>> = {
  'crash-node': 'its process is being killed',
  'stop-node': 'it is being shut down',
  'pause-node': 'its process is being paused',
  'starve-node': 'its process is being starved of CPU time',
};

/** This delay lets the response leave before the process stops. */
const ANSWERED_MS = 50;

export class ProcessFaults {
  /** Asks the node's supervisor to delay the next restart. Undefined on a standalone node. */
  holdRestart: ((forMs: number) => Promise<unknown>) | undefined;
  readonly #timers: Timers;
  readonly #barredFile: string | undefined;
  readonly #starvations = new Set<PausedProcess>();
  /** Aborts when the faults end, so that none starts after that. */
  #current = new AbortController();

  constructor(timers: Timers, barredFile: string | undefined) {
    this.#timers = timers;
    this.#barredFile = barredFile;
  }

  /** Returns ARGUMENT_INVALID if this process cannot have the fault. */
  problemWith({ fault, forMs }: ProcessFault): Result<never> | undefined {
    const invalid = (found: string, expected: string) =>
      failure('ARGUMENT_INVALID', { argument: 'fault', found, expected });
    // The kernel does not deliver SIGKILL or SIGSTOP to a container's first process from inside it.
    if (process.pid === 1 && fault !== 'stop-node')
      return invalid(`${fault} on process 1`, 'a node that runs under an init, such as tini');
    if (fault === 'pause-node' && forMs > SELF_TIMED_MS_MAX)
      return invalid(`a pause of ${forMs} ms`, `at most ${SELF_TIMED_MS_MAX} ms`);
    return undefined;
  }

  async start({ fault, forMs, share = 0.5 }: ProcessFault): Promise<void> {
    const { signal } = this.#current;
    const isExit = fault === 'crash-node' || fault === 'stop-node';
    if (isExit) await this.holdRestart?.(Math.min(forMs, SELF_TIMED_MS_MAX));
    await sleep(this.#timers, ANSWERED_MS);
    if (signal.aborted) return;
    if (isExit) signalProcess(process.pid, fault === 'crash-node' ? 'SIGKILL' : 'SIGTERM');
    else if (fault === 'starve-node') this.#starve(share, forMs);
    else pauseProcess(process.pid, 0, { leaseMs: forMs, untilFile: this.#barredFile });
  }

  /** A starved node still receives requests, so starvation is leased like other faults. */
  renew(): void {
    for (const starvation of this.#starvations) starvation.renew();
  }

  end(): void {
    this.#current.abort();
    this.#current = new AbortController();
    for (const starvation of this.#starvations) starvation.goOn();
    this.#starvations.clear();
  }

  #starve(share: number, forMs: number): void {
    const starvation = pauseProcess(process.pid, share);
    this.#starvations.add(starvation);
    this.#timers.after(forMs, () => {
      if (this.#starvations.delete(starvation)) starvation.goOn();
    });
  }
}
