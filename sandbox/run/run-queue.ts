/**
 * Schedules the calls of one skill and tenant on one thread. They share a host process as threads
 * share a CPU: one executes, and it yields the host while it waits for an answer. Ten slow requests
 * therefore do not need ten processes.
 */
import { failure, type Ports, type Result, reasonOf } from '../../contracts/index.ts';
import type { LeasedHost } from '../hosts/host-process.ts';
import type { HaltCheck } from '../kill-switch/active-orders.ts';
import { type CallUnderWay, HostedRun, KILLED } from './hosted-run.ts';
import { RUN_FINISHED, type RunReport, type RunRequest } from './run-request.ts';

export interface RunQueueOptions {
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  /** Leases a host process when the queue has no live one. */
  readonly lease: () => Promise<Result<LeasedHost>>;
  readonly onClose: () => void;
}

/** Executes the calls of one skill, one at a time, in a shared host process. */
export class RunQueue {
  readonly #options: RunQueueOptions;
  /** The unfinished runs, in arrival order. */
  readonly #runs = new Set<HostedRun>();
  #host: LeasedHost | undefined;
  #opening: Promise<void> | undefined;
  #latest: HostedRun | undefined;
  #capacityWaiters: (() => void)[] = [];
  #isClosed = false;

  constructor(options: RunQueueOptions) {
    this.#options = options;
  }

  get pid(): number | undefined {
    return this.#host?.pid;
  }

  /** Runs a skill. Never throws or rejects. */
  run(request: RunRequest): Promise<RunReport> {
    const { clock, timers } = this.#options.ports;
    const run = new HostedRun(request, { clock, timers, changed: () => this.#schedule() });
    if (this.#isClosed) run.endAs(KILLED);
    this.#runs.add(run);
    void run.report.then(() => {
      this.#runs.delete(run);
      this.#schedule();
    });
    this.#schedule();
    return run.report;
  }

  /** Settles when a new call would start immediately. */
  room(): Promise<void> {
    return new Promise((resolve) => {
      this.#capacityWaiters.push(resolve);
      this.#schedule();
    });
  }

  /**
   * Prepares a host for the next call. A lease failure is reported to the first runnable call, if
   * there is one.
   */
  open(): Promise<void> {
    if (this.#host?.isAlive()) return Promise.resolve();
    this.#opening ??= this.#lease();
    return this.#opening;
  }

  async #lease(): Promise<void> {
    const leased = await this.#options
      .lease()
      .catch((thrown) => failure('SANDBOX_UNAVAILABLE', { reason: reasonOf(thrown) }));
    this.#opening = undefined;
    if (leased.ok) this.#host = leased.value;
    else this.#firstRunnable()?.refuse(leased);
    if (this.#isClosed) this.#host?.dispose();
    this.#schedule();
  }

  /**
   * Ends halted runs that have no host. Returns the number of runs and of their in-flight host
   * calls.
   */
  halt(judge: HaltCheck): { readonly runs: number; readonly hostCalls: number } {
    const stopped = { runs: 0, hostCalls: 0 };
    for (const run of this.#withoutHost()) {
      const { tenant } = run.request;
      const error = judge({ tenant, skill: run.skill });
      if (!error) continue;
      stopped.runs++;
      stopped.hostCalls += run.halt(error);
    }
    return stopped;
  }

  /** Ends the calls of the given workflow run that have no host. */
  giveUp(run: string): void {
    for (const each of this.#withoutHost()) if (each.isOf(run)) each.halt(RUN_FINISHED);
  }

  /** Returns the calls that currently have no host. */
  underWay(): readonly CallUnderWay[] {
    return this.#withoutHost().map((run) => run.underWay);
  }

  /** Ends all calls and kills the host process. */
  close(): void {
    this.#isClosed = true;
    for (const run of this.#runs) run.endAs(KILLED);
    this.#host?.dispose();
    this.#options.onClose();
  }

  #withoutHost(): readonly HostedRun[] {
    return [...this.#runs].filter((run) => !run.isInHost);
  }

  #firstRunnable(): HostedRun | undefined {
    return [...this.#runs].find((run) => run.isRunnable);
  }

  /** Gives the host to the first runnable call, unless another call is executing in it. */
  #schedule(): void {
    if (this.#latest?.isComputing) return;
    const next = this.#firstRunnable();
    if (!next) {
      for (const resolve of this.#capacityWaiters.splice(0)) resolve();
    } else if (this.#host?.isAlive()) {
      this.#latest = next;
      this.#host.execute(next);
    } else void this.open();
  }
}
