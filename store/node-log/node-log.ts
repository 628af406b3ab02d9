/**
 * Replicates the journal streams that belong to a node: its audit log, approvals and accounts.
 * Appends settle on the local disk, so a node starts, halts and stops without NATS. A caller that
 * acknowledges a record, or acts on it, first waits for `confirm`.
 */
import {
  APPROVAL_STREAM,
  type Clock,
  type ClusterLogs,
  failure,
  type Journal,
  type Log,
  type LogStore,
  type Replication,
  type Result,
  type SkeinError,
  success,
  type TimerHandle,
  type Timers,
  valueIn,
  within,
} from '../../contracts/index.ts';
import type { NodeKey } from '../../transport/index.ts';
import { unavailable } from '../sqlite/errors.ts';
import { caught, LogCache, type NodeRecords } from './log-cache.ts';
import { LogShipper } from './log-shipper.ts';
import { auditTail } from './log-tail.ts';
import { listNodes } from './node-directory.ts';
import { CHECKPOINT_STREAM, kindOf } from './node-streams.ts';

type Connection = Pick<ClusterLogs, 'nodes' | 'isConnected' | 'close'>;

/** What a node log depends on. */
export interface NodeLogParts {
  readonly journal: Journal;
  readonly key: NodeKey;
  /** Connects, and creates the stream if it is missing. The node log closes what this returns. */
  readonly open: () => Promise<Result<Connection>>;
  /** The file that caches the logs of other nodes. By default they are in memory. */
  readonly cacheFile?: string | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

/** Events that nobody waits for are collected for this long. */
const LINGER_MS = 50;
const RETRY_MS = 500;
/** An idle node checks this often that the store still has its log. */
const CHECK_MS = 30_000;
const START_MS = 5_000;
const STOP_MS = 1_000;
/** After this many failures in a row, reconnecting recreates a stream that was deleted. */
const REOPEN_FAILURES = 4;
/** A shorter outage, such as a leader election, is not worth a warning. */
const WARN_FAILURES = 3;
const WARN_RATIO = 0.8;
const CHECKPOINT_EVENTS = 50_000;

const ADVICE = 'set or shorten --keep-audit, or raise --stream-storage nodes=SIZE';
const FULL = `the cluster's NODES stream is full; ${ADVICE}`;

const isFull = ({ message }: SkeinError): boolean => message.includes('maximum bytes exceeded');

/** The replicated log of this node, and read access to those of the others. */
export class NodeLog implements Replication {
  /** The journal through which the node must write. */
  readonly journal: Journal;
  restores = 0;
  readonly #parts: NodeLogParts;
  readonly #cache: LogCache;
  readonly #shipper: LogShipper;
  readonly #appending = new Set<ReturnType<Journal['append']>>();
  readonly #waiters = new Set<() => void>();
  #connection: Connection | undefined;
  #restoring: Promise<unknown> | undefined;
  #working: Promise<void> | undefined;
  #timer: { readonly handle: TimerHandle; readonly dueMs: number } | undefined;
  /** The journal sequences of the last event to replicate, and of the last that is replicated. */
  #writtenTo = 0;
  #confirmedTo = -1;
  /** When the shipper must next compare the log with the journal. */
  #checkAtMs = Number.NEGATIVE_INFINITY;
  /** Whether the journal is known to hold everything in the log. */
  #isRestored = false;
  #failures = 0;
  #error: SkeinError | undefined;
  #usedRatio = 0;
  #isClosed = false;

  constructor(parts: NodeLogParts) {
    const { journal, key, log, timers } = parts;
    this.#parts = parts;
    this.#cache = new LogCache(parts.cacheFile);
    this.#shipper = new LogShipper({
      journal,
      key,
      log,
      cache: this.#cache,
      exclusively: (restore) => this.#exclusively(restore),
      pause: () => new Promise((resolve) => void timers.immediate(resolve)),
    });
    this.journal = { ...journal, append: this.#append };
  }

  /** Restores the journal if necessary. Without NATS it gives up soon, and continues in the background. */
  async start(): Promise<void> {
    this.#work();
    await this.#until(() => this.#isRestored || this.#failures > 0, START_MS);
    if (this.#restoring) await this.#until(() => this.#isRestored || this.#failures > 0);
  }

  /** Why the node's records are, or soon will be, on its own disk only. */
  get problem(): string | undefined {
    const what = 'new audit records, approvals and account entries are not replicated';
    if (this.#isFull) return `${what}: ${FULL}`;
    if (this.#failures >= WARN_FAILURES) return `${what}: ${this.#error?.message}`;
    if (this.#usedRatio < WARN_RATIO) return undefined;
    const percent = Math.floor(this.#usedRatio * 100);
    return `the cluster's NODES stream is ${percent}% full; ${ADVICE}`;
  }

  readonly confirm: Replication['confirm'] = async ({ timeoutMs, unlessFull = false }) => {
    const failed = (await Promise.all(this.#appending)).find(({ ok }) => !ok);
    if (failed?.ok === false && failed.error.code === 'JOURNAL_UNAVAILABLE') return failed;
    const target = this.#writtenTo;
    const isConfirmed = (): boolean => this.#confirmedTo >= target;
    if (!isConfirmed() && this.#failures === 0) this.#work();
    await this.#until(() => isConfirmed() || this.#isFull, timeoutMs);
    if (isConfirmed() || (unlessFull && this.#isFull)) return success(undefined);
    const cause = this.#isFull ? FULL : (this.#error?.message ?? 'JetStream has not answered');
    const reason = `the record is stored on this node, but is not replicated yet: ${cause}`;
    return failure('CLUSTER_UNAVAILABLE', { reason });
  };

  /** Lists the nodes that have a log, including those that are gone. Fails with CLUSTER_UNAVAILABLE. */
  nodes(): Promise<Result<readonly string[]>> {
    return this.#read(listNodes);
  }

  /** Returns the current records of another node. Fails with CLUSTER_UNAVAILABLE or JOURNAL_UNAVAILABLE. */
  recordsOf(node: string): Promise<Result<NodeRecords>> {
    return this.#read((store) => this.#cache.refresh(store, node));
  }

  /** Implements `auditTail`, and throws as that does. */
  newestAuditOf(node: string): ReturnType<typeof auditTail> {
    const store =
      this.#connection?.nodes ?? valueIn<LogStore>(unavailable('JetStream has not answered'));
    return auditTail(store, node);
  }

  /** Like `auditTail`, but yields nothing if `recordsOf` has little to fetch. */
  async *auditTailOf(node: string): ReturnType<typeof auditTail> {
    const store = this.#connection?.nodes;
    if (store && valueIn(await this.#cache.isFarBehind(store, node))) yield* auditTail(store, node);
  }

  /** What retention works on. It is undefined while the journal may still lack events of the log. */
  get storage(): { readonly store: LogStore; readonly cache: LogCache } | undefined {
    const store = this.#connection?.nodes;
    return store && this.#isRestored ? { store, cache: this.#cache } : undefined;
  }

  /** Ships what it can in a moment. The rest follows at the next start. */
  async close(): Promise<void> {
    if (this.#failures === 0) await this.confirm({ timeoutMs: STOP_MS });
    this.#isClosed = true;
    this.#timer?.handle.cancel();
    this.#notify();
    this.#cache.close();
    await this.#disconnect();
  }

  get #isFull(): boolean {
    return this.#error !== undefined && isFull(this.#error);
  }

  readonly #append: Journal['append'] = (stream, events, options) => {
    const { journal } = this.#parts;
    const kind = kindOf(stream);
    if (kind === undefined) return this.#afterOther(journal.append(stream, events, options));
    // Approvals go on while the store is full, because the history of a run replicates them too.
    const lacksRoom = this.#isFull && stream !== APPROVAL_STREAM;
    if (kind === 'state' && (!this.#isRestored || lacksRoom)) {
      const reason = lacksRoom ? FULL : "the node's replicated log has not been read yet";
      return Promise.resolve(unavailable(`${stream} cannot be changed, because ${reason}`));
    }
    const write = () => journal.append(stream, events, options);
    return this.#track(this.#restoring ? this.#restoring.then(write) : write(), events.length);
  };

  #track(pending: ReturnType<Journal['append']>, count: number): ReturnType<Journal['append']> {
    const tracked = pending.then((appended) => {
      this.#appending.delete(tracked);
      if (!appended.ok) return appended;
      this.#writtenTo = Math.max(this.#writtenTo, appended.value.firstSequence + count - 1);
      if (this.#failures === 0) this.#schedule(LINGER_MS);
      return appended;
    });
    this.#appending.add(tracked);
    return tracked;
  }

  /** Writes a checkpoint when the journal has grown far beyond the last replicated event. */
  #afterOther(pending: ReturnType<Journal['append']>): ReturnType<Journal['append']> {
    void pending.then((appended) => {
      if (!appended.ok || this.#appending.size > 0 || !this.#isRestored) return;
      if (appended.value.firstSequence - this.#writtenTo < CHECKPOINT_EVENTS) return;
      const events = [{ type: 'node-log.checkpoint', body: null }];
      const { journal } = this.#parts;
      void this.#track(journal.append(CHECKPOINT_STREAM, events), 1);
      void journal.trim?.(CHECKPOINT_STREAM, Number.MAX_SAFE_INTEGER);
    });
    return pending;
  }

  async #exclusively(restore: () => Promise<void>): Promise<void> {
    this.#isRestored = false;
    const restored = Promise.all(this.#appending).then(restore);
    // Registered first, so the appends that waited run before any new one.
    this.#restoring = restored.catch(() => undefined);
    try {
      await restored;
    } finally {
      await this.#restoring;
      this.#restoring = undefined;
      this.restores++;
    }
  }

  #schedule(delayMs: number): void {
    const dueMs = this.#parts.clock.monotonicMs() + delayMs;
    if (this.#isClosed || this.#working || (this.#timer && this.#timer.dueMs <= dueMs)) return;
    this.#timer?.handle.cancel();
    this.#timer = { handle: this.#parts.timers.after(delayMs, () => this.#work()), dueMs };
  }

  #work(): void {
    if (this.#working || this.#isClosed) return;
    this.#timer?.handle.cancel();
    this.#timer = undefined;
    this.#working = caught(() => this.#replicate()).then((result) => {
      this.#working = undefined;
      this.#noteResult(result.ok ? undefined : result.error);
      this.#notify();
      const isBehind = this.#confirmedTo < this.#writtenTo;
      if (!result.ok)
        this.#schedule(result.error.code === 'JOURNAL_CONFLICT' ? LINGER_MS : RETRY_MS);
      else if (isBehind && this.#waiters.size > 0) this.#work();
      else if (isBehind) this.#schedule(LINGER_MS);
      else this.#schedule(Math.max(0, this.#checkAtMs - this.#parts.clock.monotonicMs()));
    });
  }

  async #replicate(): Promise<void> {
    const { clock } = this.#parts;
    const store = await this.#connect();
    if (clock.monotonicMs() >= this.#checkAtMs) {
      await this.#shipper.resume(store);
      this.#confirmedTo = Math.min(this.#confirmedTo, this.#shipper.shippedTo);
      this.#isRestored = true;
      this.#notify();
      await this.#shipper.register(store);
      const { bytes, maxBytes } = valueIn(await store.usage());
      this.#usedRatio = maxBytes > 0 ? bytes / maxBytes : 0;
      this.#checkAtMs = clock.monotonicMs() + CHECK_MS;
    }
    await this.#shipper.ship(store, () => {
      // Until the end of the journal was reached once, earlier events may still be unreplicated.
      if (this.#confirmedTo >= 0) this.#confirmedTo = this.#shipper.shippedTo;
      this.#notify();
    });
    this.#confirmedTo = this.#shipper.shippedTo;
  }

  #noteResult(error: SkeinError | undefined): void {
    const { log } = this.#parts;
    if (!error && this.#failures >= WARN_FAILURES) log.info("the node's log is replicated again");
    this.#error = error;
    this.#failures = error ? this.#failures + 1 : 0;
    if (error) this.#checkAtMs = Number.NEGATIVE_INFINITY;
    if (this.#failures === WARN_FAILURES && !this.#isClosed)
      log.warn("the node's log is not replicated; its records stay in the journal", { error });
  }

  async #connect(): Promise<LogStore> {
    const isStuck = this.#failures > 0 && this.#failures % REOPEN_FAILURES === 0 && !this.#isFull;
    if (isStuck && this.#connection?.isConnected()) await this.#disconnect();
    const connection = this.#connection ?? valueIn(await this.#parts.open());
    this.#connection = connection;
    if (!this.#isClosed) return connection.nodes;
    await this.#disconnect();
    return valueIn(unavailable('the node has stopped'));
  }

  async #disconnect(): Promise<void> {
    const connection = this.#connection;
    this.#connection = undefined;
    await connection?.close();
  }

  async #read<T>(read: (store: LogStore) => Promise<Result<T>>): Promise<Result<T>> {
    const found = this.#connection && (await read(this.#connection.nodes));
    if (found && (found.ok || found.error.code !== 'STATE_UNAVAILABLE')) return found;
    const cause = (found?.error ?? this.#error)?.message ?? 'JetStream has not answered';
    const reason = `the records of other nodes cannot be read: ${cause}`;
    return failure('CLUSTER_UNAVAILABLE', { reason });
  }

  /** Waits until a condition holds, the time is up or the log is closed. */
  async #until(isDone: () => boolean, timeoutMs?: number): Promise<void> {
    if (isDone() || this.#isClosed) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = (): void => {
      if (isDone() || this.#isClosed) {
        this.#waiters.delete(check);
        resolve();
      }
    };
    this.#waiters.add(check);
    await (timeoutMs === undefined ? promise : within(this.#parts.timers, timeoutMs, promise));
    this.#waiters.delete(check);
  }

  #notify(): void {
    for (const check of [...this.#waiters]) check();
  }
}
