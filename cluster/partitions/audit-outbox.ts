/**
 * The audit records that travel with a partition's writes. An effect waits only for such a write, and its record reaches
 * the node's own audit log afterwards. The partition's log keeps each record until that one is replicated too, so a new
 * owner can add whatever a lost node has not shipped.
 */
import type { Json, TimerHandle, Timers } from '../../contracts/index.ts';

/** An audit record, with the node that decided and the time on its clock. */
export interface CarriedRecord {
  readonly node: string;
  readonly atMs: number;
  readonly record: Json;
}

/** The audit log of a node. No method rejects, and each returns whether it has succeeded. */
export interface AuditSink {
  /** Writes records that this node has just made. */
  readonly write: (records: readonly CarriedRecord[]) => Promise<boolean>;
  /** Writes those of the records that the audit logs of their nodes lack. */
  readonly complete: (records: readonly CarriedRecord[]) => Promise<boolean>;
  /** Waits briefly until the records so far are replicated. */
  readonly confirm: () => Promise<boolean>;
}

/** The members of a log record that concern the audit log. */
export interface AuditMembers {
  readonly audit: readonly CarriedRecord[];
  /** The audit logs have everything that the records up to this sequence carry. */
  readonly audited: number;
}

export interface AuditOutboxParts {
  readonly sink: AuditSink;
  readonly timers: Timers;
  /** Appends a record that has only `takeProgress`, because no write has come to take it along. */
  readonly recordProgress: () => void;
}

const DELIVERY_MS = 2_000;

export class AuditOutbox {
  readonly #parts: AuditOutboxParts;
  /** The records that no audit log is known to have. */
  readonly #owed: CarriedRecord[] = [];
  #writing: Promise<unknown> = Promise.resolve();
  /** The last log record that carries anything, the last that is delivered, and the last that the log says so of. */
  #carriedUpTo = 0;
  #deliveredUpTo = 0;
  #recordedUpTo = 0;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(parts: AuditOutboxParts) {
    this.#parts = parts;
  }

  /** The log may be trimmed up to this sequence. */
  get deliveredUpTo(): number {
    return this.#carriedUpTo > this.#deliveredUpTo ? this.#deliveredUpTo : Infinity;
  }

  /** Takes the records of the log, in their order, when the partition is loaded. */
  inherit(
    log: readonly { readonly sequence: number; readonly body: Partial<AuditMembers> }[],
  ): void {
    const audited = log.findLast(({ body }) => body.audited)?.body.audited ?? 0;
    for (const { sequence, body } of log)
      if (body.audit && sequence > audited) {
        this.#owed.push(...body.audit);
        this.#noteCarried(sequence);
      }
  }

  /** Takes what a record of this owner carries, once the log has it. */
  add(sequence: number, records: readonly CarriedRecord[]): void {
    if (records.length === 0) return;
    const written = this.#parts.sink.write(records).then((isWritten) => {
      if (!isWritten) this.#owed.push(...records);
    });
    this.#writing = this.#writing.then(() => written);
    this.#noteCarried(sequence);
  }

  /** Returns `audited` for the next record, if there is news. */
  takeProgress(): number | undefined {
    if (this.#recordedUpTo === this.#deliveredUpTo) return undefined;
    this.#recordedUpTo = this.#deliveredUpTo;
    return this.#deliveredUpTo;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #noteCarried(sequence: number): void {
    // The records between the last delivery and this one carry nothing.
    if (this.#carriedUpTo <= this.#deliveredUpTo && this.#recordedUpTo === this.#deliveredUpTo)
      [this.#deliveredUpTo, this.#recordedUpTo] = [sequence - 1, sequence - 1];
    this.#carriedUpTo = sequence;
    this.#schedule();
  }

  #schedule(): void {
    const isDone = this.#recordedUpTo >= this.#carriedUpTo;
    if (this.#timer || this.#isClosed || isDone) return;
    this.#timer = this.#parts.timers.after(DELIVERY_MS, async () => {
      if (this.#recordedUpTo < this.#deliveredUpTo) this.#parts.recordProgress();
      if (this.#deliveredUpTo < this.#carriedUpTo) await this.#deliver();
      this.#timer = undefined;
      this.#schedule();
    });
  }

  async #deliver(): Promise<void> {
    const { sink } = this.#parts;
    const upTo = this.#carriedUpTo;
    await this.#writing;
    const owed = [...this.#owed];
    if (owed.length > 0 && !(await sink.complete(owed))) return;
    this.#owed.splice(0, owed.length);
    if (await sink.confirm()) this.#deliveredUpTo = upTo;
  }
}
