/** Counts how the turns, runs or tool attempts of a node end, by tenant and name. The counts are kept in memory only. */
import {
  type Clock,
  ERROR_TABLE,
  keepNewest,
  type Outcomes,
  type SkeinError,
} from '../../contracts/index.ts';
import { OVERFLOW, type TenantLabels, TenantSeries } from '../../telemetry/index.ts';
import { NO_OUTCOMES, RecentOutcomes } from './recent-outcomes.ts';
import { MINUTE_MS, RECENT_MS, type RecentWork, type WorkLabels } from './work-report.ts';

/** The totals of one metric series. `rejected` counts invalid input and deliberate stops. */
export interface WorkTotals {
  ok: number;
  failed: number;
  rejected: number;
  /** The calls that an overloaded actor has refused. */
  refused: number;
  elapsedMs: number;
}

/** How one piece of work has ended. */
export interface WorkEnd {
  readonly error: SkeinError | undefined;
  readonly elapsedMs: number;
  /** The key of the actor, if it was a turn. */
  readonly key?: string;
}

interface Series {
  readonly tenant: string;
  readonly outcomes: RecentOutcomes;
  readonly ofTenant: RecentOutcomes;
  /** Undefined in an overflow series, whose work may still have a metric series of its own. */
  readonly totals: WorkTotals | undefined;
  usedAtMs: number;
  lastCode: string;
  lastKey: string;
}

const TENANTS_MAX = 10_000;
const DELIBERATE: ReadonlySet<string> = new Set([
  'RUN_CANCELLED',
  'APPROVAL_DENIED',
  'HALTED',
  'TENANT_SUSPENDED',
]);

/** Returns whether an error is the caller's or an operator's doing, and so no failure of the work. */
export const isRejection = ({ code }: SkeinError): boolean =>
  DELIBERATE.has(code) || ERROR_TABLE[code]?.category === 'input';

export class WorkCounts {
  /** The work of all tenants. */
  readonly all = new RecentOutcomes();
  /** These are never deleted, because a counter must not go down. */
  readonly totals = new TenantSeries<TenantLabels, WorkTotals>(() => ({
    ok: 0,
    failed: 0,
    rejected: 0,
    refused: 0,
    elapsedMs: 0,
  }));
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #metricLabels: (labels: WorkLabels) => TenantLabels;
  readonly #tenants = new Map<string, RecentOutcomes>();
  readonly #recent = new TenantSeries<WorkLabels, Series>((labels) => this.#newSeries(labels));

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    metricLabels: (labels: WorkLabels) => TenantLabels,
  ) {
    this.#clock = clock;
    this.#metricLabels = metricLabels;
  }

  count(labels: WorkLabels, { error, elapsedMs, key = '' }: WorkEnd): void {
    const nowMs = this.#clock.monotonicMs();
    const series = this.#recent.of(labels);
    const totals = series.totals ?? this.totals.of(this.#metricLabels(labels));
    series.usedAtMs = nowMs;
    totals.elapsedMs += elapsedMs;
    if (error && isRejection(error)) return void totals.rejected++;
    if (error) {
      totals.failed++;
      series.lastCode = error.code;
      series.lastKey = key;
    } else totals.ok++;
    series.outcomes.count(nowMs, !error);
    series.ofTenant.count(nowMs, !error);
    this.all.count(nowMs, !error);
  }

  /** Counts a refused call against the objective. It is no failure of the method's code, so the method gets no alert. */
  countRefusal(labels: WorkLabels): void {
    const own = this.#metricLabels(labels);
    // A caller can invent the name, so only a method that has had a turn gets a series.
    const named = this.totals.has(own) ? own : this.#metricLabels({ ...labels, method: OVERFLOW });
    this.totals.of(named).refused++;
    this.all.count(this.#clock.monotonicMs(), false);
  }

  /** Returns the work of the last five minutes. */
  recent(): readonly RecentWork[] {
    const nowMs = this.#clock.monotonicMs();
    return Array.from(this.#recent.entries(), ({ labels, value }) => ({
      ...labels,
      minute: value.outcomes.since(nowMs - MINUTE_MS),
      recent: value.outcomes.since(nowMs - RECENT_MS),
      lastCode: value.lastCode,
      lastKey: value.lastKey,
    }));
  }

  /** Frees the capacity of names that are no longer in use. */
  sweep(): void {
    const sinceMs = this.#clock.monotonicMs() - RECENT_MS;
    this.#recent.sweep(({ usedAtMs }) => usedAtMs < sinceMs);
  }

  /** Drops the recent work of a deleted tenant, which names its actors' keys and would keep its alerts firing. */
  deleteTenant(tenant: string): void {
    this.#tenants.delete(tenant);
    this.#recent.sweep((series) => series.tenant === tenant);
  }

  tenants(): Iterable<string> {
    return this.#tenants.keys();
  }

  ofTenant(tenant: string, spanMs: number): Outcomes {
    return this.#tenants.get(tenant)?.since(this.#clock.monotonicMs() - spanMs) ?? NO_OUTCOMES;
  }

  #newSeries(labels: WorkLabels): Series {
    const ofTenant = this.#tenants.get(labels.tenant) ?? new RecentOutcomes();
    keepNewest(this.#tenants, labels.tenant, ofTenant, TENANTS_MAX);
    const totals =
      labels.name === OVERFLOW ? undefined : this.totals.of(this.#metricLabels(labels));
    const outcomes = new RecentOutcomes();
    return {
      tenant: labels.tenant,
      outcomes,
      ofTenant,
      totals,
      usedAtMs: 0,
      lastCode: '',
      lastKey: '',
    };
  }
}
