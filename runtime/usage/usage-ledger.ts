/** The daily usage of tenants, in one value for each tenant and month. Methods reject with a `SkeinException`. */
import { hash } from 'node:crypto';
import {
  addMetered,
  type KeyValue,
  limitConcurrency,
  type MeterBatch,
  type Metered,
  valueIn,
} from '../../contracts/index.ts';
import { changeValue } from '../../store/index.ts';

interface Month {
  /** The last position of each source that has been counted, by a hash of its name. */
  positions: Record<string, number>;
  /** By `YYYY-MM-DD`. */
  readonly days: Record<string, Metered>;
}

interface Posting {
  readonly source: string;
  readonly position: number;
  readonly day: string;
  readonly amounts: Metered;
}

/** Its own keys list the tenants that have any usage. */
const ROOT = 'skill/_usage';
const LISTS = 64;
const WRITES_AT_ONCE = 16;
/** This many fit a value. A tenant has one for each partition of runs and of its actor types. */
const SOURCES_MAX = 1_800;
const DAY_MS = 86_400_000;

const dayOf = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);
const listOf = (tenant: string): string =>
  `tenants.${hash('sha256', tenant, 'buffer').readUInt8() % LISTS}`;

export class UsageLedger {
  readonly #values: KeyValue;

  constructor(values: KeyValue) {
    this.#values = values;
  }

  /** Adds the entries that it has not counted yet. It is safe to repeat, also on several nodes at once. */
  async record(batches: readonly Pick<MeterBatch, 'source' | 'entries'>[]): Promise<void> {
    const months = new Map<string, Posting[]>();
    for (const batch of batches) {
      const source = hash('sha256', batch.source, 'base64url').slice(0, 8);
      for (const [position, tenant, atMs, amounts] of batch.entries) {
        const day = dayOf(atMs);
        const key = day.slice(0, 7) + tenant;
        const postings = months.get(key) ?? [];
        postings.push({ source, position, day, amounts });
        months.set(key, postings);
      }
    }
    const inTurn = limitConcurrency(WRITES_AT_ONCE);
    const failures: unknown[] = [];
    const writes = Array.from(months, ([key, postings]) =>
      inTurn(async () => {
        // During an outage, each further write would only wait for its timeout.
        if (failures.length < WRITES_AT_ONCE)
          await this.#post(key.slice(7), key.slice(0, 7), postings).catch((thrown) =>
            failures.push(thrown),
          );
      }),
    );
    await Promise.all(writes);
    if (failures.length > 0) throw failures[0];
  }

  /** Returns the days with any usage from `fromMs` and before `toMs`, in order. */
  async days(
    tenant: string,
    fromMs: number,
    toMs: number,
  ): Promise<(readonly [string, Metered])[]> {
    const days = Array.from({ length: (toMs - fromMs) / DAY_MS }, (_, at) =>
      dayOf(fromMs + at * DAY_MS),
    );
    const found: Month['days'] = {};
    for (const month of new Set(days.map((day) => day.slice(0, 7))))
      Object.assign(found, (await this.#read<Month>(`${ROOT}/${tenant}`, month))?.days);
    return days.flatMap((day) => (found[day] ? [[day, found[day]] as const] : []));
  }

  /** Returns the sorted names of all tenants that have ever had usage. */
  async tenants(): Promise<readonly string[]> {
    const reads = Array.from({ length: LISTS }, (_, at) =>
      this.#read<string[]>(ROOT, `tenants.${at}`),
    );
    return (await Promise.all(reads)).flatMap((names) => names ?? []).sort();
  }

  #post(tenant: string, key: string, postings: readonly Posting[]): Promise<unknown> {
    return changeValue<Month>(this.#values, { space: `${ROOT}/${tenant}`, key }, async (stored) => {
      if (!stored)
        await changeValue<string[]>(
          this.#values,
          { space: ROOT, key: listOf(tenant) },
          (names = []) => (names.includes(tenant) ? names : [...names, tenant]),
        );
      const month = stored ?? { positions: {}, days: {} };
      for (const { source, position, day, amounts } of postings) {
        if (position <= (month.positions[source] ?? 0)) continue;
        month.positions[source] = position;
        month.days[day] = addMetered(month.days[day] ?? {}, amounts);
      }
      const positions = Object.entries(month.positions);
      if (positions.length > SOURCES_MAX)
        month.positions = Object.fromEntries(
          positions.sort((a, b) => b[1] - a[1]).slice(0, SOURCES_MAX),
        );
      return month;
    });
  }

  async #read<T>(space: string, key: string): Promise<T | undefined> {
    return valueIn(await this.#values.get(space, key))?.value as T | undefined;
  }
}
