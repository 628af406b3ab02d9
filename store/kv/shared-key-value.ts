/**
 * The cluster-wide key-value store, built on shared state. Each key is one record under a hashed
 * name. A key's revision is that of its record, so it increases with each write, possibly by more
 * than one.
 */
import { hash } from 'node:crypto';
import {
  type Clock,
  type ErrorDetails,
  failure,
  type Json,
  type KeyValue,
  type KeyValueEntry,
  type KeyValueSpaces,
  keepNewest,
  LIMITS,
  type PutOptions,
  type Result,
  resultOf,
  type SharedState,
  type StateEntry,
  type StateWrite,
  success,
  valueIn,
} from '../../contracts/index.ts';
import {
  acceptKey,
  acceptList,
  acceptPut,
  isExpired,
  type ListOptions,
  tenantOfSpace,
} from './key-value-rules.ts';
import { hasWritten, withWriter } from './recent-writers.ts';

export interface SharedKeyValueOptions {
  /** Called on first use, and again on each use until it succeeds. */
  readonly openState: () => Promise<Result<SharedState>>;
  readonly clock: Clock;
}

type KeyRecord = {
  readonly key: string;
  readonly value: Json;
  readonly expiresAtMs?: number;
  readonly writers?: readonly string[];
};

interface Found {
  /** This is undefined if the key is missing or expired. */
  readonly record: KeyRecord | undefined;
  /** This is 0 if there is no record. */
  readonly revision: number;
}

/** A space's keys are recounted after this long, because other nodes write to it too. */
const RECOUNT_MS = 60_000;
/** A full space is recounted sooner, but not for every rejected key. */
const RECOUNT_FULL_MS = 5_000;
const SPACES_COUNTED_MAX = 1_000;
const CONCURRENCY = 64;
/** The deletion of a tenant takes longer, so a tenant that is created again has its namespaces listed again. */
const LISTED_MS = 5_000;

/**
 * A key-value store shared by all nodes of a cluster. In addition to the errors of `KeyValue`, it
 * fails with STATE_UNAVAILABLE and the errors of `openState`.
 */
export class SharedKeyValue implements KeyValue {
  readonly #options: SharedKeyValueOptions;
  readonly #quota: SpaceQuota;
  /** The latest pending operation on each key. */
  readonly #pending = new Map<string, Promise<unknown>>();
  #opening: Promise<Result<SharedState>> | undefined;
  #isClosed = false;
  /** When this node last saw each namespace in its tenant's directory. */
  readonly #listedAtMs = new Map<string, number>();

  constructor(options: SharedKeyValueOptions) {
    this.#options = options;
    this.#quota = new SpaceQuota(options.clock);
  }

  async get(space: string, key: string): Promise<Result<KeyValueEntry | undefined>> {
    const stateKey = stateKeyOf(space, key);
    return this.#enqueue(acceptKey({ space, key }), stateKey, async (state) => {
      const found = await this.#read(state, stateKey);
      if (!found.ok) return found;
      const { record, revision } = found.value;
      return success(record && { value: record.value, revision });
    });
  }

  async put(
    space: string,
    key: string,
    value: Json,
    options: PutOptions = {},
  ): Promise<Result<StateWrite>> {
    const { expectedRevision: expected, expiresInMs, writer } = options;
    const stateKey = stateKeyOf(space, key);
    return this.#enqueue(
      acceptPut({ space, key }, value, options),
      stateKey,
      async (state, text) => {
        const found = await this.#read(state, stateKey);
        if (!found.ok) return found;
        const { record, revision } = found.value;
        if (hasWritten(record?.writers ?? [], writer)) return success({ revision });
        const writers = withWriter(record?.writers ?? [], writer);
        const current = record ? revision : 0;
        const stream = `${space}/${key}`;
        if (expected !== undefined && expected !== current)
          return failure('JOURNAL_CONFLICT', { stream, expected, current });
        const slot = revision === 0 ? await this.#quota.reserve(state, space) : success(undefined);
        if (!slot.ok) return slot;
        const listed = await this.#addToDirectory(state, space);
        if (!listed.ok) return listed;
        const next: KeyRecord = {
          key,
          value: JSON.parse(text),
          ...(writers.length > 0 && { writers }),
          ...(expiresInMs !== undefined && {
            expiresAtMs: this.#options.clock.wallMs() + expiresInMs,
          }),
        };
        // A new key is created, because a put also has to look for replaced values.
        if (expected === undefined && revision !== 0) return state.put(stateKey, next);
        const written = await (revision === 0
          ? state.create(stateKey, next)
          : state.update(stateKey, next, revision));
        if (written.ok || written.error.code !== 'JOURNAL_CONFLICT') return written;
        if (expected === undefined) return state.put(stateKey, next);
        // The first try may have arrived only now.
        const latest = writer === undefined ? found : await this.#read(state, stateKey);
        if (!latest.ok) return latest;
        if (hasWritten(latest.value.record?.writers ?? [], writer))
          return success({ revision: latest.value.revision });
        const { current: now } = written.error.details as ErrorDetails['JOURNAL_CONFLICT'];
        return failure('JOURNAL_CONFLICT', { stream, expected, current: now });
      },
    );
  }

  async delete(space: string, key: string): Promise<Result<boolean>> {
    const stateKey = stateKeyOf(space, key);
    return this.#enqueue(acceptKey({ space, key }), stateKey, async (state) => {
      const found = await this.#read(state, stateKey);
      if (!found.ok) return found;
      if (found.value.revision === 0) return success(false);
      const deleted = await state.delete(stateKey);
      if (deleted.ok) this.#quota.release(space);
      return deleted.ok ? success(found.value.record !== undefined) : deleted;
    });
  }

  /** Reads the whole space. It is meant for operators who inspect a skill's stored data. */
  async list(space: string, options?: ListOptions): Promise<Result<readonly KeyRecord[]>> {
    return this.#enqueue(
      acceptList(space, options),
      prefixOf(space),
      async (state, { prefix, limit }) => {
        const keys = await state.keys(prefixOf(space));
        if (!keys.ok) return keys;
        const found: KeyRecord[] = [];
        for (const each of await inBatches(keys.value, (key) => this.#read(state, key))) {
          if (!each.ok) return each;
          const { record } = each.value;
          if (record?.key.startsWith(prefix)) found.push(record);
        }
        found.sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)));
        return success(found.slice(0, limit).map(({ key, value }) => ({ key, value })));
      },
    );
  }

  /** Reads every value, because only that tells when it expires. */
  readonly deleteExpired = async (): Promise<Result<void>> => {
    if (this.#isClosed) return success(undefined);
    const state = await this.#open();
    if (!state.ok) return state;
    const keys = await state.value.keys('');
    if (!keys.ok) return keys;
    await inBatches(keys.value, (key) => deleteIfExpired(state.value, key, this.#options.clock));
    return success(undefined);
  };

  readonly spaces: KeyValueSpaces = {
    ofTenant: (tenant) =>
      resultOf(async () => {
        const names = await this.#mapRecords(directoryOf(tenant), (record) => record?.key ?? []);
        return names.flat();
      }),
    bytesOf: (space) =>
      resultOf(async () => {
        const sizes = await this.#mapRecords(space, (record) =>
          record ? Buffer.byteLength(record.key + JSON.stringify(record.value)) : 0,
        );
        return sizes.reduce((sum, bytes) => sum + bytes, 0);
      }),
    erase: (space) =>
      resultOf(async () => {
        const state = valueIn(await this.#open());
        const keys = valueIn(await state.keys(prefixOf(space)));
        const existed = await inBatches(keys, (key) => deleteIfStored(state, key));
        const tenant = tenantOfSpace(space);
        if (tenant) await deleteIfStored(state, stateKeyOf(directoryOf(tenant), space));
        this.#listedAtMs.delete(space);
        return existed.filter(Boolean).length;
      }),
  };

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#pending.values());
    const opened = await this.#opening;
    if (opened?.ok) await opened.value.close();
  }

  /**
   * Runs the operations on each key in call order, so callers need not await one write before the
   * next.
   */
  async #enqueue<A, T>(
    accepted: Result<A>,
    stateKey: string,
    work: (state: SharedState, accepted: A) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    if (!accepted.ok) return accepted;
    if (this.#isClosed)
      return failure('JOURNAL_UNAVAILABLE', { reason: 'the key-value store is closed' });
    const before = this.#pending.get(stateKey);
    const working = (async () => {
      await before?.catch(() => undefined);
      const state = await this.#open();
      return state.ok ? work(state.value, accepted.value) : state;
    })();
    this.#pending.set(stateKey, working);
    try {
      return await working;
    } finally {
      if (this.#pending.get(stateKey) === working) this.#pending.delete(stateKey);
    }
  }

  async #mapRecords<T>(space: string, map: (record: KeyRecord | undefined) => T): Promise<T[]> {
    const state = valueIn(await this.#open());
    const keys = valueIn(await state.keys(prefixOf(space)));
    return inBatches(keys, async (key) => map(valueIn(await this.#read(state, key)).record));
  }

  /** The names of namespaces are hashed, so each tenant has a directory of its own. */
  async #addToDirectory(state: SharedState, space: string): Promise<Result<unknown>> {
    const tenant = tenantOfSpace(space);
    const nowMs = this.#options.clock.monotonicMs();
    if (!tenant || nowMs - (this.#listedAtMs.get(space) ?? -Infinity) < LISTED_MS)
      return success(undefined);
    const stateKey = stateKeyOf(directoryOf(tenant), space);
    const found = await state.get(stateKey);
    const listed =
      found.ok && !found.value ? await state.put(stateKey, { key: space, value: null }) : found;
    if (listed.ok) keepNewest(this.#listedAtMs, space, nowMs, SPACES_COUNTED_MAX);
    return listed;
  }

  async #open(): Promise<Result<SharedState>> {
    this.#opening ??= this.#options.openState();
    const opened = await this.#opening;
    if (!opened.ok) this.#opening = undefined;
    return opened;
  }

  async #read(state: SharedState, stateKey: string): Promise<Result<Found>> {
    const found = await state.get(stateKey);
    return found.ok ? success(foundIn(found.value, this.#options.clock.wallMs())) : found;
  }
}

/** Enforces the key limit of each space. The count is approximate because other nodes write too. */
class SpaceQuota {
  readonly #clock: Clock;
  readonly #counts = new Map<string, Count>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Reserves a slot for a new key. Fails with ARGUMENT_INVALID if the space is full, or with a
   * shared state error.
   */
  async reserve(state: SharedState, space: string): Promise<Result<undefined>> {
    const nowMs = this.#clock.monotonicMs();
    let count = this.#counts.get(space);
    if (!count || nowMs - count.atMs >= (isFull(count) ? RECOUNT_FULL_MS : RECOUNT_MS)) {
      if (this.#counts.size >= SPACES_COUNTED_MAX) this.#counts.clear();
      count = { keys: 0, atMs: nowMs, counted: this.#count(state, space) };
      this.#counts.set(space, count);
    }
    const counted = await count.counted;
    if (!counted.ok) this.#counts.delete(space);
    if (!counted.ok) return counted;
    if (isFull(count)) return FULL;
    count.keys++;
    return success(undefined);
  }

  release(space: string): void {
    const count = this.#counts.get(space);
    if (count) count.keys--;
  }

  /** Counts the keys of a space, and deletes the expired ones if it is full. */
  async #count(state: SharedState, space: string): Promise<Result<undefined>> {
    const found = await state.keys(prefixOf(space));
    if (!found.ok) return found;
    const isCrowded = found.value.length >= LIMITS.kvKeysPerTenant;
    const gone = isCrowded
      ? await inBatches(found.value, (key) => deleteIfExpired(state, key, this.#clock))
      : [];
    const count = this.#counts.get(space);
    if (count) count.keys += found.value.length - gone.filter(Boolean).length;
    return success(undefined);
  }
}

async function deleteIfExpired(state: SharedState, key: string, clock: Clock): Promise<boolean> {
  const found = await state.get(key);
  if (!found.ok) return false;
  // The listing may include a deleted key, which takes no slot either.
  if (!found.value) return true;
  if (foundIn(found.value, clock.wallMs()).record) return false;
  return (await state.delete(key, found.value.revision)).ok;
}

async function deleteIfStored(state: SharedState, key: string): Promise<boolean> {
  const isStored = valueIn(await state.get(key)) !== undefined;
  if (isStored) valueIn(await state.delete(key));
  return isStored;
}

interface Count {
  keys: number;
  readonly atMs: number;
  readonly counted: Promise<Result<undefined>>;
}

const isFull = ({ keys }: Count): boolean => keys >= LIMITS.kvKeysPerTenant;

const FULL = failure('ARGUMENT_INVALID', {
  argument: 'key',
  found: 'a new key',
  expected: `at most ${LIMITS.kvKeysPerTenant} keys in a space`,
});

/**
 * Hashing allows names of any length and character set, and hides them from the server's operator.
 */
const nameOf = (text: string): string => hash('sha256', String(text), 'base64url');
const prefixOf = (space: string): string => `${nameOf(space)}.`;
const directoryOf = (tenant: string): string => `spaces/${tenant}`;
const stateKeyOf = (space: string, key: string): string => prefixOf(space) + nameOf(key);

function foundIn(entry: StateEntry | undefined, nowMs: number): Found {
  if (!entry) return { record: undefined, revision: 0 };
  const record = entry.value as unknown as KeyRecord;
  return { record: isExpired(nowMs, record) ? undefined : record, revision: entry.revision };
}

async function inBatches<T>(keys: readonly string[], work: (key: string) => Promise<T>) {
  const done: T[] = [];
  for (let at = 0; at < keys.length; at += CONCURRENCY)
    done.push(...(await Promise.all(keys.slice(at, at + CONCURRENCY).map(work))));
  return done;
}
