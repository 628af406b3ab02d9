/**
 * Notices when the streams of a cluster are missing or have been rolled back. It compares them with
 * what this node has seen before: at startup, after each reconnection, and periodically. A loss is
 * written to the cluster's storage record, where it stays until an operator restores a backup or
 * accepts it. A stream that is merely absent is awaited instead.
 */
import { isDeepStrictEqual } from 'node:util';
import type { JetStreamManager } from '@nats-io/jetstream';
import {
  type Clock,
  type Log,
  type Result,
  reasonOf,
  type Timers,
  within,
} from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import { managerOf, streamNamesOf } from '../jetstream/replication-report.ts';
import { inspectStream } from './inspect-stream.ts';
import { readStorageRecord, type StorageRecord } from './read-storage-record.ts';
import { changeStorageRecord } from './storage-record.ts';
import { type Mark, type Marks, type MarksFile, NO_MARKS } from './stream-marks.ts';
import {
  type Findings,
  healthyRecord,
  isDataLost,
  isFinal,
  type Verdict,
  verdictOn,
} from './verdict.ts';

/** What a loss monitor depends on. */
export interface LossMonitorParts {
  /** Opens the monitor's own connection. */
  readonly dial: () => Promise<Result<Nats>>;
  readonly cluster: string;
  readonly replicas: number | undefined;
  /** Undefined for a node without a data directory. */
  readonly file: MarksFile | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

const CHECK_MS = 5_000;
const RETRY_MS = 500;
/** A new stream leader can be behind for a moment, so a NATS cluster must show a loss for this long. */
const CONFIRM_MS = 10_000;
const CLOSE_MS = 1_000;

/** Tells a node whether it may use the streams of its cluster. */
export class LossMonitor {
  /** What is missing. Undefined while nothing is known to be. */
  loss: string | undefined;
  readonly #parts: LossMonitorParts;
  readonly #streams: readonly string[];
  readonly #listeners = new Set<() => void>();
  /** The streams that have been compared since the connection was established. */
  #checked = new Set<string>();
  /** The sequences of this node's own writes, which are more recent than its marks. */
  readonly #written = new Map<string, number>();
  #marks: Marks = NO_MARKS;
  #record: StorageRecord | undefined;
  #suspectedAtMs: number | undefined;
  #nats: Nats | undefined;
  #wake = Promise.withResolvers<void>();
  readonly #running: Promise<void>;
  /** The latest read or write of the file of marks. */
  #onDisk: Promise<void>;
  #isClosed = false;
  #closing: Promise<void> | undefined;

  constructor(parts: LossMonitorParts) {
    this.#parts = parts;
    this.#streams = streamNamesOf(parts.cluster);
    this.#onDisk = this.#load();
    this.#running = this.#run();
  }

  /** The loss that the cluster has recorded. Unlike `loss`, it is never the passing lag of a new leader. */
  get recordedLoss(): string | undefined {
    return this.#record?.loss;
  }

  /** The last backup of the cluster's streams. */
  get lastBackup(): StorageRecord['lastBackup'] {
    return this.#record?.lastBackup;
  }

  /** Whether the stream is known to have everything that this node has seen of it. */
  isIntact(stream: string): boolean {
    return this.loss === undefined && this.#checked.has(stream);
  }

  /** Records a write that the server has acknowledged. */
  wrote(stream: string, sequence: number): void {
    this.#written.set(stream, Math.max(sequence, this.#written.get(stream) ?? 0));
  }

  /** Calls `listener` whenever a comparison has a result, until the returned function is called. */
  onChecked(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Resolves after the next comparison that finds no loss. It never resolves after `close`. */
  usable(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    return promise.finally(this.onChecked(() => this.loss === undefined && resolve()));
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    this.#wake.resolve();
    // A frozen server must not delay the node's shutdown.
    await within(this.#parts.timers, CLOSE_MS, this.#running);
    // The data directory must not change once the node has stopped, so its last write is awaited here.
    await this.#onDisk;
    await this.#save(true);
    await this.#nats?.close();
  }

  async #run(): Promise<void> {
    const { timers } = this.#parts;
    await this.#onDisk;
    let saved = this.#marks;
    while (!this.#isClosed) {
      this.#wake = Promise.withResolvers();
      const nats = await this.#connected();
      if (nats) await this.#check(await managerOf(nats));
      if (this.#marks !== saved && !this.#isClosed) this.#onDisk = this.#save(false);
      await this.#onDisk;
      saved = this.#marks;
      const isSettled = this.#streams.every((stream) => this.isIntact(stream));
      await within(timers, isSettled ? CHECK_MS : RETRY_MS, this.#wake.promise);
    }
    await this.#nats?.close();
  }

  async #load(): Promise<void> {
    const { file, log } = this.#parts;
    try {
      this.#marks = (await file?.read()) ?? NO_MARKS;
    } catch (thrown) {
      log.warn('stream marks are unreadable and were reset', { reason: reasonOf(thrown) });
    }
  }

  async #connected(): Promise<Nats | undefined> {
    if (!this.#nats) {
      const dialled = await this.#parts.dial();
      if (!dialled.ok) return undefined;
      this.#nats = dialled.value;
      this.#nats.onLost(() => {
        this.#checked = new Set();
      });
      this.#nats.onReturn(() => this.#wake.resolve());
    }
    return this.#nats.isConnected() && !this.#isClosed ? this.#nats : undefined;
  }

  async #check(jsm: JetStreamManager): Promise<void> {
    const { cluster, replicas, log } = this.#parts;
    const place = { jsm, cluster, replicas };
    // Results from before a disconnection go to a set that is no longer used.
    const checked = this.#checked;
    // The record is read before the streams, so that it cannot be ahead of them.
    const read = await readStorageRecord(place).catch(() => undefined);
    const record = read?.record ?? this.#record;
    if (!record) return;
    this.#record = record;
    if (record.generation > this.#marks.generation) {
      this.#marks = { generation: record.generation, streams: {} };
      this.#written.clear();
    }
    if (record.loss !== undefined) {
      checked.clear();
      this.#report(record.loss);
    }
    if (isFinal(record)) {
      this.#suspectedAtMs = undefined;
      return;
    }
    const findings = await this.#compare(jsm, record, checked);
    const verdict = verdictOn(findings, record);
    this.#report(record.loss ?? verdict.loss);
    if (!read) return;
    const changed = this.#recordAfter(record, verdict, findings);
    if (isDeepStrictEqual(changed, record)) return;
    // If the operator or another node has changed the record meanwhile, the findings are outdated.
    await changeStorageRecord(place, (now) =>
      isDeepStrictEqual(now, record) ? changed : undefined,
    ).catch((thrown: unknown) =>
      log.debug('the storage record was not updated', { reason: reasonOf(thrown) }),
    );
  }

  /** Inspects every stream, and advances the marks if none is missing anything. */
  async #compare(
    jsm: JetStreamManager,
    { used, awaited }: StorageRecord,
    checked: Set<string>,
  ): Promise<Findings> {
    const { generation, streams: before } = this.#marks;
    const findings = await Promise.all(
      this.#streams.map(async (stream) => {
        const mark = before[stream];
        const sequence = Math.max(
          mark?.sequence ?? 0,
          this.#written.get(stream) ?? 0,
          used.includes(stream) ? 1 : 0,
          awaited?.[stream] ?? 0,
        );
        const witness = checked.has(stream) ? undefined : mark;
        const finding = await inspectStream(jsm, stream, { sequence, witness });
        // A stream that is electing a leader must not hold up the others.
        if (finding.kind === 'intact' && !checked.has(stream)) {
          checked.add(stream);
          this.#report(this.loss);
        }
        return [stream, finding] as const;
      }),
    );
    let isWhole = true;
    const streams: Record<string, Mark> = { ...before };
    for (const [stream, finding] of findings) {
      if (finding.kind === 'lost' || finding.kind === 'absent') {
        isWhole = false;
        checked.delete(stream);
      } else if (finding.kind === 'intact' && finding.mark) streams[stream] = finding.mark;
    }
    // The marks must not describe a server that is later replaced by the right one.
    if (isWhole) this.#marks = { generation, streams };
    return new Map(findings);
  }

  /** Returns what the other nodes need to know: a confirmed loss, or streams that are newly in use. */
  #recordAfter(record: StorageRecord, verdict: Verdict, findings: Findings): StorageRecord {
    const isStillAwaited = record.awaited !== undefined && verdict.awaited === record.awaited;
    if (verdict.loss === undefined || isStillAwaited) {
      this.#suspectedAtMs = undefined;
      return verdict.loss === undefined ? healthyRecord(record, findings) : record;
    }
    const nowMs = this.#parts.clock.monotonicMs();
    this.#suspectedAtMs ??= nowMs;
    const confirmMs = this.#nats?.connection.info?.cluster ? CONFIRM_MS : 0;
    if (nowMs - this.#suspectedAtMs < confirmMs) return record;
    const { awaited: _awaited, ...rest } = record;
    return { ...rest, ...verdict, generation: this.#marks.generation };
  }

  #report(loss: string | undefined): void {
    const { log } = this.#parts;
    if (isDataLost(loss) && !isDataLost(this.loss))
      log.error('NATS has lost shared state, so the node refuses to use it', { missing: loss });
    else if (loss !== undefined && this.loss === undefined)
      log.error('the node waits for streams; check max_file_store of NATS', { reason: loss });
    if (loss === undefined && this.loss !== undefined) log.warn('the shared state is usable again');
    this.loss = loss;
    for (const listener of [...this.#listeners]) listener();
  }

  async #save(isStopped: boolean): Promise<void> {
    const { file, log } = this.#parts;
    const streams = { ...this.#marks.streams };
    if (isStopped)
      for (const [stream, sequence] of this.#written)
        if (sequence > (streams[stream]?.sequence ?? 0)) streams[stream] = { sequence };
    await file
      ?.write({ ...this.#marks, streams }, isStopped)
      .catch((thrown: unknown) =>
        log.debug('stream marks were not saved', { reason: reasonOf(thrown) }),
      );
  }
}
