/** Gets the permits of one dependency for the calls of this node, with one report to its counter at a time. */
import {
  type Clock,
  periodMsOf,
  type Result,
  type TimerHandle,
  type Timers,
} from '../../contracts/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import type { Dependency } from './dependency.ts';
import { type Line, PermitLines, type Queued } from './permit-lines.ts';
import {
  addTo,
  type Counts,
  type PermitAnswer,
  type PermitReport,
  REPORT_MS,
  type Refusal,
} from './permit-messages.ts';

/** What a call holds of the limits. Each function may be called more than once. */
export interface Grant {
  /** Set if the call counts against a concurrency limit. */
  readonly busyKey?: string | undefined;
  /** Whether it counts against a rate limit. */
  readonly awaitsStart: boolean;
  /** Notes that the call has certainly started, so the period of the rate limit begins. */
  readonly start: () => void;
  /** A call that has not started returns its share of the rate too. */
  readonly release: () => void;
}

export interface PermitClientParts<Call> {
  readonly holder: string;
  readonly node: string;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly stopping: AbortSignal;
  readonly dependency: () => Dependency;
  readonly report: (report: PermitReport) => Promise<Result<PermitAnswer>>;
  readonly onGrant: (call: Call, grant: Grant) => void;
  /** Called when the reason for which these calls wait has changed. */
  readonly onRefusal: (calls: Iterable<Call>) => void;
}

/** No node learns when another releases a permit, so it asks again: soon after progress, and then less often. */
const POLL = { minMs: 5, maxMs: 250, jitterRatio: 0 };
const UNREACHABLE = { minMs: 100, maxMs: REPORT_MS, jitterRatio: 0 };
const NO_JITTER = { next: () => 0 };
/** These bound the size of a report and of its answer. */
const HELD_KEYS_MAX = 2_000;
const WANTED_MAX = 1_000;

export class PermitClient<Call extends Queued> {
  readonly #parts: PermitClientParts<Call>;
  readonly #lines = new PermitLines<Call>();
  readonly #busy: Counts = {};
  readonly #pending: Counts = {};
  #unused: Counts = {};
  #inherited: PermitReport['inherited'][number][] = [];
  #generation = 0;
  #failures = 0;
  #idlePolls = 0;
  #isReporting = false;
  #hasNews = false;
  #timer: TimerHandle | undefined;

  constructor(parts: PermitClientParts<Call>) {
    this.#parts = parts;
  }

  /** Whether it holds and wants nothing, and the counter knows that. */
  get isIdle(): boolean {
    return !this.#isReporting && !this.#timer;
  }

  /** Returns undefined until the counter has answered for such calls. */
  reasonOf(call: Call): Refusal['reason'] | undefined {
    return this.#lines.lineOf(call)?.refusal;
  }

  add(call: Call): void {
    if (!this.#lines.add(call).refusal) this.reportSoon();
  }

  delete(call: Call): void {
    if (!this.#lines.lineOf(call)?.calls.has(call)) return;
    this.#lines.delete(call);
    // The counter keeps room for the calls that it knows of.
    if (!this.#lines.lineOf(call)) this.reportSoon();
  }

  /** Counts a call that is executing already, whatever the limit. */
  occupy(busyKey: string, from: string | undefined): Grant {
    if (from !== undefined && from !== this.#parts.holder)
      this.#inherited.push({ holder: from, busyKey });
    this.reportSoon();
    return this.#hold(busyKey, undefined);
  }

  /** The changes of one turn of the event loop share a report. */
  reportSoon(): void {
    this.#hasNews = true;
    if (this.#isReporting || this.#failures > 0) return;
    this.#isReporting = true;
    this.#parts.timers.immediate(() => void this.#report());
  }

  #hold(busyKey: string | undefined, rateKey: string | undefined): Grant {
    let [heldKey, pendingKey] = [busyKey, rateKey];
    if (busyKey !== undefined) addTo(this.#busy, busyKey, 1);
    if (rateKey !== undefined) addTo(this.#pending, rateKey, 1);
    const start = (): void => {
      if (pendingKey === undefined) return;
      addTo(this.#pending, pendingKey, -1);
      pendingKey = undefined;
      this.reportSoon();
    };
    const release = (): void => {
      if (pendingKey !== undefined) addTo(this.#unused, pendingKey, 1);
      start();
      if (heldKey === undefined) return;
      addTo(this.#busy, heldKey, -1);
      heldKey = undefined;
      this.reportSoon();
    };
    return { busyKey, awaitsStart: rateKey !== undefined, start, release };
  }

  get #heldKeys(): number {
    return Object.keys(this.#busy).length + Object.keys(this.#pending).length;
  }

  async #report(): Promise<void> {
    const { clock, timers, stopping } = this.#parts;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isReporting = true;
    this.#hasNews = false;
    const next = this.#lines.next(clock.monotonicMs());
    const lines = this.#heldKeys < HELD_KEYS_MAX ? next.lines : [];
    const report = this.#reportOf(lines);
    const answer = await this.#parts.report(report);
    let delayMs: number;
    if (answer.ok) {
      this.#failures = 0;
      delayMs = this.#apply(answer.value, report, lines, next.isPartial);
    } else {
      this.#generation++;
      delayMs = backoffDelayMs(UNREACHABLE, ++this.#failures, NO_JITTER);
    }
    this.#isReporting = false;
    if (answer.ok && this.#hasNews) return this.reportSoon();
    const isDone = answer.ok && this.#lines.isEmpty && this.#heldKeys === 0;
    if (!isDone && !stopping.aborted)
      this.#timer = timers.after(delayMs, () => this.#isReporting || void this.#report());
  }

  #reportOf(lines: readonly Line<Call>[]): PermitReport {
    const { holder, node } = this.#parts;
    const { limits: { concurrency, rateLimit } = {}, isRemote = false } = this.#parts.dependency();
    const [unused, inherited] = [this.#unused, this.#inherited];
    this.#unused = {};
    this.#inherited = [];
    return {
      holder,
      node,
      generation: this.#generation,
      isRemote,
      ...(concurrency && { concurrency: concurrency.limit }),
      ...(rateLimit && { rate: { limit: rateLimit.limit, periodMs: periodMsOf(rateLimit.per) } }),
      busy: { ...this.#busy },
      pending: { ...this.#pending },
      unused,
      inherited,
      wants: lines.map(({ tenant, busyKey, rateKey, calls }) => ({
        tenant,
        busyKey,
        rateKey,
        count: Math.min(calls.size, WANTED_MAX),
      })),
    };
  }

  /** Hands out what was granted, and returns the time until the next report. */
  #apply(
    { granted, refusals, isShared }: PermitAnswer,
    { concurrency, rate }: PermitReport,
    lines: readonly Line<Call>[],
    isPartial: boolean,
  ): number {
    for (const asked of granted.flatMap((at) => lines[at] ?? [])) {
      const grant = this.#hold(
        concurrency ? asked.busyKey : undefined,
        rate ? asked.rateKey : undefined,
      );
      const line = this.#lines.lineOf(asked);
      const call = line?.calls.next;
      if (!line || !call) {
        grant.release();
        continue;
      }
      this.#lines.moveToEnd(line);
      this.#lines.delete(call);
      this.#parts.onGrant(call, grant);
    }
    if (granted.length > 0) this.#idlePolls = 0;
    const pollMs = backoffDelayMs(POLL, ++this.#idlePolls, NO_JITTER);
    let delayMs = isShared || isPartial ? pollMs : REPORT_MS;
    for (const [at, line] of lines.entries()) {
      const refusal = refusals[at];
      if (refusal) this.#refuse(line, refusal, isPartial);
      delayMs = Math.min(delayMs, Math.max(1, refusal?.retryInMs ?? Infinity));
      if (!refusal && line.calls.size > 0) this.#hasNews = true;
    }
    if (isPartial && granted.length > 0) this.#hasNews = true;
    return delayMs;
  }

  #refuse(line: Line<Call>, { reason, retryInMs = REPORT_MS }: Refusal, isPartial: boolean): void {
    const { clock, dependency, onRefusal } = this.#parts;
    // Other keys may have room, so they must get into a report too.
    if (isPartial && dependency().limits?.[reason]?.key !== undefined) {
      line.blockedUntilMs = clock.monotonicMs() + retryInMs;
      this.#lines.moveToEnd(line);
    }
    if (line.refusal === reason) return;
    line.refusal = reason;
    onRefusal(line.calls);
  }
}
