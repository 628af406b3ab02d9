/**
 * What a node keeps of one run's stream while it has readers: the latest entries, and where the
 * journal has the others.
 */
import {
  type Json,
  type RecordedEvent,
  type Result,
  type RunId,
  type StreamEvent,
  success,
} from '../../contracts/index.ts';
import { type JournalReader, loadValue } from '../../store/index.ts';
import type { RecordedOutcome, RunEvent } from '../history/events.ts';
import { runStream } from '../history/run-log.ts';
import type { RunSummary } from '../history/run-summary.ts';
import {
  isStreamEntry,
  lastSequenceOf,
  type StreamEntry,
  streamEventsOf,
} from '../history/stream-events.ts';

interface TimedEntry {
  readonly entry: StreamEntry & { readonly atMs?: number };
  readonly atMs: number;
}

/** An entry is small, because large items are stored apart from it. */
const RECENT_MAX = 32;
/** The number of history events from one mark to the next. */
const MARK_EVERY = 32;
const EVENTS_PER_READ = 8 * MARK_EVERY;
/** A gateway holds one page for each reader that lags. A page has at least one entry. */
const PAGE_CHARACTERS = 256 * 1024;
/** Roughly the JSON of an event without its payload. */
const EVENT_CHARACTERS = 80;

export const runEventOf = ({ type, body }: RecordedEvent): RunEvent =>
  ({ type, ...(body as object) }) as RunEvent;

export class StreamTail {
  readonly runId: RunId;
  readonly tenant: string;
  /** The last sequence of the runs before this one. */
  base = 0;
  last = 0;
  outcome: RecordedOutcome | undefined;
  /** The polls that wait for a change. Each is called once, and has whether it waits only for the end. */
  readonly waiting = new Map<() => void, boolean>();
  /** Whether it has been polled since the last sweep. */
  isUsed = true;
  readonly #journal: JournalReader;
  /** Yields to the event loop. */
  readonly #pause: () => Promise<void>;
  /** The number of history events that it has applied, and the number that is known to exist. */
  #length = 0;
  #heardLength = 0;
  #isCompared = false;
  /** The stream's last sequence after each `MARK_EVERY` history events. */
  readonly #marks = [0];
  #recent: TimedEntry[] = [];
  #reading: Promise<Result<void>> | undefined;

  constructor({ runId, tenant }: RunSummary, journal: JournalReader, pause: () => Promise<void>) {
    this.#pause = pause;
    this.runId = runId;
    this.tenant = tenant;
    this.#journal = journal;
  }

  get isCurrent(): boolean {
    return this.#isCompared && this.#length >= this.#heardLength;
  }

  get continuedAs(): RunId | undefined {
    return this.outcome?.ok ? this.outcome.continuedAs : undefined;
  }

  /** Takes a committed event. One that is out of order is left for `catchUp`. */
  add(event: RunEvent, place: number, atMs: number): void {
    this.#heardLength = Math.max(this.#heardLength, place);
    if (place <= this.#length) return;
    if (place > this.#length + 1) return this.wake();
    if (isStreamEntry(event)) {
      this.last = lastSequenceOf(event);
      if (this.#recent.push({ entry: event, atMs }) > RECENT_MAX) this.#recent.shift();
      this.wake('readers');
    } else if (event.type === 'stream.continued') {
      this.base = event.after;
      this.last = event.after;
    } else if (event.type === 'run.completed') {
      this.outcome = event.outcome;
      this.wake();
    } else if (event.type === 'run.retried' || event.type === 'run.undoing') {
      this.outcome = undefined;
    }
    if (++this.#length % MARK_EVERY === 0) this.#marks.push(this.last);
  }

  wake(whom: 'readers' | 'all' = 'all'): void {
    for (const [wake, isEndOnly] of this.waiting) {
      if (isEndOnly && whom === 'readers') continue;
      this.waiting.delete(wake);
      wake();
    }
  }

  /** Frees the entries of a quiet stream, and makes the next poll compare it with the journal. */
  rest(): void {
    this.#recent = [];
    this.#isCompared = false;
  }

  /** Reads the events that it lacks. Fails as the journal does. */
  catchUp(): Promise<Result<void>> {
    this.#reading ??= this.#readRest().finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  /** Returns the next events after a sequence. Fails as the journal does. */
  async eventsAfter(after: number): Promise<Result<readonly StreamEvent[]>> {
    if (after >= this.last) return success([]);
    const isRecent = (this.#recent[0]?.entry.sequence ?? Number.POSITIVE_INFINITY) <= after + 1;
    const entries = isRecent ? success(this.#recent) : await this.#storedEntries(after);
    if (!entries.ok) return entries;
    const unread = entries.value.filter(({ entry }) => lastSequenceOf(entry) > after);
    const events: StreamEvent[] = [];
    let size = 0;
    for (const { entry, atMs } of unread) {
      const items =
        entry.type === 'stream.emitted' ? await loadValue(entry.items, this.#journal) : success([]);
      if (!items.ok) return items;
      for (const event of streamEventsOf(entry, entry.atMs ?? atMs, items.value as Json[]))
        if (event.sequence > after) events.push(event);
      if (unread.length > 1) size += sizeOf(entry);
      if (size + events.length * EVENT_CHARACTERS > PAGE_CHARACTERS) break;
    }
    return success(events);
  }

  async #storedEntries(after: number): Promise<Result<readonly TimedEntry[]>> {
    const mark = this.#marks.findLastIndex((sequence) => sequence <= after);
    const page = await this.#journal.read(runStream(this.runId), {
      afterStreamSequence: mark * MARK_EVERY,
      limit: EVENTS_PER_READ,
    });
    if (!page.ok) return page;
    // Retention has deleted the run.
    if (page.value.length === 0) this.rest();
    const entries = page.value.flatMap((recorded) => {
      const entry = runEventOf(recorded);
      const isApplied = recorded.streamSequence <= this.#length;
      return isApplied && isStreamEntry(entry) ? [{ entry, atMs: recorded.atMs }] : [];
    });
    return success(entries);
  }

  async #readRest(): Promise<Result<void>> {
    for (;;) {
      const afterStreamSequence = this.#length;
      const page = await this.#journal.read(runStream(this.runId), { afterStreamSequence });
      if (!page.ok) return page;
      if (page.value.length === 0) break;
      for (const each of page.value) this.add(runEventOf(each), each.streamSequence, each.atMs);
      if (page.value.length >= EVENTS_PER_READ) await this.#pause();
    }
    this.#isCompared = true;
    return success(undefined);
  }
}

function sizeOf(entry: StreamEntry): number {
  if (entry.type === 'stream.emitted' && 'hash' in entry.items) return entry.items.bytes;
  return JSON.stringify(entry).length;
}
