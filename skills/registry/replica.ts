/**
 * Replicates the cluster's published skills to this node. It watches the index, fetches new
 * packages, verifies their hashes and signatures, and stores a local copy, so that skills keep
 * running while NATS is unavailable. Rejected packages are reported, and retried when the trusted
 * signers change. Packages that the index has lost are restored from the local copy.
 */
import {
  type Failure,
  failure,
  type Json,
  type Log,
  type Result,
  reasonOf,
  type SharedState,
  type SkillPackage,
  type StateChange,
  success,
  type TimerHandle,
  type Timers,
} from '../../contracts/index.ts';
import type { Objects } from '../../store/index.ts';
import {
  encodePackage,
  fileHashOf,
  parsePackage,
  type SignedPackage,
} from '../packages/package-file.ts';
import {
  EMPTY_ENTRY,
  INDEX_PREFIX,
  type IndexEntry,
  type IndexedVersion,
  indexKey,
  readIndexEntry,
  withVersion,
  withYanked,
} from './cluster-index.ts';
import type { PublishOptions } from './publication.ts';
import type { SkillRegistry } from './registry.ts';

export interface ReplicaOptions {
  readonly state: SharedState;
  readonly objects: Objects;
  /** The local registry. */
  readonly registry: SkillRegistry;
  readonly timers: Timers;
  readonly log: Log;
}

/** A published version that this node has rejected, with the reason. */
export interface RefusedVersion {
  readonly name: string;
  readonly version: string;
  readonly reason: string;
}

const RETRY_MS = 2_000;
const WRITES_MAX = 16;
/** The error codes that are worth retrying. */
const TRANSIENT_CODES = new Set(['STATE_UNAVAILABLE', 'STORE_UNAVAILABLE', 'CONTENT_DAMAGED']);

/** Packages are immutable, so their file hashes can be cached. */
const fileHashes = new WeakMap<SignedPackage, string>();

function cachedFileHash(signed: SignedPackage): string {
  const known = fileHashes.get(signed) ?? fileHashOf(encodePackage(signed));
  fileHashes.set(signed, known);
  return known;
}

/** Keeps the local registry in sync with the cluster's published skills. */
export class RegistryReplica {
  readonly #options: ReplicaOptions;
  /**
   * The newest known entry of each name. Revisions are compared because the watch can deliver an
   * older write after this node's own.
   */
  readonly #entries = new Map<string, { readonly entry: IndexEntry; readonly revision: number }>();
  readonly #refused = new Map<string, RefusedVersion>();
  #stopWatch: () => void = () => undefined;
  #work: Promise<void> = Promise.resolve();
  #retry: TimerHandle | undefined;
  #isCaughtUp = false;
  #isClosed = false;

  private constructor(options: ReplicaOptions) {
    this.#options = options;
  }

  /** Starts watching the index. Fails with STATE_UNAVAILABLE if the state is closed. */
  static start(options: ReplicaOptions): Result<RegistryReplica> {
    const replica = new RegistryReplica(options);
    const watched = options.state.watch(INDEX_PREFIX, (change) => replica.#onChange(change));
    if (!watched.ok) return watched;
    replica.#stopWatch = watched.value;
    return success(replica);
  }

  /** Whether everything that was published before the watch last started has been processed. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  refused(): readonly RefusedVersion[] {
    return [...this.#refused.values()];
  }

  /**
   * Publishes to the whole cluster. The object is written before the index entry, so any node that
   * sees the entry can fetch it. Fails with SIGNATURE_REFUSED, VERSION_REFUSED, FILE_UNWRITABLE or
   * an object store error.
   */
  async publish(
    signed: SignedPackage,
    options: PublishOptions = {},
  ): Promise<Result<SkillPackage>> {
    const { registry, objects } = this.#options;
    const admitted = registry.admits(signed);
    if (!admitted.ok) return admitted;
    const { manifest, contentHash } = signed.skill;
    const { name, version } = manifest;
    const bytes = encodePackage(signed);
    const offered = { name, version, contentHash, file: fileHashOf(bytes) };
    const first = await this.#read(name);
    const precheck = first.ok ? withVersion(first.value.entry, offered, options) : first;
    if (!precheck.ok) return precheck;
    const put = await objects.put(offered.file, bytes);
    if (!put.ok) return put;
    const written = await this.#write(name, (entry) => withVersion(entry, offered, options));
    if (!written.ok) return written;
    return this.#inOrder(() =>
      registry.importPublished(signed, written.value.versions[version]?.yanked),
    );
  }

  /**
   * Yanks a version on all nodes, or restores it if `reason` is undefined. Fails with
   * SKILL_NOT_FOUND, STATE_UNAVAILABLE or FILE_UNWRITABLE.
   */
  async yank(name: string, version: string, reason: string | undefined): Promise<Result<void>> {
    const { registry } = this.#options;
    const written = await this.#write(name, (entry) =>
      withYanked(entry, { name, version }, reason),
    );
    if (!written.ok) return written;
    const local = await this.#inOrder(() => registry.yank(name, version, reason));
    // A node that rejected the version has nothing to yank.
    return local.ok || local.error.code !== 'SKILL_NOT_FOUND' ? local : success(undefined);
  }

  /** Reconciles every skill again. Call this when the trusted signers change. */
  reconcileAll(): void {
    for (const name of this.#entries.keys()) this.#scheduleReconcile(name);
  }

  /** Settles when the queued work is done. */
  async settled(): Promise<void> {
    await this.#work;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopWatch();
    this.#retry?.cancel();
    await this.#work;
  }

  #onChange(change: StateChange): void {
    if (change.kind === 'lost') this.#isCaughtUp = false;
    else if (change.kind === 'begin') this.#entries.clear();
    else if (change.kind === 'caught-up') {
      this.#enqueue(async () => {
        this.#isCaughtUp = true;
        await this.#restore();
      });
    } else {
      const name = change.key.slice(INDEX_PREFIX.length);
      const entry = readIndexEntry(change.kind === 'entry' ? change.value : undefined);
      if (!entry) return this.#options.log.error('invalid skill index entry', { name });
      this.#cacheEntry(name, entry, change.revision);
      this.#scheduleReconcile(name);
      // Members never remove published versions, so a missing one means that an outsider changed
      // the index.
      if (this.#isCaughtUp && this.#lacks(name)) this.#enqueue(() => this.#restore());
    }
  }

  #lacks(name: string): boolean {
    const versions = this.#entries.get(name)?.entry.versions ?? {};
    return this.#options.registry.published().some(({ signed: { skill } }) => {
      const { manifest } = skill;
      return manifest.name === name && !versions[manifest.version];
    });
  }

  /**
   * Restores the versions that the index lacks, for example after the server lost its disk or its
   * latest writes.
   */
  async #restore(): Promise<void> {
    const { registry, objects, log } = this.#options;
    for (const { signed, yanked } of registry.published()) {
      const { manifest, contentHash } = signed.skill;
      const { name, version } = manifest;
      if (this.#isClosed || !registry.verify(signed).ok) continue;
      if (this.#entries.get(name)?.entry.versions[version]) continue;
      const offered = { name, version, contentHash, file: cachedFileHash(signed) };
      const put = await objects.put(offered.file, encodePackage(signed));
      const written = put.ok
        ? await this.#write(name, (entry) => {
            const entered = withVersion(entry, offered, { allowOlder: true });
            return entered.ok && yanked !== undefined && !entry.versions[version]
              ? withYanked(entered.value, offered, yanked)
              : entered;
          })
        : put;
      const skill = `${name}@${version}`;
      if (written.ok) log.warn('skill restored to the cluster index', { skill });
      else this.#recordResult({ name, version }, written);
    }
  }

  #cacheEntry(name: string, entry: IndexEntry, revision: number): void {
    const known = this.#entries.get(name);
    if (!known || known.revision <= revision) this.#entries.set(name, { entry, revision });
  }

  /** Runs `work` after the queued work. */
  #inOrder<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#work.then(work);
    this.#work = done.then(
      () => undefined,
      () => undefined,
    );
    return done;
  }

  #scheduleReconcile(name: string): void {
    this.#enqueue(() => this.#reconcile(name));
  }

  #enqueue(work: () => Promise<void>): void {
    this.#work = this.#work.then(async () => {
      if (this.#isClosed) return;
      try {
        await work();
      } catch (thrown) {
        this.#options.log.error('registry replication failed', { reason: reasonOf(thrown) });
      }
    });
  }

  async #reconcile(name: string): Promise<void> {
    const { versions } = this.#entries.get(name)?.entry ?? EMPTY_ENTRY;
    for (const [version, indexed] of Object.entries(versions)) {
      if (this.#isClosed) return;
      const result = await this.#syncVersion(name, version, indexed);
      this.#recordResult({ name, version }, result);
    }
  }

  #recordResult(place: { name: string; version: string }, result: Result<unknown>): void {
    const key = `${place.name}@${place.version}`;
    if (result.ok) return void this.#refused.delete(key);
    const { code, message: reason } = result.error;
    if (TRANSIENT_CODES.has(code)) this.#retryLater();
    if (this.#refused.get(key)?.reason === reason) return;
    this.#refused.set(key, { ...place, reason });
    this.#options.log.warn('published skill rejected', { skill: key, code, reason });
  }

  #retryLater(): void {
    if (this.#isClosed) return;
    this.#retry?.cancel();
    this.#retry = this.#options.timers.after(RETRY_MS, () => {
      this.reconcileAll();
      if (this.#isCaughtUp) this.#enqueue(() => this.#restore());
    });
  }

  /** Brings the local copy of one version in line with the index. */
  async #syncVersion(
    name: string,
    version: string,
    indexed: IndexedVersion,
  ): Promise<Result<unknown>> {
    const { registry, objects } = this.#options;
    const local = registry.publishedVersion(name, version);
    if (local && cachedFileHash(local.signed) === indexed.file) {
      if (local.yanked !== indexed.yanked) return registry.yank(name, version, indexed.yanked);
      return success(undefined);
    }
    const got = await objects.get(indexed.file);
    if (!got.ok) return got;
    const tampered = (reason: string) =>
      failure('PACKAGE_TAMPERED', { package: `${name}@${version}`, reason });
    if (got.value === undefined) {
      const key = `${name}@${version}`;
      const reason =
        'the package object is not available yet, or is in a --store that this node was not started with';
      return failure('STATE_UNAVAILABLE', {
        operation: 'get',
        key,
        reason,
        mayHaveHappened: false,
      });
    }
    if (fileHashOf(got.value) !== indexed.file)
      return tampered('the object does not match the file hash in the index');
    const parsed = parsePackage(Buffer.from(got.value).toString(), `${name}@${version}`);
    if (!parsed.ok) return parsed;
    const { manifest, contentHash } = parsed.value.skill;
    if (manifest.name !== name || manifest.version !== version)
      return tampered(`the object contains ${manifest.name}@${manifest.version}`);
    if (contentHash !== indexed.contentHash)
      return tampered('the content does not match the content hash in the index');
    return registry.importPublished(parsed.value, indexed.yanked);
  }

  async #read(
    name: string,
  ): Promise<Result<{ readonly entry: IndexEntry; readonly revision: number }>> {
    const found = await this.#options.state.get(indexKey(name));
    if (!found.ok) return found;
    const entry = readIndexEntry(found.value?.value);
    if (entry) return success({ entry, revision: found.value?.revision ?? 0 });
    const reason = 'the index entry was not written by a Skein registry';
    return failure('VERSION_REFUSED', { skill: name, version: '*', reason });
  }

  /**
   * Updates an entry by compare-and-set, retrying on conflict. After a write with an unknown
   * outcome, it reads the entry again before it retries.
   */
  async #write(
    name: string,
    change: (entry: IndexEntry) => Result<IndexEntry>,
  ): Promise<Result<IndexEntry>> {
    const { state } = this.#options;
    const key = indexKey(name);
    /** The failure of an earlier write that may yet be applied. */
    let unknown: Failure | undefined;
    for (let tries = 0; tries < WRITES_MAX; tries++) {
      const read = await this.#read(name);
      if (!read.ok) return unknown ?? read;
      const { entry, revision } = read.value;
      const changed = change(entry);
      if (!changed.ok) return changed;
      if (JSON.stringify(changed.value) === JSON.stringify(entry)) return changed;
      const value = changed.value as unknown as Json;
      const written =
        revision === 0 ? await state.create(key, value) : await state.update(key, value, revision);
      if (written.ok) {
        this.#cacheEntry(name, changed.value, written.value.revision);
        return changed;
      }
      const { code, details } = written.error;
      if (code === 'JOURNAL_CONFLICT') continue;
      if (Object(details).mayHaveHappened) unknown = written;
      if (code !== 'STATE_UNAVAILABLE' || tries > 0) return unknown ?? written;
    }
    const reason = `the update conflicted with other writers ${WRITES_MAX} times`;
    return failure('STATE_UNAVAILABLE', {
      operation: 'update',
      key,
      reason,
      mayHaveHappened: false,
    });
  }
}
