/**
 * Copies the values that events refer to between a node's journal and the cluster. A skill package is
 * stored once for the whole cluster, under its hash, until `PackageRetention` finds it unused.
 */
import {
  EncodedJson,
  type Journal,
  type JournalEvent,
  type Result,
  resultOf,
  success,
  valueIn,
} from '../../contracts/index.ts';
import {
  type Contents,
  hashesIn,
  loadValue,
  readContentText,
  textOfEvents,
} from '../../store/index.ts';
import { packagesIn } from '../history/run-index-tables.ts';
import type { ClusterStorage } from './cluster-storage.ts';

/** The name of a package's object is this prefix and its hash. */
export const PACKAGE_PREFIX = 'package.';

/** Returns the JSON text of a value, or undefined if it is not there. */
export type ValueLookup = (hash: string) => Promise<Result<string | undefined>>;

export interface RunValuesParts {
  readonly local: Journal;
  readonly contents: Contents;
  /** Fails until the node has connected to the cluster's storage. */
  readonly storage: () => Result<Pick<ClusterStorage, 'objects' | 'collector'>>;
}

/** Returns the hashes of the packages, and of the other values, that events refer to. */
export function referencesIn(events: readonly JournalEvent[]): {
  readonly packages: ReadonlySet<string>;
  readonly values: readonly string[];
} {
  const packages = new Set(events.flatMap(({ body }) => packagesIn(body)));
  const all = new Set(events.flatMap(({ body }) => hashesIn(body)));
  return { packages, values: [...all].filter((hash) => !packages.has(hash)) };
}

export class RunValues {
  readonly #parts: RunValuesParts;
  /** The values that the journal is still writing, which cannot be read from it yet. */
  readonly #writing = new Map<string, readonly JournalEvent[]>();
  readonly #shared = new Map<string, Promise<Result<void>>>();
  readonly #fetching = new Map<string, Promise<Result<void>>>();
  /** The writes that the catalog may not know yet. */
  readonly #inFlight = new Map<Promise<unknown>, readonly JournalEvent[]>();

  constructor(parts: RunValuesParts) {
    this.#parts = parts;
  }

  /** Makes a value readable while the journal writes its parts. */
  noteWrite(hash: string, parts: readonly JournalEvent[], written: Promise<unknown>): void {
    this.#writing.set(hash, parts);
    void written.then(() => this.#writing.delete(hash));
  }

  /** Reads a value from this node's journal or blob store. */
  readonly localText: ValueLookup = async (hash) => {
    const { local } = this.#parts;
    const parts = this.#writing.get(hash);
    if (parts) return success(textOfEvents(parts));
    const here = await readContentText(hash, local);
    if (!here.ok || here.value !== undefined) return here;
    const offloaded = await loadValue({ hash, bytes: 0 }, local);
    if (offloaded.ok) return success(JSON.stringify(offloaded.value));
    return offloaded.error.code === 'JOURNAL_CORRUPT' ? success(undefined) : offloaded;
  };

  /** Makes sure that the cluster has a package. Fails with STATE_UNAVAILABLE or as the journal does. */
  async sharePackage(hash: string, lookup: ValueLookup = this.localText): Promise<Result<void>> {
    const shared = this.#shared.get(hash) ?? this.#upload(hash, lookup);
    this.#shared.set(hash, shared);
    const result = await shared;
    if (!result.ok && this.#shared.get(hash) === shared) this.#shared.delete(hash);
    return result;
  }

  /** Forgets which packages the cluster has, because some may have been lost or marked as unused. */
  distrustCluster(): void {
    this.#shared.clear();
  }

  /** Counts the packages of some events as used until their write has settled. */
  whileWriting<T>(events: readonly JournalEvent[], write: Promise<T>): Promise<T> {
    this.#inFlight.set(write, events);
    const done = (): void => void this.#inFlight.delete(write);
    write.then(done, done);
    return write;
  }

  /** Returns the packages that this node has lately relied on. Any later use looks for a mark again. */
  takeRecentPackages(): readonly string[] {
    const { packages } = referencesIn([...this.#inFlight.values()].flat());
    const recent = [...packages, ...this.#shared.keys()];
    this.distrustCluster();
    return recent;
  }

  /** Copies a package from the cluster into the journal, unless it is there. */
  fetchPackage(hash: string): Promise<Result<void>> {
    const download: ValueLookup = async () => {
      const storage = this.#parts.storage();
      const found = storage.ok ? await storage.value.objects.get(PACKAGE_PREFIX + hash) : storage;
      return found.ok ? success(found.value?.toString()) : found;
    };
    const fetched =
      this.#fetching.get(hash) ??
      this.#copyIn(hash, download).finally(() => this.#fetching.delete(hash));
    this.#fetching.set(hash, fetched);
    return fetched;
  }

  /** Copies into the journal what the events refer to. A value that the cluster lacks is reported when it is read. */
  async fetchAll(events: readonly JournalEvent[], lookup: ValueLookup): Promise<Result<void>> {
    const { packages, values } = referencesIn(events);
    for (const hash of [...packages, ...values]) {
      const copied = await (packages.has(hash)
        ? this.fetchPackage(hash)
        : this.#copyIn(hash, lookup));
      if (!copied.ok) return copied;
    }
    return success(undefined);
  }

  /** A value that is there already is stored again, which protects it from deletion until its events follow. */
  async #copyIn(hash: string, lookup: ValueLookup): Promise<Result<void>> {
    const { local, contents } = this.#parts;
    if ((await contents.renew(hash))?.ok) return success(undefined);
    const here = await readContentText(hash, local);
    const text = here.ok && here.value !== undefined ? here : await lookup(hash);
    if (!text.ok) return text;
    const encoded = text.value === undefined ? undefined : new EncodedJson(text.value);
    const written = encoded?.hash === hash ? await contents.storeEncoded(encoded) : undefined;
    return written?.ok === false ? written : success(undefined);
  }

  #upload(hash: string, lookup: ValueLookup): Promise<Result<void>> {
    return resultOf(async () => {
      const { objects, collector } = valueIn(this.#parts.storage());
      const name = PACKAGE_PREFIX + hash;
      await collector.keep(name);
      if (valueIn(await objects.get(name))) return;
      const text = valueIn(await lookup(hash));
      if (text === undefined) this.#shared.delete(hash);
      // It is not compressed, so that concurrent writers produce the same chunks.
      else valueIn(await objects.put(name, Buffer.from(text)));
    });
  }
}
