/** Records in an actor's storage that are listed by ID and found by their due time. One reminder serves all of them. */
import type { VirtualContext } from '../../cluster/index.ts';
import { invariant, type VirtualStorage } from '../../contracts/index.ts';
import type { PageRequest } from '../../contracts/schemas.ts';

/** The part of the actor's state that belongs to its table. */
export interface TableState {
  count: number;
  /** The sum of what the records have reserved. */
  bytes: number;
  /** How many records the next turn takes. */
  batch: number;
  /** The current backoff. It is 0 unless the tenant's starts are refused. */
  backoffMs: number;
  notBeforeMs: number;
}

interface DueRecord {
  /** Null if the record waits for nothing. */
  readonly dueAtMs: number | null;
  /** The most that the record and its input can take, so that no update finds the storage full. */
  readonly bytes: number;
}

/** A turn is short, so that the tenants with due records take turns. */
const TURN_MS = 500;
const BATCH_MAX = 64;
const BACKOFF_MS_MIN = 100;
const BACKOFF_MS_MAX = 2_000;
const REMINDER_MS_MAX = 365 * 86_400_000;
const PAGE_DEFAULT = 100;
const TIME_DIGITS = 15;

export const emptyTable = (): TableState => ({
  count: 0,
  bytes: 0,
  batch: 1,
  backoffMs: 0,
  notBeforeMs: 0,
});

const dueKey = (atMs: number, id = ''): string =>
  `due/${String(Math.floor(atMs)).padStart(TIME_DIGITS, '0')}${id}`;

export class DueTable<Entry extends DueRecord> {
  readonly #state: TableState;
  readonly #ctx: VirtualContext;
  readonly #storage: VirtualStorage;
  readonly #startMs: number;

  constructor(state: TableState, ctx: VirtualContext) {
    invariant(ctx.storage, 'a turn has storage');
    this.#state = state;
    this.#ctx = ctx;
    this.#storage = ctx.storage;
    this.#startMs = ctx.clock.monotonicMs();
  }

  get hasDue(): boolean {
    return this.#firstDueMs() <= this.#ctx.clock.wallMs();
  }

  get(id: string): Entry | undefined {
    return this.#storage.get(`record/${id}`) as Entry | undefined;
  }

  put(id: string, record: Entry): void {
    this.#release(id);
    this.#state.count++;
    this.#state.bytes += record.bytes;
    this.#storage.put(`record/${id}`, record);
    if (record.dueAtMs !== null) this.#storage.put(dueKey(record.dueAtMs, id), record.dueAtMs);
  }

  /** An input is stored beside its record, so that it is written only once. */
  input(id: string) {
    return this.#storage.get(`input/${id}`);
  }

  putInput(id: string, input: unknown): void {
    if (input === undefined) this.#storage.delete(`input/${id}`);
    else this.#storage.put(`input/${id}`, input);
  }

  delete(id: string): void {
    this.#release(id);
    this.#storage.delete(`record/${id}`);
    this.putInput(id, undefined);
  }

  page({ after = '', limit = PAGE_DEFAULT }: PageRequest) {
    const found = this.#storage.range({
      prefix: 'record/',
      start: `record/${after} `,
      limit: limit + 1,
    });
    const entries = found
      .slice(0, limit)
      .map(([key, record]) => [key.slice('record/'.length), record as unknown as Entry] as const);
    return { entries, next: found.length > limit ? (entries.at(-1)?.[0] ?? null) : null };
  }

  /** Returns the next batch of due records, oldest first. */
  due(): (readonly [string, Entry])[] {
    const end = dueKey(this.#ctx.clock.wallMs() + 1);
    return this.#storage.range({ prefix: 'due/', end, limit: this.#state.batch }).map(([key]) => {
      const id = key.slice(end.length);
      return [id, this.get(id) as Entry];
    });
  }

  /**
   * Sizes the next batch, which grows only while the node keeps up with a backlog. While a tenant's
   * starts are refused, only its oldest record is tried, however many wait.
   */
  pace(isRefused: boolean): void {
    const state = this.#state;
    const longerMs = Math.min(BACKOFF_MS_MAX, Math.max(BACKOFF_MS_MIN, 2 * state.backoffMs));
    const factor = this.#ctx.clock.monotonicMs() - this.#startMs < TURN_MS ? 2 : 0.5;
    state.batch =
      isRefused || !this.hasDue ? 1 : Math.min(BATCH_MAX, Math.ceil(factor * state.batch));
    state.backoffMs = isRefused ? longerMs : 0;
    state.notBeforeMs = isRefused ? this.#ctx.clock.wallMs() + longerMs : 0;
  }

  /** Sets the reminder `due`. A turn that has changed the table ends with this. */
  remind(): void {
    const firstMs = this.#firstDueMs();
    if (firstMs === Infinity) return void this.#ctx.cancelReminder('due');
    const leftMs = Math.max(firstMs, this.#state.notBeforeMs) - this.#ctx.clock.wallMs();
    this.#ctx.remind('due', { afterMs: Math.min(REMINDER_MS_MAX, Math.max(0, leftMs)) });
  }

  #firstDueMs(): number {
    const [first] = this.#storage.range({ prefix: 'due/', limit: 1 });
    return first ? Number(first[1]) : Infinity;
  }

  #release(id: string): void {
    const before = this.get(id);
    if (!before) return;
    this.#state.count--;
    this.#state.bytes -= before.bytes;
    if (before.dueAtMs !== null) this.#storage.delete(dueKey(before.dueAtMs, id));
  }
}
