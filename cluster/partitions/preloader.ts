/**
 * Copies into a node's catalog the summaries of partitions that it may own next, so that the time of
 * a takeover does not depend on the number of keys. It only reads, and a failure costs only time:
 * `Partition.load` fetches whatever the catalog lacks.
 */
import { type ClusterLogs, type Ports, sleep, valueIn } from '../../contracts/index.ts';
import { LogObjects } from '../../store/index.ts';
import type { Catalog } from './catalog.ts';
import { readRecord } from './partition-log.ts';
import { type IndexRow, Segments } from './segments.ts';
import type { Manifest } from './snapshot.ts';

export interface PreloaderParts {
  readonly logs: ClusterLogs;
  readonly catalog: Catalog;
  readonly ports: Ports;
  /** Returns the partitions to preload, most urgent first. The node holds none of them. */
  readonly wanted: () => readonly number[];
  /** Called after each partition. */
  readonly onPreloaded: () => void;
}

interface Preloaded {
  readonly atMs: number;
  /** The first sequence of the log when its snapshot was last loaded whole. A trim changes it. */
  readonly start: number | undefined;
}

interface Pass {
  readonly partition: number;
  isCancelled: boolean;
}

const REFRESH_MS = 20_000;
/** Small batches with pauses leave the event loop to requests. */
const SEGMENTS_AT_ONCE = 8;
const PAUSE_MS = 10;

/** Preloads one partition at a time. */
export class Preloader {
  readonly #parts: PreloaderParts;
  readonly #segments: Segments;
  readonly #preloaded = new Map<number, Preloaded>();
  #pass: Pass | undefined;

  constructor(parts: PreloaderParts) {
    this.#parts = parts;
    this.#segments = new Segments(new LogObjects(parts.logs.data), parts.ports.random);
  }

  /** Returns whether a partition has been preloaded, or that was tried. */
  has(partition: number): boolean {
    return this.#preloaded.has(partition);
  }

  /** Starts on the next partition that is due, unless one is in progress. */
  advance(): void {
    const { wanted, ports, onPreloaded } = this.#parts;
    const partitions = wanted();
    for (const each of this.#preloaded.keys()) if (!partitions.includes(each)) this.forget(each);
    if (this.#pass && !partitions.includes(this.#pass.partition)) this.#pass.isCancelled = true;
    if (this.#pass) return;
    const staleMs = ports.clock.monotonicMs() - REFRESH_MS;
    const partition =
      partitions.find((each) => !this.has(each)) ??
      partitions.find((each) => (this.#preloaded.get(each)?.atMs ?? 0) < staleMs);
    if (partition === undefined) return;
    const pass: Pass = { partition, isCancelled: false };
    this.#pass = pass;
    void this.#preload(pass).then((start) => {
      this.#pass = undefined;
      if (!pass.isCancelled)
        this.#preloaded.set(partition, { atMs: ports.clock.monotonicMs(), start });
      onPreloaded();
    });
  }

  /** Must be called before a partition is loaded: an older segment would overwrite its newer summaries. */
  forget(partition: number): void {
    this.#preloaded.delete(partition);
    if (this.#pass?.partition === partition) this.#pass.isCancelled = true;
  }

  /**
   * Removes from the catalog what a partition's snapshot no longer has, unless the node `isOwner` by then.
   * @throws SkeinException with STATE_UNAVAILABLE
   */
  async prune(partition: number, isOwner: () => boolean): Promise<void> {
    const { logs, catalog } = this.#parts;
    if (this.#pass?.partition === partition) this.#pass.isCancelled = true;
    if (isOwner() || !catalog.hasKeys(partition)) return;
    const next = async (after: number) =>
      valueIn(await readRecord<{ snapshot: Manifest }>(logs.partitions, partition, after));
    let record = await next(0);
    while (record && !record.body?.snapshot) record = await next(record.sequence);
    if (!isOwner()) catalog.retain(partition, record?.body?.snapshot?.segments ?? []);
  }

  /** Returns the first sequence of the log if the catalog now has its snapshot. */
  async #preload(pass: Pass): Promise<number | undefined> {
    const { logs } = this.#parts;
    const { partition } = pass;
    const next = async (after: number) => {
      const found = await readRecord<{ snapshot: Manifest }>(logs.partitions, partition, after);
      return found.ok && !pass.isCancelled ? found.value : undefined;
    };
    let record = await next(0);
    const start = record?.sequence;
    // A log that was never trimmed has no snapshot.
    if (record?.body?.after === 0 || start === this.#preloaded.get(partition)?.start) return start;
    while (record && !record.body?.snapshot) record = await next(record.sequence);
    const segments = record?.body?.snapshot?.segments;
    return segments && (await this.#loadSegments(pass, segments)) ? start : undefined;
  }

  /** Returns false if the pass was cancelled, or a segment could not be read. */
  async #loadSegments(pass: Pass, segments: readonly string[]): Promise<boolean> {
    const { catalog, ports } = this.#parts;
    if (pass.isCancelled) return false;
    const intact = catalog.retain(pass.partition, segments);
    const lacking = segments.filter((segment) => !intact.has(segment));
    let isWhole = true;
    for (let at = 0; at < lacking.length; at += SEGMENTS_AT_ONCE) {
      if (at > 0) await sleep(ports.timers, PAUSE_MS);
      const indexes = new Map<string, readonly IndexRow[]>();
      const reads = lacking.slice(at, at + SEGMENTS_AT_ONCE).map(async (segment) => {
        const rows = await this.#segments.readIndex(segment);
        if (rows.ok && rows.value) indexes.set(segment, rows.value);
        else isWhole = false;
        return rows.ok;
      });
      if ((await Promise.all(reads)).includes(false) || pass.isCancelled) return false;
      catalog.addSegments(pass.partition, indexes);
    }
    return isWhole;
  }
}
