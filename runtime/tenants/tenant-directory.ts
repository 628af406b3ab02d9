/**
 * Stores the records of tenants in the key-value store, and keeps a copy of them in memory. A log names
 * the tenants that have changed last, so a node that is up to date reads one value, however many tenants
 * there are. Every method rejects with a `SkeinException` if the store fails.
 */
import { crc32 } from 'node:zlib';
import {
  type KeyValue,
  limitConcurrency,
  RequestCoalescer,
  type Timers,
  valueIn,
} from '../../contracts/index.ts';
import { changeValue } from '../../store/index.ts';
import type { TenantRecord } from './tenant-record.ts';

const ROOT = 'skill/_tenants';
/** One listing returns a whole shard, even at `LIMITS.tenants`. */
const SHARDS = 64;
const LISTED_MAX = 1_000;
/** A node that has missed more changes reads all records again. */
const LOGGED_MAX = 500;
/** No token lasts this long. */
const DELETED_MS = 2 * 3_600_000;

interface ChangeLog {
  /** The number of changes so far. */
  readonly count: number;
  readonly latest: readonly string[];
}

const NO_CHANGES: ChangeLog = { count: 0, latest: [] };
const shardOf = (tenant: string): number => crc32(tenant) % SHARDS;
/** No tenant's name starts with `_`, so this is never mistaken for the space of one. */
const spaceOf = (shard: number): string => `${ROOT}/_${shard}`;

type OnChange = (tenant: string, now?: TenantRecord, before?: TenantRecord) => void;

export class TenantDirectory {
  readonly #values: KeyValue;
  readonly #onChange: OnChange;
  readonly #records = new Map<string, TenantRecord>();
  readonly #batches: RequestCoalescer;
  /** Reads do not overlap, so an old record never replaces a newer one. */
  readonly #serially = limitConcurrency(1);
  readonly #unlogged = new Set<string>();
  #seen: number | undefined;
  #verified = 0;

  constructor(values: KeyValue, timers: Timers, onChange: OnChange) {
    this.#values = values;
    this.#onChange = onChange;
    this.#batches = new RequestCoalescer(timers);
  }

  get records(): ReadonlyMap<string, TenantRecord> {
    return this.#records;
  }

  get isLoaded(): boolean {
    return this.#seen !== undefined;
  }

  /** `change` is called again if another node has written meanwhile. */
  async change(tenant: string, change: (record?: TenantRecord) => TenantRecord): Promise<void> {
    await changeValue(
      this.#values,
      { space: spaceOf(shardOf(tenant)), key: tenant },
      change,
      ({ state }) => (state === 'deleted' ? DELETED_MS : undefined),
    );
    // An unchanged record is logged too, because an earlier attempt may have ended here.
    this.#unlogged.add(tenant);
    await this.sync();
  }

  /** Resolves when the copy has every change that was logged before the call. */
  sync(): Promise<void> {
    return this.#batches.ask('sync', () => this.#serially(() => this.#sync()));
  }

  /** Reads one shard again, which finds a change whose node died before it could log it. */
  async verifyNextShard(): Promise<void> {
    if (this.#seen) await this.#serially(() => this.#readShard(this.#verified++ % SHARDS));
  }

  async #sync(): Promise<void> {
    const { count, latest } = await this.#exchangeLog();
    const missed = count - (this.#seen ?? 0);
    // The count falls if a backup is restored.
    if (missed < 0 || missed > latest.length || (count > 0 && !this.isLoaded))
      for (let shard = 0; shard < SHARDS; shard++) await this.#readShard(shard);
    else await this.#readEach([...new Set(latest.slice(latest.length - missed))]);
    this.#seen = count;
  }

  /** Adds this node's changes to the log, and returns it. */
  async #exchangeLog(): Promise<ChangeLog> {
    const own = [...this.#unlogged];
    this.#unlogged.clear();
    if (own.length === 0) return (await this.#read<ChangeLog>(ROOT, 'changes')) ?? NO_CHANGES;
    const append = ({ count, latest } = NO_CHANGES): ChangeLog => ({
      count: count + own.length,
      latest: [...latest, ...own].slice(-LOGGED_MAX),
    });
    try {
      return await changeValue(this.#values, { space: ROOT, key: 'changes' }, append);
    } catch (thrown) {
      for (const tenant of own) this.#unlogged.add(tenant);
      throw thrown;
    }
  }

  async #readEach(tenants: readonly string[]): Promise<void> {
    const records = await Promise.all(
      tenants.map((tenant) => this.#read<TenantRecord>(spaceOf(shardOf(tenant)), tenant)),
    );
    for (const [at, tenant] of tenants.entries()) this.#take(tenant, records[at]);
  }

  async #readShard(shard: number): Promise<void> {
    const listed = valueIn(await this.#values.list(spaceOf(shard), { limit: LISTED_MAX }));
    const found = new Map(listed.map(({ key, value }) => [key, value as unknown as TenantRecord]));
    for (const tenant of this.#records.keys())
      if (!found.has(tenant) && shardOf(tenant) === shard) this.#take(tenant, undefined);
    for (const [tenant, record] of found) this.#take(tenant, record);
  }

  async #read<T>(space: string, key: string): Promise<T | undefined> {
    return valueIn(await this.#values.get(space, key))?.value as T | undefined;
  }

  #take(tenant: string, record: TenantRecord | undefined): void {
    const before = this.#records.get(tenant);
    if (JSON.stringify(before) === JSON.stringify(record)) return;
    if (record) this.#records.set(tenant, record);
    else this.#records.delete(tenant);
    this.#onChange(tenant, record, before);
  }
}
