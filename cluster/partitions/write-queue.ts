/** What waits for a partition's log, and its division into records. */
import type { MeterEntry, Result } from '../../contracts/index.ts';
import type { CarriedRecord } from './audit-outbox.ts';
import { encodeWrite, type KeyWrite } from './tail.ts';

interface Encoded {
  readonly text: string;
  /** The space that it needs in a record. */
  readonly bytes: number;
}

interface QueuedWrite extends Encoded {
  readonly write: KeyWrite;
  readonly done: (result: Result<void>) => void;
}

interface QueuedAudit extends Encoded {
  readonly record: CarriedRecord;
}

/** The content of one record. */
export interface WriteBatch {
  readonly writes: readonly QueuedWrite[];
  readonly audit: readonly QueuedAudit[];
  readonly bytes: number;
}

/** The space in a record for everything but its writes and audit records. */
const ENVELOPE_BYTES = 1_024;
/** The space in a record for the usage of one write. */
const USAGE_BYTES = 384;

export class WriteQueue {
  readonly #writes: QueuedWrite[] = [];
  readonly #audit: QueuedAudit[] = [];

  get isEmpty(): boolean {
    return this.#writes.length === 0 && this.#audit.length === 0;
  }

  add(write: KeyWrite, done: QueuedWrite['done']): void {
    const text = encodeWrite(write);
    const bytes = Buffer.byteLength(text) + 1 + (write.usage ? USAGE_BYTES : 0);
    this.#writes.push({ write, done, text, bytes });
  }

  addAudit(record: CarriedRecord): void {
    const text = JSON.stringify(record);
    this.#audit.push({ record, text, bytes: Buffer.byteLength(text) + 1 });
  }

  /** Takes as much as fits into a record, and at least one entry. No write overtakes an audit record. */
  take(recordBytes: number): WriteBatch {
    let bytes = 0;
    const fitting = <T extends Encoded>(queue: T[]): T[] => {
      let count = 0;
      for (const each of queue) {
        if (bytes > 0 && bytes + each.bytes > recordBytes - ENVELOPE_BYTES) break;
        bytes += each.bytes;
        count++;
      }
      return queue.splice(0, count);
    };
    const audit = fitting(this.#audit);
    const writes = this.#audit.length === 0 ? fitting(this.#writes) : [];
    return { audit, writes, bytes };
  }
}

const listOf = (entries: readonly Encoded[]): string =>
  `[${entries.map(({ text }) => text).join(',')}]`;

/** Returns the JSON members of a batch's record. */
export function membersOf(
  { writes, audit }: WriteBatch,
  usage: readonly MeterEntry[],
  audited: number | undefined,
): string {
  const members = [`"writes":${listOf(writes)}`];
  if (usage.length > 0) members.push(`"usage":${JSON.stringify(usage)}`);
  if (audit.length > 0) members.push(`"audit":${listOf(audit)}`);
  if (audited !== undefined) members.push(`"audited":${audited}`);
  return members.join(',');
}
