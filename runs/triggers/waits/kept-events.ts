/**
 * The events that a tenant's events actor keeps for waits. An event is *recent* for a limited time, during which a new
 * wait can still find it. After that it stays only while it is *held* for a wait that has not collected it.
 */
import { type Json, LIMITS, type VirtualStorage } from '../../../contracts/index.ts';
import { groupOfEvent, groupOfFilter, type Shape } from './filters.ts';

/** The part of the actor's state that belongs to its kept events. */
export interface KeptState {
  /** The position of the latest event. */
  last: number;
  /** The position of the oldest recent event, or null if there is none. */
  oldest: number | null;
  recentCount: number;
  recentBytes: number;
  heldBytes: number;
  /** The position of the latest event that stopped being recent early, for lack of space. */
  crowdedOut: number;
}

/** What is known of an event besides its payload. */
export interface EventHead {
  readonly name: string;
  readonly id: string;
  /** The runs that have published, been started by or received it. Erasing one of them erases the event. */
  readonly runs: readonly string[];
  /** Its labels as `NAME=VALUE`, which select it for an erasure too. */
  readonly labels: readonly string[];
  /** The time of the actor's turn that has published it, which is before its outbox delivered it. */
  readonly requestedAtMs?: number | undefined;
  /** The trace of its publisher. */
  readonly traceparent?: string | undefined;
  /** The webhook that has logged its delivery as dropped. */
  readonly droppedBy?: string | undefined;
  /** Set if the stored payload is only an outline. */
  readonly omittedBytes?: number | undefined;
}

export interface KeptEvent extends EventHead {
  readonly position: number;
  readonly bytes: number;
  readonly groups: readonly string[];
  readonly isRecent: boolean;
  readonly holds: number;
}

const POSITION_DIGITS = 17;
/** The keys of an event, and its entries in the index. */
const OVERHEAD_BYTES = 500;
const INDEXED_AT_ONCE = 1_000;

/** Returns a position as text that sorts as the number does. */
export const positionKey = (position: number): string =>
  String(position).padStart(POSITION_DIGITS, '0');

export const emptyKept = (): KeptState => ({
  last: 0,
  oldest: null,
  recentCount: 0,
  recentBytes: 0,
  heldBytes: 0,
  crowdedOut: 0,
});

const idKey = ({ name, id }: Pick<EventHead, 'name' | 'id'>): string =>
  `kept/id/${groupOfFilter({ name, match: { id } })}`;

export class KeptEvents {
  readonly #state: KeptState;
  readonly #storage: VirtualStorage;

  constructor(state: KeptState, storage: VirtualStorage) {
    this.#state = state;
    this.#storage = storage;
  }

  get oldest(): KeptEvent | undefined {
    const { oldest } = this.#state;
    return oldest === null ? undefined : this.get(oldest);
  }

  get isOverfull(): boolean {
    const { recentBytes, recentCount } = this.#state;
    return recentBytes > LIMITS.recentEventBytes || recentCount > LIMITS.recentEvents;
  }

  /** Stores a recent event, and indexes it by its name and for the given shapes. */
  add(head: EventHead, payload: Json, shapes: readonly Shape[], nowMs: number): KeptEvent {
    const state = this.#state;
    const position = Math.max(state.last + 1, Math.floor(nowMs * 1_000));
    const bytes = Buffer.byteLength(JSON.stringify([head, payload])) + OVERHEAD_BYTES;
    state.last = position;
    state.oldest ??= position;
    state.recentCount++;
    state.recentBytes += bytes;
    this.#storage.put(`kept/payload/${position}`, payload);
    this.#storage.put(`kept/recent/${positionKey(position)}`, position);
    this.#storage.put(idKey(head), position);
    const event = { ...head, position, bytes, groups: [], isRecent: true, holds: 0 };
    return this.#index(event, payload, [[], ...shapes]);
  }

  get(position: number): KeptEvent | undefined {
    return this.#storage.get(`kept/head/${position}`) as KeptEvent | undefined;
  }

  payloadOf(position: number): Json {
    return this.#storage.get(`kept/payload/${position}`) ?? null;
  }

  positionOf(event: Pick<EventHead, 'name' | 'id'>): number | undefined {
    return this.#storage.get(idKey(event)) as number | undefined;
  }

  update(event: KeptEvent): KeptEvent {
    this.#storage.put(`kept/head/${event.position}`, event);
    return event;
  }

  /** Returns the first positions in a group that follow `after`. */
  inGroup(group: string, after: number, limit: number): readonly number[] {
    const prefix = `kept/group/${group}/`;
    return this.#storage
      .range({ prefix, start: prefix + positionKey(after + 1), limit })
      .map(([, position]) => Number(position));
  }

  /** Returns the first positions of the events with a name. */
  named(name: string, limit: number): readonly number[] {
    return this.inGroup(groupOfFilter({ name, match: {} }), 0, limit);
  }

  /** Indexes the events with a name for a shape that is new. */
  addShape(name: string, shape: Shape): void {
    const all = groupOfFilter({ name, match: {} });
    for (let page = this.inGroup(all, 0, INDEXED_AT_ONCE); page.length > 0;) {
      for (const event of page.flatMap((position) => this.get(position) ?? []))
        this.#index(event, this.payloadOf(event.position), [shape]);
      page = this.inGroup(all, page.at(-1) ?? 0, INDEXED_AT_ONCE);
    }
  }

  /** Changes the number of holds on an event. Returns the event if that has deleted it. */
  hold(position: number, change: number): KeptEvent | undefined {
    const before = this.get(position);
    if (!before) return undefined;
    const holds = before.holds + change;
    this.#state.heldBytes += before.bytes * (Math.sign(holds) - Math.sign(before.holds));
    return this.#storeOrDelete({ ...before, holds });
  }

  /** Returns the recent events, oldest first. */
  recent(limit: number = LIMITS.recentEvents): readonly KeptEvent[] {
    return this.#recent(limit).flatMap((position) => this.get(position) ?? []);
  }

  /** Ends the time in which an event is recent. */
  expire(event: KeptEvent): void {
    this.#state.recentCount--;
    this.#state.recentBytes -= event.bytes;
    this.#storage.delete(`kept/recent/${positionKey(event.position)}`);
    if (this.#state.oldest === event.position) this.#state.oldest = this.#recent(1)[0] ?? null;
    this.#storeOrDelete({ ...event, isRecent: false });
  }

  /** Removes an event from the index, so that only the waits for which it is held can still get it. */
  hide(event: KeptEvent): KeptEvent {
    for (const group of event.groups)
      this.#storage.delete(`kept/group/${group}/${positionKey(event.position)}`);
    return { ...event, groups: [] };
  }

  #recent(limit: number): readonly number[] {
    return this.#storage
      .range({ prefix: 'kept/recent/', limit })
      .map(([, position]) => Number(position));
  }

  #index(event: KeptEvent, payload: Json, shapes: readonly Shape[]): KeptEvent {
    const { name, position } = event;
    const groups = new Set(shapes.flatMap((shape) => groupOfEvent(name, payload, shape) ?? []));
    const added = groups.difference(new Set(event.groups));
    if (added.size === 0) return event;
    for (const group of added)
      this.#storage.put(`kept/group/${group}/${positionKey(position)}`, position);
    return this.update({ ...event, groups: [...event.groups, ...added] });
  }

  #storeOrDelete(event: KeptEvent): KeptEvent | undefined {
    if (event.isRecent || event.holds > 0) return void this.update(event);
    const { position } = this.hide(event);
    if (this.positionOf(event) === position) this.#storage.delete(idKey(event));
    this.#storage.delete(`kept/payload/${position}`);
    this.#storage.delete(`kept/head/${position}`);
    return event;
  }
}
