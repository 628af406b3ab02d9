/**
 * Counts the permits of one dependency for the whole cluster, and decides each node's report. A permit under
 * the rate limit counts from its grant until a period after its start was reported, so no delay of a call can
 * crowd a later period. The row `holder/ID` has what one incarnation of a node holds and wants.
 */
import {
  addTo,
  type Counts,
  type PermitAnswer,
  type PermitReport,
  REPORT_MS,
  type Want,
} from './permit-messages.ts';
import { sharePermits } from './share-permits.ts';
import { type CounterRows, StartTimes } from './start-times.ts';

export interface CounterState {
  /** The tenants with waiting calls, in the order of their next turns. */
  tenants: string[];
  /** The number of reports that were granted anything. */
  turns: number;
  /** The period of the latest rate limit. */
  periodMs: number;
  /** The time of a recent report, and since when reports have arrived without a gap. */
  reportedAtMs: number;
  watchedSinceMs: number;
  /** The row from which the deletion of old starts continues. */
  cursor: string;
}

interface Holder extends Pick<PermitReport, 'node' | 'generation' | 'isRemote' | 'busy'> {
  pending: Counts;
  wants: readonly Want[];
  readonly seenAtMs: number;
  /** The value of `turns` at its latest grant. */
  turn: number;
}

const PREFIX = 'holder/';
const HOLDERS_MAX = 1_000;
/** The calls of a silent holder count for this long, in which their runs fail over and report them again. */
const LEASE_MS = 20_000;
/** Room is kept for the waiting calls of a holder that has reported within this time. */
const WANTED_MS = 3 * REPORT_MS;

/** Returns the state of a counter that has had no report. */
export const newCounterState = (): CounterState => ({
  tenants: [],
  turns: 0,
  periodMs: 0,
  reportedAtMs: 0,
  watchedSinceMs: 0,
  cursor: '',
});

const isEmpty = ({ busy, pending, wants }: Holder): boolean =>
  Object.keys(busy).length + Object.keys(pending).length + wants.length === 0;

/** One turn's view of the permits. */
export class PermitCounter {
  readonly #state: CounterState;
  readonly #rows: CounterRows;
  readonly #nowMs: number;
  readonly #report: PermitReport;
  readonly #starts: StartTimes;
  readonly #stored = new Map<string, string>();
  readonly #holders = new Map<string, Holder>();

  constructor(state: CounterState, rows: CounterRows, nowMs: number, report: PermitReport) {
    this.#state = state;
    this.#rows = rows;
    this.#nowMs = nowMs;
    this.#report = report;
    state.periodMs = report.rate?.periodMs ?? state.periodMs;
    this.#starts = new StartTimes(rows, state, state.periodMs, nowMs);
    for (const [row, holder] of rows.range({ prefix: PREFIX, limit: HOLDERS_MAX })) {
      const json = JSON.stringify(holder);
      this.#stored.set(row.slice(PREFIX.length), json);
      this.#holders.set(row.slice(PREFIX.length), JSON.parse(json));
    }
  }

  decide(): PermitAnswer {
    const { holder, generation, wants } = this.#report;
    if (generation < (this.#holders.get(holder)?.generation ?? 0))
      return { granted: [], refusals: wants.map(() => null), isShared: true };
    this.#noteTime();
    const own = this.#takeReport();
    this.#expireHolders();
    const answer = this.#grant(own);
    this.#save();
    return answer;
  }

  /** A lease does not run out while no report can arrive, as when the whole cluster is down. */
  #noteTime(): void {
    const state = this.#state;
    const silentMs = Math.abs(this.#nowMs - state.reportedAtMs);
    if (silentMs > WANTED_MS) state.watchedSinceMs = this.#nowMs;
    if (silentMs >= REPORT_MS) state.reportedAtMs = this.#nowMs;
  }

  #takeReport(): Holder {
    const { holder, node, generation, isRemote, busy, pending, unused, inherited, wants } =
      this.#report;
    const before = this.#holders.get(holder);
    for (const [key, count] of Object.entries(before?.pending ?? {})) {
      const started = count - (pending[key] ?? 0) - (unused[key] ?? 0);
      if (started > 0) this.#starts.add(key, started);
    }
    for (const each of inherited)
      addTo(this.#holders.get(each.holder)?.busy ?? {}, each.busyKey, -1);
    // A report that changes nothing else is not worth a write.
    const isRecent = before && Math.abs(this.#nowMs - before.seenAtMs) < REPORT_MS;
    const own: Holder = {
      node,
      generation,
      isRemote,
      busy: { ...busy },
      pending: { ...pending },
      wants,
      seenAtMs: isRecent ? before.seenAtMs : this.#nowMs,
      turn: before?.turn ?? this.#state.turns,
    };
    this.#holders.set(holder, own);
    return own;
  }

  #expireHolders(): void {
    for (const [id, holder] of this.#holders) {
      if (id === this.#report.holder) continue;
      const silentMs = this.#nowMs - Math.max(holder.seenAtMs, this.#state.watchedSinceMs);
      const hasRestarted = holder.node === this.#report.node;
      if (hasRestarted || this.#nowMs - holder.seenAtMs > WANTED_MS) holder.wants = [];
      if (!hasRestarted && silentMs <= LEASE_MS) continue;
      for (const [key, count] of Object.entries(holder.pending)) this.#starts.add(key, count);
      holder.pending = {};
      if (!holder.isRemote || silentMs > LEASE_MS) this.#holders.delete(id);
    }
  }

  /** The shares of other nodes are only kept free. Each of them takes its own with its next report. */
  #grant(own: Holder): PermitAnswer {
    const state = this.#state;
    const { concurrency, rate, wants } = this.#report;
    const holders = [...this.#holders.values()].sort((a, b) => a.turn - b.turn);
    const all = holders.flatMap((holder) => holder.wants);
    const waiting = new Set(all.map(({ tenant }) => tenant));
    const tenants = new Set([...state.tenants.filter((each) => waiting.has(each)), ...waiting]);
    const held = (kind: 'busy' | 'pending', key: string): number =>
      holders.reduce((sum, holder) => sum + (holder[kind][key] ?? 0), 0);
    const usage = {
      busy: (key: string) => held('busy', key),
      started: (key: string) => held('pending', key) + this.#starts.count(key),
      nextExpiryInMs: (key: string) => this.#starts.nextExpiryInMs(key),
    };
    const shares = sharePermits(this.#report, usage, [...tenants], all);
    const granted = shares.granted.filter((want) => wants.includes(want));
    for (const { tenant, busyKey, rateKey } of granted) {
      if (concurrency) addTo(own.busy, busyKey, 1);
      if (rate) addTo(own.pending, rateKey, 1);
      tenants.delete(tenant);
      tenants.add(tenant);
    }
    const served = Map.groupBy(granted, (want) => want);
    own.wants = wants
      .map((want) => ({ ...want, count: want.count - (served.get(want)?.length ?? 0) }))
      .filter(({ count }) => count > 0);
    if (granted.length > 0) own.turn = ++state.turns;
    state.tenants = [...tenants];
    return {
      granted: granted.map((want) => wants.indexOf(want)),
      refusals: wants.map((want) => shares.refusals.get(want) ?? null),
      isShared: holders.some((holder) => holder !== own && !isEmpty(holder)),
    };
  }

  #save(): void {
    for (const id of new Set([...this.#stored.keys(), ...this.#holders.keys()])) {
      const holder = this.#holders.get(id);
      const json = holder && !isEmpty(holder) ? JSON.stringify(holder) : undefined;
      if (json === this.#stored.get(id)) continue;
      if (json === undefined) this.#rows.delete(PREFIX + id);
      else this.#rows.put(PREFIX + id, JSON.parse(json));
    }
  }
}
