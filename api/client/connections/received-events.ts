/**
 * The events of one connection that its reader has not taken yet. A WebSocket has no backpressure, and this one must
 * stay open for the answers to calls. So beyond a limit the events are dropped, and the durable ones are fetched again.
 */
import { unpackEvent } from '../actor-values.ts';
import type { TransientFrame } from './protocol.ts';

export interface ReceivedEvent {
  readonly sequence?: number;
  readonly type: string;
  readonly payload: unknown;
  readonly atMs: number;
}

const BACKLOG_CHARACTERS = 4 * 1024 * 1024;

export class ReceivedEvents {
  /** The position of the last transient event. Undefined until the connection has opened. */
  since: number | undefined;
  #queue: { readonly event: ReceivedEvent; readonly length: number }[] = [];
  #length = 0;
  /** The sequences of the last durable event that was queued, and of the last that the reader has. */
  #queued: number | undefined;
  #taken: number | undefined;
  /** Whether the events of the current socket are dropped. */
  #isDropping = false;

  /** The sequence after which the next socket starts. While events are dropped, any will do. */
  get after(): number | undefined {
    return this.#isDropping ? undefined : this.#queued;
  }

  opened(after: number, since: number): void {
    this.since = since;
    this.#queued ??= after;
    this.#taken ??= after;
  }

  addDurable(event: ReceivedEvent & { readonly sequence: number }, length: number): void {
    if (this.#add(event, length)) this.#queued = event.sequence;
  }

  addTransient({ position, ...event }: TransientFrame, length: number): void {
    this.since = position;
    this.#add(event, length);
  }

  /** Makes the reader continue after a sequence. Returns whether that needs another socket. */
  seek(after: number): boolean {
    const isKnown = after >= (this.#taken ?? 0) && after <= (this.#queued ?? 0);
    this.#taken = after;
    if (isKnown) return false;
    this.#keep(({ sequence }) => sequence === undefined);
    this.#queued = after;
    this.#isDropping = false;
    return true;
  }

  /** Gives up the durable events that could not be fetched, so that the next socket starts with the latest. */
  skipToLatest(): void {
    this.#queue = [];
    this.#length = 0;
    this.#queued = undefined;
    this.#taken = undefined;
  }

  /** Returns the next event, or `behind` if the dropped ones must now be fetched on another socket. */
  take(): ReceivedEvent | 'behind' | undefined {
    for (let next = this.#queue.shift(); next; next = this.#queue.shift()) {
      const { event, length } = next;
      this.#length -= length;
      if (event.sequence !== undefined && event.sequence <= (this.#taken ?? 0)) continue;
      this.#taken = event.sequence ?? this.#taken;
      return unpackEvent(event);
    }
    if (!this.#isDropping) return undefined;
    this.#isDropping = false;
    return 'behind';
  }

  #add(event: ReceivedEvent, length: number): boolean {
    if (this.#length > BACKLOG_CHARACTERS && !this.#isDropping) {
      // A reader that is this far behind has no use for transient events.
      this.#keep(({ sequence }) => sequence !== undefined);
      this.#isDropping = this.#length > BACKLOG_CHARACTERS / 2;
    }
    if (this.#isDropping) return false;
    this.#queue.push({ event, length });
    this.#length += length;
    return true;
  }

  #keep(isKept: (event: ReceivedEvent) => boolean): void {
    this.#queue = this.#queue.filter(({ event }) => isKept(event));
    this.#length = this.#queue.reduce((sum, { length }) => sum + length, 0);
  }
}
