/** Follows the erasure log, and erases what this node has on its own disk. */
import { type KeyValue, RequestCoalescer, type Timers, valueIn } from '../../contracts/index.ts';
import type { ErasedRun } from '../../runs/index.ts';
import { eraseLogLines } from '../../telemetry/index.ts';
import { type ErasureLog, LOG_START, type LogEntry, type LogPosition } from './erasure-log.ts';

export interface LocalCopiesParts {
  readonly node: string;
  readonly log: ErasureLog;
  readonly timers: Timers;
  /** The node's own store, so that a disk which is restored from an image is erased again. */
  readonly own: KeyValue;
  readonly logFolders: readonly string[];
  readonly dropRun: (run: ErasedRun) => Promise<unknown>;
  /** Clears the caches and the free space of the databases. The tenants in `kept` have only lost runs. */
  readonly scrub: (deleted: readonly string[], kept: readonly string[]) => Promise<void>;
}

const CURSOR = ['erasures', 'scrubbed'] as const;
/** The fields of a log line that can hold the address of an actor. */
const ADDRESS_FIELDS = ['actor', 'to', 'task', 'ring'];

/** Its methods reject if a store fails, and can then be called again. */
export class LocalCopies {
  readonly #parts: LocalCopiesParts;
  readonly #calls: RequestCoalescer;
  #position: LogPosition | undefined;
  /** The entries whose runs have been dropped, and whose traces are still in the files. */
  readonly #unscrubbed: LogEntry[] = [];

  constructor(parts: LocalCopiesParts) {
    this.#parts = parts;
    this.#calls = new RequestCoalescer(parts.timers);
  }

  /** Deletes the copies of all runs that the log has by now. */
  dropRuns(): Promise<void> {
    const { own, log, dropRun } = this.#parts;
    return this.#calls.ask('drop', async () => {
      this.#position ??=
        (valueIn(await own.get(...CURSOR))?.value as LogPosition | undefined) ?? LOG_START;
      for (const entry of await log.after(this.#position)) {
        await Promise.all(runsIn(entry).map(dropRun));
        this.#unscrubbed.push(entry);
        this.#position = entry;
      }
    });
  }

  /** Does all that the log asks for. The erasures that are waiting share one pass over the files. */
  catchUp(): Promise<void> {
    const { node, own, log, logFolders, scrub } = this.#parts;
    return this.#calls.ask('scrub', async () => {
      await this.dropRuns();
      const entries = this.#unscrubbed.slice(
        0,
        this.#unscrubbed.findLastIndex(({ kind }) => kind === 'purged') + 1,
      );
      const last = entries.at(-1);
      if (!last) return;
      const deletedAtMs = new Map<string, number>();
      const kept = new Set<string>();
      for (const entry of entries) {
        if (entry.kind !== 'purged') continue;
        if (entry.isDeleted) deletedAtMs.set(entry.tenant, entry.atMs);
        else kept.add(entry.tenant);
      }
      await scrub([...deletedAtMs.keys()], [...kept]);
      const isErased = isErasedLine(entries.flatMap(runsIn), deletedAtMs);
      for (const folder of logFolders) await eraseLogLines(folder, isErased);
      await log.confirm(node, last);
      valueIn(await own.put(...CURSOR, { sequence: last.sequence, atMs: last.atMs }));
      this.#unscrubbed.splice(0, entries.length);
    });
  }
}

const runsIn = (entry: LogEntry): readonly ErasedRun[] => (entry.kind === 'runs' ? entry.runs : []);

function isErasedLine(runs: readonly ErasedRun[], deletedAtMs: ReadonlyMap<unknown, number>) {
  const ids = new Set<unknown>(runs.flatMap(({ runId, correlationId }) => [runId, correlationId]));
  return (line: Readonly<Record<string, unknown>>): boolean => {
    if (ids.has(line.correlationId ?? line.run)) return true;
    const tenant =
      line.tenant ??
      /skein:\/\/[\w-]+\/([\w.-]+)%2F/.exec(ADDRESS_FIELDS.map((field) => line[field]).join())?.[1];
    return Date.parse(String(line.time)) <= (deletedAtMs.get(tenant) ?? -1);
  };
}
