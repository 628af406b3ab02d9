/**
 * Schedules the calls of one skill and tenant on one thread. They share a host process as threads
 * share a CPU: one executes, and it yields the host while it waits for an answer. Ten slow requests
 * therefore do not need ten processes. Short calls that were offered go to the host in batches.
 *
 * A resident turn holds the host while it waits. The other calls then share a spare host, which also
 * executes a turn again that has reached a limit in a shared host.
 */
import {
  failure,
  type Ports,
  type ResourceContract,
  type Result,
  reasonOf,
  type TimerHandle,
} from '../../contracts/index.ts';
import { memoryClassOf } from '../hosts/host-limits.ts';
import type { LeasedHost } from '../hosts/host-process.ts';
import type { HaltCheck } from '../kill-switch/active-orders.ts';
import { type CallUnderWay, type HostJob, KILLED } from './host-job.ts';
import { BATCH_CALLS, fitsBatch, HostedBatch } from './hosted-batch.ts';
import { HostedRun } from './hosted-run.ts';
import { RUN_FINISHED, type RunReport, type RunRequest } from './run-request.ts';
import { SpareHost } from './spare-host.ts';

export interface RunQueueOptions {
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  /** The limits for which hosts are leased, until a call needs more memory. */
  readonly resources?: ResourceContract | undefined;
  /** Leases a host process when the queue has no live one. */
  readonly lease: (
    resources: ResourceContract | undefined,
    isSpare: boolean,
  ) => Promise<Result<LeasedHost>>;
  readonly onClose: () => void;
}

/** How long offered calls wait behind a call that computes alone. */
const OFFER_MS = 50;
const DECLINED = failure('SANDBOX_UNAVAILABLE', { reason: 'the call was not run in a batch' });

/** Executes the calls of one skill in a shared host process. */
export class RunQueue {
  /** Set once a turn has had to leave the queue's shared host. */
  hasOutgrownHost = false;
  readonly #options: RunQueueOptions;
  /** The unfinished runs, in arrival order. */
  readonly #runs = new Set<HostedRun>();
  #host: LeasedHost | undefined;
  readonly #spare: SpareHost;
  #opening: Promise<void> | undefined;
  /** The offered runs that have not started alone, and whether each fits a batch. */
  readonly #offered = new Map<HostedRun, boolean>();
  #offerDeadline: TimerHandle | undefined;
  #latest: HostJob | undefined;
  #capacityWaiters: (() => void)[] = [];
  /** Set between `release` and `open`. It settles when a call needs a host. */
  #released: PromiseWithResolvers<void> | undefined;
  #resources: ResourceContract | undefined;
  #expected = 0;
  #isClosed = false;

  constructor(options: RunQueueOptions) {
    this.#options = options;
    this.#resources = options.resources;
    this.#spare = new SpareHost({
      timers: options.ports.timers,
      lease: () => this.#tryLease(true),
      changed: () => this.#schedule(),
    });
  }

  get pid(): number | undefined {
    return this.#host?.pid;
  }

  /** The memory of the queue's host processes, which is 0 if it has none. */
  get memoryBytes(): number {
    return (this.#host?.memoryBytes() ?? 0) + this.#spare.memoryBytes;
  }

  /** Returns `memoryBytes` from a new reading, because an idle host shrinks. */
  measureMemory(): number {
    this.#host?.memoryBytes(true);
    return this.memoryBytes;
  }

  /** Runs a skill. Never throws or rejects. */
  run(request: RunRequest): Promise<RunReport> {
    const { report } = this.#add(request);
    this.#schedule();
    return report;
  }

  /**
   * Runs a call that is expected to be short, in a batch if others are queued too. Resolves to undefined,
   * without any effect, if its batch was interrupted or a slow call is ahead of it.
   */
  async offer(request: RunRequest): Promise<RunReport | undefined> {
    const run = this.#add(request);
    this.#offered.set(run, fitsBatch(request));
    // Calls that arrived together get to join first.
    await undefined;
    this.#schedule();
    const report = await run.report;
    return report.result === DECLINED ? undefined : report;
  }

  #add(request: RunRequest): HostedRun {
    const { clock, timers } = this.#options.ports;
    const changed = (): void => {
      this.hasOutgrownHost ||= run.needsOwnHost;
      this.#schedule();
    };
    const run: HostedRun = new HostedRun(request, { clock, timers, changed });
    if (this.#isClosed) run.endAs(KILLED);
    this.#expected = Math.max(0, this.#expected - 1);
    this.#runs.add(run);
    void run.report.then(() => {
      this.#runs.delete(run);
      this.#offered.delete(run);
      this.#schedule();
    });
    return run;
  }

  /** Announces a call that is being prepared. There is no `room` until it has been added. */
  expectCall(): void {
    this.#expected++;
  }

  /** Settles when a new call would start immediately. */
  room(): Promise<void> {
    return new Promise((resolve) => {
      this.#capacityWaiters.push(resolve);
      this.#schedule();
    });
  }

  /**
   * Ends the host once no call computes. Waiting calls resume from their effect logs after `open`.
   * Resolves to false if a resident turn holds the host.
   */
  async release(): Promise<boolean> {
    do await this.room();
    while (this.#latest?.isComputing);
    if (this.#latest?.isHolding || this.#spare.isComputing || this.#opening) return false;
    this.#released ??= Promise.withResolvers();
    this.#host?.dispose();
    this.#spare.release();
    return true;
  }

  /** Settles when a call can continue after `release`. */
  async needsHost(): Promise<void> {
    await this.#released?.promise;
  }

  /**
   * Prepares a host for the next call. A lease failure is reported to the first runnable call, if
   * there is one.
   */
  open(): Promise<void> {
    this.#released?.resolve();
    this.#released = undefined;
    if (this.#host?.isAlive()) return Promise.resolve();
    this.#opening ??= this.#lease();
    return this.#opening;
  }

  #tryLease(isSpare = false): Promise<Result<LeasedHost>> {
    return this.#options
      .lease(this.#resources, isSpare)
      .catch((thrown) => failure('SANDBOX_UNAVAILABLE', { reason: reasonOf(thrown) }));
  }

  async #lease(): Promise<void> {
    const leased = await this.#tryLease();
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

  /** Ends all calls and kills the host processes. */
  close(): void {
    this.#isClosed = true;
    for (const run of this.#runs) run.endAs(KILLED);
    this.#host?.dispose();
    this.#spare.close();
    this.#released?.resolve();
    this.#options.onClose();
  }

  #withoutHost(): readonly HostedRun[] {
    return [...this.#runs].filter((run) => !run.isInHost);
  }

  /** A re-execution is left to the spare host if there is one, because it would displace a resident realm. */
  #firstRunnable(): HostedRun | undefined {
    const hasSpare = this.#spare.isAlive;
    return this.#runs
      .values()
      .find((run) => run.isRunnable && !run.needsOwnHost && !(hasSpare && run.isRepeated));
  }

  #scheduleSpare(isHeld: boolean): void {
    const spare = this.#spare;
    if (spare.isComputing || !(isHeld || spare.isAlive || this.hasOutgrownHost)) return;
    const isForSpare = (run: HostedRun): boolean =>
      isHeld || run.needsOwnHost || (spare.isAlive && run.isRepeated);
    const next = this.#runs.values().find((run) => run.isRunnable && isForSpare(run));
    if (!next) return isHeld ? this.#announceCapacity() : undefined;
    // A call that may have started must not be declined, because it would be sent again.
    this.#offered.delete(next);
    spare.execute(next);
  }

  #announceCapacity(): void {
    if (this.#expected > 0) return;
    for (const resolve of this.#capacityWaiters.splice(0)) resolve();
  }

  /** Gives the host to the first runnable call, unless it is in use. */
  #schedule(): void {
    const latest = this.#latest;
    const isHeld = latest?.isHolding === true;
    this.#scheduleSpare(isHeld);
    if (isHeld) return;
    // A batch keeps the host until the calls that it left unfinished have been declined.
    if (latest instanceof HostedBatch) return;
    if (latest?.isComputing) return this.#limitOffers();
    this.#offerDeadline?.cancel();
    this.#offerDeadline = undefined;
    const next = this.#firstRunnable();
    if (next && !this.#opening) this.#growFor(next.request.resources);
    if (!next) this.#announceCapacity();
    else if (this.#host?.isAlive()) this.#execute(next, this.#host);
    else if (this.#released) this.#released.resolve();
    else void this.open();
  }

  /** A grant of large HTTP bodies gives a call more memory than its manifest shows. */
  #growFor(resources: ResourceContract): void {
    if (!this.#resources || memoryClassOf(resources) <= memoryClassOf(this.#resources)) return;
    this.#resources = resources;
    this.#spare.release();
    this.#host?.dispose();
  }

  #execute(first: HostedRun, host: LeasedHost): void {
    const fitting = (run: HostedRun): boolean => run.isRunnable && this.#offered.get(run) === true;
    const others = fitting(first) ? [...this.#runs].filter(fitting).slice(1, BATCH_CALLS) : [];
    const batch = others.length > 0 && new HostedBatch(first, others, this.#options.ports);
    if (!batch || batch.runs.length === 1) {
      this.#offered.delete(first);
      this.#latest = first;
      host.execute(first);
      return this.#limitOffers();
    }
    this.#latest = batch;
    void batch.report.then((unfinished) => {
      if (unfinished.length > 0) this.#declineOffers();
      this.#latest = undefined;
      this.#schedule();
    });
    host.execute(batch);
  }

  /** Another host may be free long before a slow call ends. */
  #limitOffers(): void {
    if (this.#offered.size === 0) return;
    this.#offerDeadline ??= this.#options.ports.timers.after(OFFER_MS, () => {
      this.#offerDeadline = undefined;
      this.#declineOffers();
    });
  }

  #declineOffers(): void {
    for (const run of this.#offered.keys()) run.refuse(DECLINED);
  }
}
