/**
 * Exports stored telemetry to a collector: traces and audit records from the journal, and log lines from their files.
 * A cursor in the key-value store records the progress, so nothing is lost while the collector is
 * unavailable or the node restarts. Delivery is at least once: a batch is resent if the node
 * crashes before it saves the cursor. Only the spans of turns and requests wait in memory.
 */

import { join } from 'node:path';
import {
  type Json,
  type KeyValue,
  type NodeId,
  reasonOf,
  type Timers,
  within,
} from '../../contracts/index.ts';
import { VERSION } from '../../host/index.ts';
import {
  type ExportConfig,
  LOG_FOLDER,
  type LogCursor,
  type LogLine,
  linesAfter,
  type Sender,
  startLogSender,
  startSpanSender,
} from '../../telemetry/index.ts';
import { type AuditCursor, auditRecordsAfter } from './audit-export.ts';
import { AUDIT_CURSOR, CURSOR_SPACE } from './export-cursors.ts';
import type { Source } from './export-source.ts';
import type { SpanQueue } from './span-queue.ts';
import { runTracesOf, type TraceSourceParts, turnTracesOf } from './trace-sources.ts';

interface ExportParts extends TraceSourceParts {
  /** Whether the audit log is sent with the logs. */
  readonly exportsAudit?: boolean | undefined;
  readonly dataDir: string | 'memory';
  readonly turns?: SpanQueue | undefined;
  readonly keyValue: KeyValue;
  readonly timers: Timers;
}

const POLL_INTERVAL_MS = 1_000;
const BACKOFF_MS = { min: 1_000, max: 30_000 };
/** The longest `Retry-After` that is honoured, so that a wrong one cannot stop the export. */
const RETRY_AFTER_MS_MAX = 600_000;
/** How long shutdown waits for the last requests. */
const CLOSE_MS = 2_000;
/** Items per request, which is about 200 KiB. */
const BATCH_SIZE = 512;
/** A batch on which the collector fails this often is dropped, so that later ones are not blocked. */
const ATTEMPTS_MAX = 3;

/**
 * Starts exporting the configured signals.
 * @returns a function that stops the export. It first sends what it can in a short time, because the node may never
 * start again. The remaining items follow after the next start.
 */
export async function startExport(
  config: ExportConfig | undefined,
  node: NodeId,
  parts: ExportParts,
): Promise<() => Promise<void>> {
  if (!config) return async () => undefined;
  const { dataDir } = parts;
  const running = [
    ...(config.traces
      ? [new ExportLoop(parts, runTracesOf(parts, config), await startSpanSender(node, VERSION))]
      : []),
    ...(parts.turns
      ? [
          new ExportLoop(
            parts,
            turnTracesOf(parts, parts.turns),
            await startSpanSender(node, VERSION),
          ),
        ]
      : []),
    ...(config.logs && dataDir !== 'memory'
      ? [new ExportLoop(parts, logsOf(dataDir, parts), await startLogSender(node, VERSION))]
      : []),
    ...(config.logs && parts.exportsAudit
      ? [new ExportLoop(parts, auditOf(node, parts), await startLogSender(node, VERSION))]
      : []),
  ];
  return async () => void (await Promise.all(running.map((each) => each.close())));
}

class ExportLoop<P, T> {
  readonly #parts: ExportParts;
  readonly #source: Source<P, T>;
  readonly #sender: Sender<T>;
  #cursor: P | undefined;
  #isClosed = false;
  /** The last request to the collector failed and will be retried. */
  #isUnavailable = false;
  /** The items that were read but not delivered, and the cursor that follows them. */
  #unsent: { readonly items: T[]; readonly place: P } | undefined;
  /** How often the collector has failed on the first unsent batch. */
  #failures = 0;
  /** The delay that the collector asked for in its last response. */
  #retryAfterMs = 0;
  #partialReason: string | undefined;
  #working: Promise<void> = Promise.resolve();

  constructor(parts: ExportParts, source: Source<P, T>, sender: Sender<T>) {
    this.#parts = parts;
    this.#source = source;
    this.#sender = sender;
    this.#schedule(POLL_INTERVAL_MS);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const { clock } = this.#parts;
    // A stored source leaves time to save its cursor, and keeps what an unavailable collector would not take.
    const untilMs = clock.monotonicMs() + CLOSE_MS / 2;
    const mayContinue = (): boolean =>
      this.#source.isInMemory === true || (!this.#isUnavailable && clock.monotonicMs() < untilMs);
    const sent = this.#working.then(
      () => mayContinue() && this.#sendAll(mayContinue).catch(() => false),
    );
    await within(this.#parts.timers, CLOSE_MS, sent);
    await this.#sender.close();
  }

  #schedule(delayMs: number): void {
    this.#parts.timers.after(delayMs, () => {
      if (!this.#isClosed) this.#working = this.#poll(delayMs);
    });
  }

  async #poll(waitedMs: number): Promise<void> {
    const isDelivered = await this.#sendAll().catch((thrown: unknown) => {
      const { name } = this.#source;
      this.#parts.log.warn(`cannot read ${name} for export, will retry`, {
        reason: reasonOf(thrown),
      });
      return false;
    });
    const backoffMs = Math.min(BACKOFF_MS.max, Math.max(BACKOFF_MS.min, waitedMs * 2));
    this.#schedule(isDelivered ? POLL_INTERVAL_MS : Math.max(backoffMs, this.#retryAfterMs));
  }

  /** @returns false if the collector is unavailable */
  async #sendAll(mayContinue = () => !this.#isClosed): Promise<boolean> {
    const { keyValue } = this.#parts;
    const { name, start, next } = this.#source;
    if (!this.#cursor) {
      const kept = await keyValue.get(CURSOR_SPACE, name);
      this.#cursor = kept.ok && kept.value ? (kept.value.value as P) : start;
    }
    const before = this.#cursor;
    let isDelivered = true;
    while (isDelivered && mayContinue()) {
      if (!this.#unsent) {
        const found = await next(this.#cursor);
        if (!found) break;
        this.#unsent = { items: [...found.items], place: found.place };
      }
      const { items, place } = this.#unsent;
      while (isDelivered && items.length > 0) {
        isDelivered = await this.#send(items.slice(0, BATCH_SIZE));
        if (isDelivered) items.splice(0, BATCH_SIZE);
      }
      if (!isDelivered) break;
      this.#cursor = place;
      this.#unsent = undefined;
    }
    if (this.#cursor !== before) await keyValue.put(CURSOR_SPACE, name, this.#cursor as Json);
    return isDelivered;
  }

  /** @returns false if the batch must be sent again */
  async #send(items: readonly T[]): Promise<boolean> {
    const { log } = this.#parts;
    const { name } = this.#source;
    const {
      kind,
      reason,
      rejectedItems,
      retryAfterMs = 0,
    } = (await this.#sender.send(items)) ?? {};
    this.#retryAfterMs = Math.min(retryAfterMs, RETRY_AFTER_MS_MAX);
    if (kind === 'failed') this.#failures++;
    const isRetried =
      kind === 'unavailable' || (kind === 'failed' && this.#failures < ATTEMPTS_MAX);
    if (isRetried) {
      if (!this.#isUnavailable)
        log.warn(`collector unavailable, ${name} will be sent later`, { reason });
    } else if (kind === 'partial') {
      // Logging each report would give the collector a new log line to report on, without end.
      if (reason !== this.#partialReason)
        log.warn(`collector accepted only part of a batch of ${name}`, { reason, rejectedItems });
      this.#partialReason = reason;
    } else if (kind)
      log.warn(`collector rejected a batch of ${name}, dropping it`, {
        reason,
        items: items.length,
      });
    else if (this.#isUnavailable) log.warn(`collector accepts ${name} again`);
    if (!isRetried) this.#failures = 0;
    this.#isUnavailable = isRetried;
    return !isRetried;
  }
}

/** Reads the log lines of all threads. */
function logsOf(dataDir: string, { clock }: ExportParts): Source<LogCursor, LogLine> {
  const folder = join(dataDir, LOG_FOLDER);
  const start = { sinceMs: clock.wallMs(), file: '', offset: 0 };
  return { name: 'log lines', start, next: (place) => linesAfter(folder, place) };
}

/** Reads the audit log from its first record, so that the collector gets the whole hash chain. */
const auditOf = (node: NodeId, { journal }: ExportParts): Source<AuditCursor, LogLine> => ({
  name: AUDIT_CURSOR,
  start: { sequence: 0 },
  next: (place) => auditRecordsAfter(journal, node, place),
});
