/**
 * Knows the reminders and durable messages of one partition that keep failing. It follows the stored rows, so it
 * is right during a long backoff, after a cancellation, and on a new owner.
 */
import { SkeinException } from '../../contracts/index.ts';
import type { Row } from '../../store/index.ts';
import { type FailingRow, failingMessage } from './failing-row.ts';
import type { Reminder } from './reminders.ts';
import type { ActorPartition } from './storage/actor-partition.ts';
import { FIELD } from './storage/fields.ts';
import { type FailedMessage, MESSAGE_RETRY_MS_MAX } from './turn-causes.ts';

/** The retries before this failure take 15 s, so a shorter fault passes unnoticed. */
export const FAILURES_MIN = 5;
/** A row that finds no place is considered again at its next failure. */
const ROWS_PER_GROUP_MAX = 20;
const GROUPS_MAX = 1_000;
/** Each call of `list` reads this many of the rows that an earlier owner has left. */
const SCANNED_ROWS = 1_000;

export class FailingRows {
  readonly #partition: ActorPartition;
  readonly #hasTenants: boolean;
  /** The rows by tenant, and then by key and field. */
  readonly #groups = new Map<string, Map<string, FailingRow>>();
  /** The last row that was scanned. Undefined once the scan has finished. */
  #cursor: { readonly dueAtMs: number; readonly id: number } | undefined = {
    dueAtMs: Number.MIN_SAFE_INTEGER,
    id: 0,
  };
  /** No retry of an earlier owner is due after this time. */
  readonly #scanUntilMs: number;

  constructor(partition: ActorPartition, hasTenants: boolean, nowMs: number) {
    this.#partition = partition;
    this.#hasTenants = hasTenants;
    this.#scanUntilMs = nowMs + 2 * MESSAGE_RETRY_MS_MAX;
  }

  committed(rows: readonly Row[]): void {
    for (const [key, field, value] of rows) if (isRetried(field)) this.#note(key, field, value);
  }

  list(): readonly FailingRow[] {
    try {
      this.#scan();
    } catch (thrown) {
      // The next turn that meets the damage closes the partition.
      if (!(thrown instanceof SkeinException)) throw thrown;
    }
    return [...this.#groups.values()].flatMap((rows) => [...rows.values()]);
  }

  /** Returns the keys that start with a prefix and have such a row. With tenants, the prefix must include one. */
  keysWith(prefix: string): { readonly keys: readonly string[]; readonly isTruncated: boolean } {
    this.#scan();
    const rows = [...(this.#groups.get(this.#groupOf(prefix))?.values() ?? [])];
    const keys = new Set(rows.map(({ key }) => key).filter((key) => key.startsWith(prefix)));
    const isFull = rows.length >= ROWS_PER_GROUP_MAX || this.#groups.size >= GROUPS_MAX;
    return { keys: [...keys], isTruncated: isFull || this.#cursor !== undefined };
  }

  #groupOf(key: string): string {
    return this.#hasTenants ? key.slice(0, key.indexOf('/')) : '';
  }

  #scan(): void {
    const { rows, failure } = this.#partition;
    if (!this.#cursor || failure) return;
    const page = rows
      .dueAfter(this.#cursor, SCANNED_ROWS)
      .filter(({ dueAtMs }) => dueAtMs <= this.#scanUntilMs);
    this.#cursor = page.length < SCANNED_ROWS ? undefined : page.at(-1);
    for (const { key, field } of page)
      if (isRetried(field)) this.#note(key, field, rows.get(key, field) ?? null);
  }

  #note(key: string, field: string, value: string | null): void {
    // Most reminders have never failed, and need not be parsed.
    const row = value?.includes('"failures"') ? failingRowIn(key, field, value) : undefined;
    if (!row && this.#groups.size === 0) return;
    const group = this.#groupOf(key);
    const rows = this.#groups.get(group) ?? new Map<string, FailingRow>();
    const id = `${field}\n${key}`;
    rows.delete(id);
    if (row && rows.size < ROWS_PER_GROUP_MAX) rows.set(id, row);
    if (rows.size === 0) this.#groups.delete(group);
    else if (this.#groups.size < GROUPS_MAX) this.#groups.set(group, rows);
  }
}

const isRetried = (field: string): boolean =>
  field.startsWith(FIELD.reminder) || field.startsWith(FIELD.failedMessage);

function failingRowIn(key: string, field: string, value: string): FailingRow | undefined {
  if (field.startsWith(FIELD.reminder)) {
    const { name: type, retry }: Reminder = JSON.parse(value);
    const failures = retry?.failures ?? 0;
    return failures < FAILURES_MIN
      ? undefined
      : { key, cause: 'reminder', type, innerType: undefined, failures };
  }
  const message: FailedMessage = JSON.parse(value);
  return message.failures < FAILURES_MIN
    ? undefined
    : failingMessage(key, message, message.failures);
}
