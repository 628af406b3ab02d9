/**
 * Deletes expired audit records and approvals from a node's journal, from its replicated log, and
 * from the logs of nodes that are gone. Audit records are first archived, if there is an archive, and
 * are then accounted for by a record of their own.
 */
import {
  APPROVAL_STREAM,
  AUDIT_STREAM,
  AUDIT_TRIMMED,
  type AuditTrim,
  type Journal,
  type RecordedEvent,
  valueIn,
} from '../../contracts/index.ts';
import type { NodeKey } from '../../transport/index.ts';
import { unavailable } from '../sqlite/errors.ts';
import type { AuditArchive } from './audit-archive.ts';
import { trimLogs } from './log-trimmer.ts';
import { hasRecords, listNodes, unregisterNode } from './node-directory.ts';
import type { NodeLog } from './node-log.ts';
import { closedAtMs } from './node-streams.ts';

/** What audit retention depends on. */
export interface AuditRetentionParts {
  readonly journal: Journal;
  readonly key: NodeKey;
  /** Undefined outside a cluster. */
  readonly nodeLog: NodeLog | undefined;
  readonly archive: AuditArchive | undefined;
  /** Returns the sequence of the last record that was exported, if records are exported. Later ones stay. */
  readonly exportedTo?: (() => Promise<number>) | undefined;
  /** Returns whether this node trims the log of another. */
  readonly trimsFor: (node: string) => boolean;
  /** Yields to the event loop. */
  readonly pause: () => Promise<void>;
}

const PAGE_EVENTS = 200;
/** Bounds the memory, and the size of an archive file before compression. */
const BYTES_AT_ONCE = 8 * 1024 * 1024;
const EVENT_BYTES = 200;
const CONFIRM_MS = 5_000;

/** Applies the retention period of audit records. */
export class AuditRetention {
  readonly #parts: AuditRetentionParts;
  #isProbed = false;

  constructor(parts: AuditRetentionParts) {
    this.#parts = parts;
  }

  /**
   * Deletes what is older than a time.
   * @throws SkeinException with an error of the journal, the cluster or the archive
   */
  async trim(beforeMs: number): Promise<void> {
    const { journal, key, nodeLog, archive, trimsFor, pause } = this.#parts;
    if (!this.#isProbed) await archive?.probe(key.id);
    this.#isProbed = true;
    const storage = nodeLog?.storage;
    if (nodeLog && !storage) return;
    await this.#trimJournal(beforeMs);
    if (!storage) return;
    const { store, cache } = storage;
    const [first] = valueIn(await journal.read(AUDIT_STREAM, { limit: 1 }));
    await trimLogs({ store, key, node: key.id, beforeMs, keptFrom: first?.streamSequence ?? 0 });
    for (const node of valueIn(await listNodes(store))) {
      if (node === key.id || !trimsFor(node)) continue;
      const onExpired = (events: readonly RecordedEvent[]) => this.#account(events, node);
      await trimLogs({ store, key, node, beforeMs, onExpired });
      if (!(await hasRecords(store, node))) valueIn(await unregisterNode(store, node));
    }
    while (cache.expire(beforeMs, key.id)) await pause();
  }

  async #trimJournal(beforeMs: number): Promise<void> {
    const { journal, exportedTo } = this.#parts;
    const trim = journal.trim ?? (async () => unavailable('this journal cannot be trimmed'));
    for (const stream of [AUDIT_STREAM, APPROVAL_STREAM] as const) {
      const upTo = (stream === AUDIT_STREAM ? await exportedTo?.() : undefined) ?? Infinity;
      const isExpired = (event: RecordedEvent): boolean =>
        closedAtMs(event) < beforeMs && event.streamSequence <= upTo;
      for await (const events of this.#leading(stream, isExpired)) {
        // An idle node would otherwise replace this record forever.
        if (events.length === 1 && events[0]?.type === AUDIT_TRIMMED) break;
        if (stream === AUDIT_STREAM) await this.#account(events);
        valueIn(await trim(stream, events.at(-1)?.streamSequence ?? 0));
      }
    }
  }

  /** Yields, in groups of a bounded size, a stream's events before the first that does not match. */
  async *#leading(
    stream: string,
    matches: (event: RecordedEvent) => boolean,
  ): AsyncGenerator<readonly RecordedEvent[]> {
    const { journal, pause } = this.#parts;
    const group: RecordedEvent[] = [];
    for (let [after, bytes, isMore] = [0, 0, true]; isMore; await pause()) {
      const range = { afterStreamSequence: after, limit: PAGE_EVENTS };
      const page = valueIn(await journal.read(stream, range));
      const end = page.findIndex((event) => !matches(event));
      isMore = end < 0 && page.length > 0;
      for (const event of end < 0 ? page : page.slice(0, end)) {
        group.push(event);
        after = event.streamSequence;
        bytes += EVENT_BYTES + JSON.stringify(event.body).length;
        if (bytes < BYTES_AT_ONCE) continue;
        yield group.splice(0);
        bytes = 0;
      }
    }
    if (group.length > 0) yield group;
  }

  /** Archives records of this node or another, and records that they are being deleted. */
  async #account(events: readonly RecordedEvent[], node?: string): Promise<void> {
    const { journal, key, nodeLog, archive } = this.#parts;
    const [first, last] = [events[0], events.at(-1)];
    if (!first || !last) return;
    const body: AuditTrim = {
      ...(node !== undefined && { node }),
      from: first.streamSequence,
      upTo: last.streamSequence,
      untilMs: last.atMs,
      hash: last.hash,
      ...(await archive?.write(node ?? key.id, events)),
    };
    valueIn(await journal.append(AUDIT_STREAM, [{ type: AUDIT_TRIMMED, body }]));
    if (nodeLog) valueIn(await nodeLog.confirm({ timeoutMs: CONFIRM_MS, unlessFull: true }));
  }
}
