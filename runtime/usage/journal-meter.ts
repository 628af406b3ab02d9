/** Reads the usage of runs from the journal of a standalone node. Methods reject with a `SkeinException`. */
import {
  type Journal,
  type KeyValue,
  keepNewest,
  type MeterBatch,
  type MeterEntry,
  positionAfter,
  type RecordedEvent,
  type SkeinError,
  type Timers,
  valueIn,
} from '../../contracts/index.ts';
import { METERED_TEXTS, meteredIn, type RunTable } from '../../runs/index.ts';
import { BusyFollower } from '../../store/index.ts';

export interface JournalMeterParts {
  readonly node: string;
  readonly journal: Pick<Journal, 'follow'>;
  readonly index: Pick<RunTable, 'find'>;
  readonly values: KeyValue;
  readonly timers: Timers;
}

type Cursor = { sequence: number; hash: string; position: number };

const CURSOR = ['usage', 'cursor'] as const;
const RUNS = 'run/';
/** The events that are read between two turns of the event loop. */
const PAGE = 500;
const ENTRIES_MAX = 20_000;
const TENANTS_MAX = 10_000;

export class JournalMeter {
  readonly #parts: JournalMeterParts;
  /** The tenants of recent runs, by stream. */
  readonly #tenants = new Map<string, string>();
  #cursor: Cursor | undefined;
  readonly #entries: MeterEntry[] = [];
  #reading: Promise<unknown> = Promise.resolve();
  readonly #follower: BusyFollower;

  constructor(parts: JournalMeterParts) {
    this.#parts = parts;
    this.#follower = new BusyFollower(parts.timers, () => this.#read());
  }

  /** Calls must not overlap with each other or with `confirm`. */
  async batch(): Promise<MeterBatch> {
    const { node, values } = this.#parts;
    const { cursor, count } = await this.#read();
    const confirm = async (): Promise<void> => {
      valueIn(await values.put(...CURSOR, cursor));
      this.#entries.splice(0, count);
    };
    const entries = this.#entries.slice(0, count);
    return { source: node, entries, hasMore: count >= ENTRIES_MAX, confirm };
  }

  /** Reads to the end of the journal, after any read in progress. Returns how far it got, and the entries up to there. */
  #read(): Promise<{ readonly cursor: Cursor; readonly count: number }> {
    const { timers } = this.#parts;
    const read = this.#reading.then(async () => {
      this.#cursor ??= await this.#storedCursor();
      const { sequence } = this.#cursor;
      while (this.#entries.length < ENTRIES_MAX && (await this.#readPage(this.#cursor)))
        await new Promise<void>((resolve) => void timers.immediate(resolve));
      this.#follower.noteRead(this.#cursor.sequence - sequence);
      return { cursor: { ...this.#cursor }, count: this.#entries.length };
    });
    // The next batch reports a failure that lasts.
    this.#reading = read.catch(() => undefined);
    return read;
  }

  /** A journal that has been replaced is read from its start. The ledger recognises old entries by their positions. */
  async #storedCursor(): Promise<Cursor> {
    const { journal, values } = this.#parts;
    const stored = valueIn(await values.get(...CURSOR))?.value as Cursor | undefined;
    const there = stored && (await journal.follow(RUNS, stored.sequence, 0));
    return stored && there?.ok && there.value.hash === stored.hash
      ? { ...stored }
      : { sequence: 0, hash: '', position: 0 };
  }

  /** Advances the cursor, and returns whether the journal may have more. */
  async #readPage(cursor: Cursor): Promise<boolean> {
    const page = await this.#parts.journal.follow(RUNS, cursor.sequence, PAGE, [], METERED_TEXTS);
    if (!page.ok && page.error.code === 'JOURNAL_CORRUPT') {
      const { sequence } = (page.error as SkeinError<'JOURNAL_CORRUPT'>).details;
      if (sequence <= cursor.sequence) valueIn(page);
      cursor.sequence = sequence;
      return true;
    }
    const { events, sequence, hash } = valueIn(page);
    const entries: MeterEntry[] = [];
    let { position } = cursor;
    for (const event of events) {
      const amounts = meteredIn([event]);
      const tenant = amounts && (await this.#tenantOf(event));
      if (!amounts || tenant === undefined) continue;
      position = positionAfter(position, event.atMs);
      entries.push([position, tenant, event.atMs, amounts]);
    }
    this.#entries.push(...entries);
    const hasAdvanced = sequence !== cursor.sequence;
    Object.assign(cursor, { sequence, hash, position });
    return hasAdvanced;
  }

  async #tenantOf({ stream, type, body }: RecordedEvent): Promise<string | undefined> {
    const known =
      type === 'run.started'
        ? (body as { readonly tenant: string }).tenant
        : this.#tenants.get(stream);
    const tenant =
      known ?? valueIn(await this.#parts.index.find(stream.slice(RUNS.length)))?.tenant;
    if (tenant !== undefined) keepNewest(this.#tenants, stream, tenant, TENANTS_MAX);
    return tenant;
  }
}
