/** Bounds the series whose labels tenants choose, so that one tenant cannot push out those of the others. */
import type { Attributes, Meter } from '@opentelemetry/api';
import { METRICS, type MetricName } from './metric-table.ts';

/** The value of a label in an overflow series. No name can contain parentheses. */
export const OVERFLOW = '(other)';

const NAMED_MAX = 3_000;
const NAMED_PER_TENANT_MAX = 200;
/** A tenant may have this share of the series that are still free, so a newcomer finds some. */
const FREE_SHARE = 0.1;
const TENANTS_MAX = 1_000;
/** The named series, one overflow series for each tenant, and one for all further tenants. */
export const TENANT_SERIES_MAX = NAMED_MAX + TENANTS_MAX + 1;

/** The labels of a series. */
export type TenantLabels = { readonly tenant: string } & Readonly<Record<string, string>>;

/** A bounded table of values by their labels. Beyond its limits, labels share an overflow entry. */
export class TenantSeries<Labels extends TenantLabels, Value> {
  readonly #create: (labels: Labels) => Value;
  readonly #entries = new Map<string, { readonly labels: Labels; readonly value: Value }>();
  /** The number of named entries of each tenant. */
  readonly #named = new Map<string, number>();
  #namedTotal = 0;

  constructor(create: (labels: Labels) => Value) {
    this.#create = create;
  }

  /** Returns the value of these labels, whose keys must always be in the same order. */
  of(labels: Labels): Value {
    const id = idOf(labels);
    const known = this.#entries.get(id);
    if (known) return known.value;
    const { tenant } = labels;
    const own = this.#named.get(tenant);
    if (own === undefined && this.#named.size >= TENANTS_MAX)
      return this.#overflow(labels, OVERFLOW);
    const limit = Math.min(NAMED_PER_TENANT_MAX, (NAMED_MAX - this.#namedTotal) * FREE_SHARE);
    const isNamed = (own ?? 0) < limit;
    this.#named.set(tenant, (own ?? 0) + Number(isNamed));
    if (!isNamed) return this.#overflow(labels, tenant);
    this.#namedTotal++;
    return this.#add(id, labels);
  }

  /** Returns whether these labels have an entry of their own. */
  has(labels: Labels): boolean {
    return this.#entries.has(idOf(labels));
  }

  entries(): MapIterator<{ readonly labels: Labels; readonly value: Value }> {
    return this.#entries.values();
  }

  /** Deletes the entries that `isUnused` selects, which frees their capacity. */
  sweep(isUnused: (value: Value) => boolean): void {
    this.#named.clear();
    this.#namedTotal = 0;
    for (const [id, { labels, value }] of this.#entries) {
      if (isUnused(value)) this.#entries.delete(id);
      else if (labels.tenant !== OVERFLOW) {
        const named = Number(id !== idOf(overflowOf(labels, labels.tenant)));
        this.#named.set(labels.tenant, (this.#named.get(labels.tenant) ?? 0) + named);
        this.#namedTotal += named;
      }
    }
  }

  #overflow(like: Labels, tenant: string): Value {
    const labels = overflowOf(like, tenant);
    const id = idOf(labels);
    return this.#entries.get(id)?.value ?? this.#add(id, labels);
  }

  #add(id: string, labels: Labels): Value {
    const value = this.#create(labels);
    this.#entries.set(id, { labels, value });
    return value;
  }
}

function idOf(labels: TenantLabels): string {
  let id = '';
  for (const name in labels) id += `${labels[name]}\n`;
  return id;
}

const overflowOf = <Labels extends TenantLabels>(like: Labels, tenant: string): Labels =>
  ({ ...Object.fromEntries(Object.keys(like).map((name) => [name, OVERFLOW])), tenant }) as Labels;

/** The value of one series. */
export type SeriesValue<Labels = Attributes> = readonly [value: number, labels: Labels];

/** Creates a total that is read at each collection. `read` must take its labels from a `TenantSeries`. */
export function observeTenantTotal(
  meter: Meter,
  name: MetricName,
  read: () => Iterable<SeriesValue>,
): void {
  meter.createObservableCounter(name, { description: METRICS[name].help }).addCallback((result) => {
    for (const [value, labels] of read()) result.observe(value, labels);
  });
}

/**
 * Creates a gauge with bounded series. One that `read` no longer returns is 0, because the SDK would repeat its last value.
 * `combine` merges the values that share a series.
 */
export function observeTenantGauge(
  meter: Meter,
  name: MetricName,
  read: () => readonly SeriesValue<TenantLabels>[] | Promise<readonly SeriesValue<TenantLabels>[]>,
  combine: (a: number, b: number) => number = Math.max,
): void {
  const series = new TenantSeries<TenantLabels, { now: number }>(() => ({ now: 0 }));
  const gauge = meter.createObservableGauge(name, { description: METRICS[name].help });
  gauge.addCallback(async (result) => {
    const values = await read();
    for (const { value } of series.entries()) value.now = 0;
    for (const [value, labels] of values) {
      const cell = series.of(labels);
      cell.now = combine(cell.now, value);
    }
    for (const { labels, value } of series.entries()) result.observe(value.now, labels);
  });
}
