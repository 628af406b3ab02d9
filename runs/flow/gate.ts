/**
 * Decides which runs pass one flow control gate. Only a run's own claim admits it, at the moment at
 * which it can start. A run that is paused, or whose node is unavailable, therefore uses nothing of a limit.
 */
import type { VirtualContext } from '../../cluster/index.ts';
import { type FlowGate, limitConcurrency, type RunId } from '../../contracts/index.ts';
import type { Arrival, Claim, ClaimAnswer, InvitationAnswer } from './gate-messages.ts';
import { GateNotices, ROWS_PER_TURN, remindBy } from './gate-notices.ts';
import { GateQueue, padded, positionOf, type QueueCounts, type Rows, runIn } from './gate-queue.ts';

/** How a gate reaches runs. Each function resolves to undefined if the run is unreachable. */
export interface GateRuns {
  readonly invite: (run: RunId, gate: string) => Promise<InvitationAnswer | undefined>;
  readonly supersede: (run: RunId, by: RunId) => Promise<'finished' | undefined>;
  readonly isOpen: (run: RunId) => Promise<boolean | undefined>;
}

export interface GateState extends QueueCounts {
  /** The settings of the latest code, and the time at which a run got that. */
  gate: FlowGate | null;
  codeAtMs?: number;
  /** The number of starts under a rate limit. The row `time/NUMBER` has the time of each recent one. */
  admissions: number;
  /** The earliest time at which a debounced run is admitted. */
  quietAtMs: number;
  /** The time of the first of the runs that have superseded each other. */
  burstAtMs?: number;
  /** The positions of the latest debounced run, and of the latest that was admitted. */
  latest?: string;
  latestAdmitted?: string;
  /** The time after which the latest admission no longer matters. */
  expiresAtMs: number;
  /** The row of `admitted/` from which the next check continues. */
  cursor: string;
}

/** The most runs that are invited at once. */
const INVITED_MAX = 32;
const REQUESTS_AT_ONCE = 16;
const NEXT_PAGE_MS = 1_000;
/** A run whose claim was early repeats it by itself for a while. */
const EARLY_MS = 5_000;
/** A run's notice that it has ended is not durable, so the gate also checks: often while others wait. */
const CHECK_MS = 15_000;
const IDLE_CHECK_MS = 3_600_000;
/** A run that has not confirmed its start is taken to start this long after its admission. */
const UNCONFIRMED_MS = 10_000;
/** For this long after a debounced run has started, it still supersedes an earlier one that arrives late. */
const SUPERSEDES_MS = 86_400_000;

/** One turn's view of a gate. */
export class Gate {
  readonly #state: GateState;
  readonly #ctx: VirtualContext;
  readonly #rows: Rows;
  readonly #queue: GateQueue;
  readonly #notices: GateNotices;

  constructor(state: GateState, ctx: VirtualContext) {
    this.#state = state;
    this.#ctx = ctx;
    this.#rows = ctx.storage as Rows;
    this.#queue = new GateQueue(state, this.#rows);
    this.#notices = new GateNotices(ctx, this.#rows);
  }

  claim(claim: Claim): ClaimAnswer {
    const { gate, codeAtMs, run } = claim;
    // The key is the tenant's data, and the gate may outlast the erasure of its runs.
    if (codeAtMs >= (this.#state.codeAtMs ?? 0))
      Object.assign(this.#state, { gate: { ...gate, key: '' }, codeAtMs });
    const answer = this.#decide(claim);
    if (answer.kind === 'admitted') this.#admit(claim);
    else if (answer.kind === 'early') this.#notices.postpone(run, EARLY_MS);
    else if (answer.kind !== 'queued') this.#queue.remove(run);
    this.settle();
    const isCounted = answer.kind === 'admitted' && gate.kind === 'rateLimit';
    return isCounted ? { ...answer, start: this.#state.admissions - 1 } : answer;
  }

  /** Returns the run that would supersede this one if it claimed now. */
  supersederOf(arrival: Arrival): RunId | null {
    const { latest = '' } = this.#state;
    const later = positionOf(arrival) < latest ? runIn(latest) : null;
    const by = this.#notices.of(arrival.run)?.supersededBy ?? later;
    this.settle();
    return by;
  }

  /** Counts a start from now. Code that began late would otherwise crowd the next period. */
  confirm(start: number): void {
    if (this.#rows.get(`time/${padded(start)}`) !== undefined) this.#setStart(start, this.#nowMs);
    this.settle();
  }

  /** Removes a run, unless it has been retried and has claimed since. */
  leave(run: RunId, retries: number): void {
    if (retries >= this.#queue.retriesOf(run)) this.#remove(run);
    this.settle();
  }

  /** Invites the runs that fit, and sets the reminders for what is left. */
  settle(): void {
    const [state, ctx] = [this.#state, this.#ctx];
    const fitting = this.#fitting();
    const blocker = this.#deadlockedRun();
    for (const run of blocker ? [blocker] : fitting) this.#notices.add(run);
    const waitMs = state.waiting > fitting.length ? this.#waitMs(fitting.length) : Infinity;
    if (waitMs !== Infinity && fitting.length < INVITED_MAX) remindBy(ctx, 'settle', waitMs);
    if (state.admitted > 0) remindBy(ctx, 'check', state.waiting > 0 ? CHECK_MS : IDLE_CHECK_MS);
    const hasNotices = this.#notices.schedule();
    if (hasNotices || state.admitted + state.waiting > 0) return;
    const leftMs = state.expiresAtMs - this.#nowMs;
    if (leftMs > 0) remindBy(ctx, 'settle', leftMs);
    else ctx.erase();
  }

  async sendNotices(runs: GateRuns): Promise<void> {
    await forEach(this.#notices.due, async ([run, { supersededBy }]) => {
      const answer = await (supersededBy
        ? runs.supersede(run, supersededBy)
        : runs.invite(run, this.#ctx.key));
      if (answer === undefined || answer === 'claims') this.#notices.postpone(run);
      else if (answer !== 'finished' && this.#queue.holdsPlace(run)) this.#notices.delete(run);
      // A debounced run blocks no other, and stays so that a later one supersedes it.
      else if (answer === 'paused' && this.#state.gate?.kind === 'debounce')
        this.#notices.postpone(run, IDLE_CHECK_MS);
      // A paused run gets its position back when it claims again.
      else this.#remove(run);
    });
    this.settle();
  }

  /** Frees the places of the runs that have finished. */
  async checkAdmitted(runs: GateRuns): Promise<void> {
    const state = this.#state;
    const range = { prefix: 'admitted/', limit: ROWS_PER_TURN };
    const rows = this.#rows.range(state.cursor ? { ...range, start: `${state.cursor}!` } : range);
    await forEach(rows, async ([row]) => {
      if ((await runs.isOpen(runIn(row))) === false) this.#remove(runIn(row));
    });
    state.cursor = rows.length === ROWS_PER_TURN ? (rows.at(-1)?.[0] ?? '') : '';
    if (state.cursor) remindBy(this.#ctx, 'check', NEXT_PAGE_MS);
    this.settle();
  }

  get #nowMs(): number {
    return this.#ctx.clock.wallMs();
  }

  #decide(claim: Claim): ClaimAnswer {
    const { run, gate, ancestors } = claim;
    const { latest = '' } = this.#state;
    const by = this.#notices.of(run)?.supersededBy;
    if (by) return { kind: 'superseded', by };
    if (claim.isWaived || (gate.kind !== 'rateLimit' && this.#queue.holdsPlace(run)))
      return { kind: 'admitted' };
    if (positionOf(claim) < latest) return { kind: 'superseded', by: runIn(latest) };
    if (gate.kind === 'debounce') this.#debounce(claim);
    const neededMs = gate.kind === 'debounce' ? this.#state.quietAtMs : claim.acceptedAtMs;
    this.#queue.add(claim);
    const allFit = this.#waitMs(0) <= 0 && this.#waitMs(this.#state.waiting - 1) <= 0;
    if (allFit || this.#fitting().includes(run))
      return claim.watermarkMs >= neededMs ? { kind: 'admitted' } : { kind: 'early', neededMs };
    const holder = ancestors.find((each) => this.#queue.holdsPlace(each));
    const { limit } = this.#state.gate ?? gate;
    return holder && this.#deadlockedRun()
      ? { kind: 'deadlocked', holder, limit }
      : { kind: 'queued' };
  }

  /** Makes a run the one that waits. */
  #debounce(claim: Claim): void {
    const state = this.#state;
    const { periodMs, maxWaitMs = Infinity } = claim.gate;
    const [earlier] = this.#queue.first(1);
    if (earlier && earlier !== claim.run) {
      this.#queue.remove(earlier);
      this.#notices.add(earlier, { supersededBy: claim.run });
    }
    state.latest = positionOf(claim);
    state.burstAtMs = (earlier && state.burstAtMs) ?? claim.recordedAtMs;
    const deadlineMs = state.burstAtMs + maxWaitMs;
    state.quietAtMs = Math.min(claim.recordedAtMs + periodMs, deadlineMs);
  }

  #admit(claim: Claim): void {
    const state = this.#state;
    const { kind, periodMs } = state.gate ?? claim.gate;
    if (kind === 'concurrency') return this.#queue.hold(claim);
    this.#queue.remove(claim.run);
    if (kind === 'rateLimit') return this.#recordStart(periodMs);
    state.expiresAtMs = this.#nowMs + SUPERSEDES_MS;
    if (state.latest === positionOf(claim)) state.latestAdmitted = state.latest;
  }

  #remove(run: RunId): void {
    const state = this.#state;
    // A debounced run that never starts supersedes nothing further.
    if (state.latest && this.#queue.isWaiting(run)) state.latest = state.latestAdmitted ?? '';
    this.#queue.remove(run);
  }

  /** Returns the first waiting runs for which the limit has room now. */
  #fitting(): readonly RunId[] {
    const most = Math.min(this.#state.waiting, INVITED_MAX);
    let count = 0;
    while (count < most && this.#waitMs(count) <= 0) count++;
    return count === 0 ? [] : this.#queue.first(count);
  }

  /** Returns how long a run with `ahead` others before it must wait, or Infinity if that depends on other runs. */
  #waitMs(ahead: number): number {
    const { gate, admitted, admissions, quietAtMs } = this.#state;
    if (gate?.kind === 'concurrency') return admitted + ahead < gate.limit ? 0 : Infinity;
    if (gate?.kind !== 'rateLimit') return quietAtMs - this.#nowMs;
    if (ahead >= gate.limit) return Infinity;
    const earlier = admissions + ahead - gate.limit;
    // Data format 4 kept the times in a ring.
    const atMs =
      this.#rows.get(`time/${padded(earlier)}`) ?? this.#rows.get(`start/${earlier % gate.limit}`);
    return earlier >= 0 && typeof atMs === 'number' ? atMs + gate.periodMs - this.#nowMs : 0;
  }

  #recordStart(periodMs: number): void {
    // Deleting up to two rows for each new one clears those of an earlier burst too.
    for (const [row, atMs] of this.#rows.range({ prefix: 'time/', limit: 2 }))
      if ((atMs as number) + periodMs <= this.#nowMs) this.#rows.delete(row);
    this.#setStart(this.#state.admissions++, this.#nowMs + UNCONFIRMED_MS);
  }

  #setStart(start: number, atMs: number): void {
    const state = this.#state;
    this.#rows.put(`time/${padded(start)}`, atMs);
    state.expiresAtMs = Math.max(state.expiresAtMs, atMs + (state.gate?.periodMs ?? 0));
  }

  #deadlockedRun(): RunId | undefined {
    const { gate, waiting } = this.#state;
    const isFull = gate?.kind === 'concurrency' && waiting > 0 && this.#waitMs(0) > 0;
    return isFull ? this.#queue.blockerOfAll() : undefined;
  }
}

async function forEach<T>(items: readonly T[], ask: (item: T) => Promise<void>): Promise<void> {
  const limited = limitConcurrency(REQUESTS_AT_ONCE);
  await Promise.all(items.map((item) => limited(() => ask(item))));
}
