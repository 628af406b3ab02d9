/** Moves the usage that this node's journal and partitions have recorded to the ledger, and reports from that. */
import {
  addMetered,
  failure,
  METERS,
  type MeterBatch,
  type Metered,
  type Ports,
  RequestCoalescer,
  type Result,
  type RunId,
  resultOf,
  valueIn,
  within,
} from '../../contracts/index.ts';
import type { RunTable } from '../../runs/index.ts';
import type { UsageLedger } from './usage-ledger.ts';

export interface NodeUsageParts {
  readonly ledger: UsageLedger;
  readonly batches: () => Promise<readonly (MeterBatch | undefined)[]>;
  readonly storedBytes: (tenant: string) => Promise<Result<{ readonly total: number }>>;
  readonly index: Pick<RunTable, 'find'>;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
}

/** Days in UTC. `to` is the first day after the period. */
interface Period {
  readonly from?: string;
  readonly to?: string;
}

const DAY_MS = 86_400_000;
const DAYS_MAX = 400;
const PAGE_DEFAULT = 25;
/** A report waits this long for the node's latest usage. */
const FLUSH_MS = 2_000;
const ZEROS = Object.fromEntries(METERS.map((name) => [name, 0])) as Required<Metered>;

const invalid = (argument: string, found: string, expected: string): never =>
  valueIn<never>(failure('ARGUMENT_INVALID', { argument, found, expected }));

/** A time within a day is refused, because rounding it would count that day in two periods. */
function midnightOf(argument: string, text: string): number {
  const [, day = ''] = /^(\d{4}-\d\d-\d\d)(T00:00(:00(\.0+)?)?Z)?$/.exec(text) ?? [];
  const atMs = Date.parse(day);
  const isDay = !Number.isNaN(atMs) && new Date(atMs).toISOString().startsWith(day);
  return isDay ? atMs : invalid(argument, text, 'a day such as 2027-01-31, or its midnight in UTC');
}

export class NodeUsage {
  readonly #parts: NodeUsageParts;
  readonly #flushes: RequestCoalescer;
  /** The ledger has everything that was recorded before this time. */
  #flushedMs = 0;

  constructor(parts: NodeUsageParts) {
    this.#parts = parts;
    this.#flushes = new RequestCoalescer(parts.ports.timers);
  }

  /** Fails as the stores do. The sources then keep their entries. */
  flush(): Promise<Result<void>> {
    return this.#flushes.ask('', () => resultOf(() => this.#flush()));
  }

  /** Counts runs before a standalone node deletes them. A failure is ignored, because the deletion may be what frees a full disk. */
  async beforeDeleting(runs: readonly RunId[]): Promise<void> {
    const { index, ports } = this.#parts;
    // An event has its time a moment before it can be read.
    const countedMs = Math.min(this.#flushedMs, ports.clock.wallMs()) - FLUSH_MS;
    for (const run of runs) {
      const found = await index.find(run);
      if (!found.ok || (found.value?.changedAtMs ?? 0) >= countedMs)
        return void (await this.flush());
    }
  }

  /** Fails with ARGUMENT_INVALID, or as the stores do. */
  of(tenant: string, period: Period): Promise<Result<unknown>> {
    return resultOf(async () => this.#report(tenant, await this.#begin(period)));
  }

  /** Reports on one page of all tenants, including deleted ones. Fails as `of` does. */
  list(
    page: Period & { readonly after?: string; readonly limit?: number },
  ): Promise<Result<unknown>> {
    const { after = '', limit = PAGE_DEFAULT } = page;
    return resultOf(async () => {
      const span = await this.#begin(page);
      const names = (await this.#parts.ledger.tenants()).filter((name) => name > after);
      const tenants = await Promise.all(
        names.slice(0, limit).map((name) => this.#report(name, span)),
      );
      return { tenants, next: names.length > limit ? names[limit - 1] : null };
    });
  }

  async #begin({ from, to }: Period): Promise<readonly [number, number]> {
    const { clock, timers } = this.#parts.ports;
    const toMs =
      to === undefined ? (Math.floor(clock.wallMs() / DAY_MS) + 1) * DAY_MS : midnightOf('to', to);
    const fromMs =
      from === undefined ? new Date(toMs - DAY_MS).setUTCDate(1) : midnightOf('from', from);
    const days = (toMs - fromMs) / DAY_MS;
    if (days < 1 || days > DAYS_MAX)
      invalid(
        'to',
        `a period of ${days} days`,
        `1 to ${DAYS_MAX} days; the day \`to\` is not included`,
      );
    await within(timers, FLUSH_MS, this.flush());
    return [fromMs, toMs];
  }

  async #report(tenant: string, span: readonly [number, number]) {
    const { ledger, storedBytes } = this.#parts;
    const days = await ledger.days(tenant, ...span);
    const [from, to] = span.map((atMs) => new Date(atMs).toISOString().slice(0, 10));
    return {
      tenant,
      from,
      to,
      ...days.reduce<Metered>((total, [, amounts]) => addMetered(total, amounts), { ...ZEROS }),
      storedBytes: valueIn(await storedBytes(tenant)).total,
      days: days.map(([day, amounts]) => ({ day, ...ZEROS, ...amounts })),
    };
  }

  async #flush(): Promise<void> {
    const startMs = this.#parts.ports.clock.wallMs();
    for (let hasMore = true; hasMore;) {
      const batches = (await this.#parts.batches()).flatMap((batch) =>
        batch?.entries.length ? batch : [],
      );
      await this.#parts.ledger.record(batches);
      await Promise.all(batches.map((batch) => batch.confirm()));
      hasMore = batches.some((batch) => batch.hasMore);
    }
    this.#flushedMs = startMs;
  }
}
