/**
 * Answers polls for the streams of a node's runs. A reader that keeps up is served from memory. No
 * reader holds a run's handle, so none can slow a run or keep it resident.
 */
import {
  type Failure,
  failure,
  type Ports,
  type Result,
  type RunId,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import { type JournalReader, loadValue } from '../../store/index.ts';
import type { RunEvent } from '../history/events.ts';
import { runStream } from '../history/run-log.ts';
import type { RunTable } from '../history/run-table.ts';
import type { StreamContinued } from '../history/stream-events.ts';
import type { ReadStream, StreamPage, StreamPoll } from './stream-page.ts';
import { runEventOf, StreamTail } from './stream-tail.ts';

export interface StreamReaderParts extends Pick<Ports, 'clock' | 'timers'> {
  readonly journal: JournalReader;
  readonly index: Pick<RunTable, 'find' | 'newestInChain'>;
}

interface Position {
  readonly tail: StreamTail;
  readonly after: number;
}

const SWEEP_MS = 10_000;
const OUTPUT_BYTES_MAX = 256 * 1024;
/** The events that can precede `stream.continued` in a run's first append. */
const OPENING_EVENTS: ReadonlySet<string> = new Set([
  'run.started',
  'workflow.inherited',
  'workflow.listening',
  'run.signalled',
]);

export class StreamReader {
  readonly #parts: StreamReaderParts;
  readonly #tails = new Map<string, StreamTail>();
  #sweep: TimerHandle | undefined;
  #isClosed = false;
  readonly #pause = (): Promise<void> => new Promise((go) => this.#parts.timers.immediate(go));

  constructor(parts: StreamReaderParts) {
    this.#parts = parts;
  }

  /** Takes an event that the journal has committed at a position of a run's history. */
  onRecorded(runId: RunId, event: RunEvent, place: number): void {
    const tail = this.#tails.get(runId);
    // A caller's ID can be used again once its run has been deleted.
    if (tail && place === 1) this.#drop(tail);
    else tail?.add(event, place, this.#parts.clock.wallMs());
  }

  /** Ends the polls of runs that now belong to another node. */
  release(matches: (runId: RunId) => boolean): void {
    for (const tail of this.#tails.values()) if (matches(tail.runId)) this.#drop(tail);
  }

  close(): void {
    this.#isClosed = true;
    this.#sweep?.cancel();
    this.release(() => true);
  }

  readonly read: ReadStream = async (poll) => {
    if (this.#isClosed) return failure('NODE_AWAY', { reason: 'the node is stopping' });
    if (poll.isEndOnly) return this.#awaitEnd(poll);
    const position = this.#livePosition(poll) ?? (await this.#locate(poll));
    if (!position.ok) return position;
    const { tail, after } = position.value;
    tail.isUsed = true;
    if (poll.waitMs > 0 && after === tail.last && !tail.outcome) await this.#changeOf(tail, poll);
    const events = await tail.eventsAfter(after);
    if (!events.ok) return events;
    const { runId: run, last } = tail;
    const page = { run, events: events.value, last: events.value.length > 0 ? last : after };
    return success(after + events.value.length < last ? page : withEnd(page, tail));
  };

  async #awaitEnd(poll: StreamPoll): Promise<Result<StreamPage>> {
    const named = await this.#named(poll);
    const newest = named.ok && named.value.outcome ? await this.#newest(named.value) : named;
    if (!newest.ok) return newest;
    const tail = newest.value;
    if (poll.waitMs > 0 && !tail.outcome) await this.#changeOf(tail, poll);
    const run = tail.continuedAs ?? tail.runId;
    const page = withEnd({ run, events: [], last: tail.last }, tail);
    const stored = page.end && tail.outcome?.ok ? tail.outcome.value : undefined;
    if (!stored || ('bytes' in stored && stored.bytes > OUTPUT_BYTES_MAX)) return success(page);
    const output = await loadValue(stored, this.#parts.journal);
    return success(output.ok ? { ...page, end: { output: output.value } } : page);
  }

  /** The tenant is checked first, so that no history is read for a caller who may not see it. */
  async #named({ run, tenant }: StreamPoll): Promise<Result<StreamTail>> {
    const named = await this.#tailOf(run, tenant);
    if (!named.ok) return named;
    return named.value ? success(named.value) : failure('RUN_NOT_FOUND', { runId: run });
  }

  async #newest(named: StreamTail): Promise<Result<StreamTail>> {
    const row = await this.#parts.index.newestInChain(named.runId);
    if (!row.ok) return row;
    const found = row.value ? await this.#tailOf(row.value.runId) : success(named);
    return found.ok ? success(found.value ?? named) : found;
  }

  /** Returns the position of an open subscription without a query, if the run that it names has it. */
  #livePosition({ run, tenant, after, waitMs }: StreamPoll): Result<Position> | undefined {
    const tail = this.#tails.get(run);
    if (!tail?.isCurrent || tail.outcome || waitMs === 0 || after === undefined) return undefined;
    const isOwn = tenant === undefined || tenant === tail.tenant;
    return isOwn && after >= tail.base && after <= tail.last ? success({ tail, after }) : undefined;
  }

  /** Finds the run of the chain that has, or will have, the event after the poll's position. */
  async #locate(poll: StreamPoll): Promise<Result<Position>> {
    const { after = 0 } = poll;
    const named = await this.#named(poll);
    if (!named.ok) return named;
    const isExact = poll.after !== undefined && after >= 0;
    const isNear = isExact && after >= named.value.base && after <= named.value.last;
    const near = isNear ? await this.#forward(named.value, after) : success(undefined);
    if (!near.ok) return near;
    if (near.value) return success({ tail: near.value, after });
    return this.#search(named.value, after, isExact);
  }

  /** Searches the chain from its newest run. Unless `isExact`, deleted events are skipped. */
  async #search(named: StreamTail, position: number, isExact: boolean): Promise<Result<Position>> {
    const found = await this.#newest(named);
    if (!found.ok) return found;
    const newest = found.value;
    const wanted = position < 0 ? Math.max(0, newest.last + position) : position;
    const oldest = await this.#back(newest.runId, wanted);
    if (!oldest.ok) return oldest;
    const start = oldest.value ?? newest;
    const after = isExact ? wanted : Math.max(wanted, start.base);
    const tail = await this.#forward(start, after);
    if (!tail.ok) return tail;
    if (!tail.value) return expired(named, after, newest.last);
    return success({ tail: tail.value, after });
  }

  /** Passes the runs that continued as new before the position. Returns undefined if no run has it. */
  async #forward(from: StreamTail, after: number): Promise<Result<StreamTail | undefined>> {
    let tail: StreamTail | undefined = from;
    while (tail?.continuedAs && after >= tail.last) {
      await this.#pause();
      const next = await this.#tailOf(tail.continuedAs);
      if (!next.ok) return next;
      tail = next.value;
    }
    return success(tail && after >= tail.base && after <= tail.last ? tail : undefined);
  }

  /** Goes back to the run whose stream starts no later than the position, or to the oldest that is kept. */
  async #back(from: RunId, after: number): Promise<Result<StreamTail | undefined>> {
    for (let run = from; ;) {
      const link = await this.#linkOf(run);
      if (!link.ok) return link;
      if (!link.value || link.value.after <= after) return this.#tailOf(run);
      const previous = await this.#parts.index.find(link.value.previous);
      if (!previous.ok) return previous;
      if (!previous.value) return this.#tailOf(run);
      run = previous.value.runId;
      await this.#pause();
    }
  }

  /** Reads only the start of a run's history. */
  async #linkOf(run: RunId): Promise<Result<StreamContinued | undefined>> {
    const limit = 4;
    for (let afterStreamSequence = 0; ; afterStreamSequence += limit) {
      const page = await this.#parts.journal.read(runStream(run), { afterStreamSequence, limit });
      if (!page.ok) return page;
      const event = page.value.map(runEventOf).find(({ type }) => !OPENING_EVENTS.has(type));
      if (event?.type === 'stream.continued') return success(event);
      if (event || page.value.length < limit) return success(undefined);
    }
  }

  /** Returns the current tail of a run, or undefined if there is no such run. */
  async #tailOf(id: string, tenant?: string): Promise<Result<StreamTail | undefined>> {
    const { index, journal } = this.#parts;
    const found = await index.find(id);
    if (!found.ok) return found;
    if (!found.value || (tenant !== undefined && found.value.tenant !== tenant))
      return success(undefined);
    const tail =
      this.#tails.get(found.value.runId) ?? new StreamTail(found.value, journal, this.#pause);
    tail.isUsed = true;
    this.#tails.set(tail.runId, tail);
    this.#sweepLater();
    const read = await tail.catchUp();
    return read.ok ? success(tail) : read;
  }

  #changeOf(
    tail: StreamTail,
    { waitMs, isEndOnly = false }: StreamPoll,
  ): Promise<void> | undefined {
    if (!tail.isCurrent || this.#tails.get(tail.runId) !== tail) return undefined;
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        resolve();
      };
      const timer = this.#parts.timers.after(waitMs, () => {
        tail.waiting.delete(wake);
        tail.isUsed = true;
        tail.rest();
        resolve();
      });
      tail.waiting.set(wake, isEndOnly);
    });
  }

  #drop(tail: StreamTail): void {
    this.#tails.delete(tail.runId);
    tail.wake();
  }

  #sweepLater(): void {
    this.#sweep ??= this.#parts.timers.after(SWEEP_MS, () => {
      this.#sweep = undefined;
      for (const tail of this.#tails.values()) {
        const isAwaited = tail.waiting.size > 0;
        if (!tail.isUsed && !isAwaited) this.#drop(tail);
        tail.isUsed = isAwaited;
      }
      if (this.#tails.size > 0) this.#sweepLater();
    });
  }
}

function withEnd(page: StreamPage, { outcome, continuedAs }: StreamTail): StreamPage {
  if (!outcome || continuedAs) return page;
  return { ...page, end: outcome.ok ? {} : { error: outcome.error } };
}

const expired = ({ runId }: StreamTail, after: number, last: number): Failure =>
  failure('EVENTS_EXPIRED', { actor: runId, after, last });
