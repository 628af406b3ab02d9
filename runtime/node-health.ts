/** Tracks the faults that keep a node from working, so that it hands its work over and later takes it back. */
import { type Log, type SkeinError, skeinError, sleep, type Timers } from '../contracts/index.ts';

export interface NodeHealthParts {
  readonly timers: Timers;
  readonly log: Log;
  readonly stopping: AbortSignal;
  /** Returns why the node cannot write its files. */
  readonly storageProblem: () => string | undefined;
  /** Returns why no sandbox host can start. */
  readonly probeSandbox: () => Promise<SkeinError | undefined>;
  /** Called when the node becomes unhealthy, and when it has recovered. */
  readonly onChange: () => void;
}

const CHECK_MS = 1_000;

export class NodeHealth {
  readonly #parts: NodeHealthParts;
  #sandboxFault: SkeinError | undefined;
  #isProbing = false;
  #fault: SkeinError | undefined;

  constructor(parts: NodeHealthParts) {
    this.#parts = parts;
  }

  /** Why the node could not work at the latest check. */
  get fault(): SkeinError | undefined {
    return this.#fault;
  }

  /** Checks the node until it stops. */
  async watch(): Promise<void> {
    const { stopping, timers } = this.#parts;
    for (; !stopping.aborted; await sleep(timers, CHECK_MS)) this.check();
  }

  /** Returns why the node cannot work now, if it cannot. */
  check(): SkeinError | undefined {
    const { storageProblem, log, onChange, stopping } = this.#parts;
    if (stopping.aborted) return this.#fault;
    const reason = storageProblem();
    const fault =
      reason === undefined ? this.#sandboxFault : skeinError('JOURNAL_UNAVAILABLE', { reason });
    const hasChanged = Boolean(fault) !== Boolean(this.#fault);
    this.#fault = fault;
    if (!hasChanged) return fault;
    if (fault) log.error('the node is unhealthy and takes no work', { reason: fault.message });
    else log.warn('the node has recovered and takes work again');
    onChange();
    return fault;
  }

  /** One tenant's host may fail for its own reasons, so only a failed probe makes the node unhealthy. */
  async suspectSandbox(): Promise<void> {
    const { probeSandbox, stopping, timers } = this.#parts;
    if (this.#isProbing) return;
    this.#isProbing = true;
    do {
      this.#sandboxFault = await probeSandbox();
      this.check();
      await sleep(timers, CHECK_MS);
    } while (this.#sandboxFault && !stopping.aborted);
    this.#isProbing = false;
  }
}
