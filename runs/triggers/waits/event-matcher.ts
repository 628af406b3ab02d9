/**
 * Brings the events of a tenant and the waits of its runs together, during one turn of its events actor. A wait that has
 * its event gets only a notice, and then asks again, so the payload is stored once however many runs wait for it.
 */
import {
  failure,
  invariant,
  type Json,
  LIMITS,
  type Result,
  success,
  type VirtualStorage,
} from '../../../contracts/index.ts';
import { groupOfFilter, type Shape, shapeKeyOf, shapeOf } from './filters.ts';
import {
  type EventHead,
  emptyKept,
  type KeptEvent,
  KeptEvents,
  type KeptState,
  positionKey,
} from './kept-events.ts';
import type { KeptErasure, WaitAnswer, WaitOwner, WaitRelease, WaitRequest } from './messages.ts';
import { type RegisteredWait, WAIT_BYTES, WaitTable, type WaitTableState } from './wait-table.ts';

export interface MatcherState extends KeptState, WaitTableState {
  /** When the next owners of waits are asked whether they still exist. Null while nothing waits. */
  checkAtMs: number | null;
  /** The last owner that the current round of checks has reached. */
  checked: WaitOwner | null;
}

export interface MatcherParts {
  readonly storage: VirtualStorage;
  readonly nowMs: number;
  /** Sends a notice once the turn is durable. */
  readonly notify: (notice: WaitRelease, traceparent?: string) => void;
  /** Fails if the tenant has no room for this many more bytes. */
  readonly admit: (bytes: number) => Result<void>;
  /** Is told that an event which had reached nobody has reached a wait after all. */
  readonly onLateMatch?: (event: KeptEvent) => void;
}

/** The waits of one group that an event has yet to be given to. */
interface Backlog {
  readonly position: number;
  readonly group: string;
}

/** The most rows of one kind that a turn handles, so that new events need not wait for long. */
const PAGE = 250;
/** A run that crashes as it ends releases no wait, so the owners of all waits are checked at this interval. */
export const OWNER_CHECK_MS = 86_400_000;
const CHECK_PAGE_MS = 1_000;
/** Recent events expire in batches, so that a steady stream of them causes few turns. */
const EXPIRY_SLACK_MS = 60_000;
const RECEIVERS_MAX = 64;
const BACKLOG = 'wait/backlog/';

/** Returns the state of a matcher that has neither events nor waits. */
export const emptyMatcher = (): MatcherState => ({
  ...emptyKept(),
  waitCount: 0,
  checkAtMs: null,
  checked: null,
});

/** Returns the bytes that waits take, with the events that are held for them. */
export const bytesOfWaits = ({ waitCount, heldBytes }: MatcherState): number =>
  waitCount * WAIT_BYTES + heldBytes;

/** The events and waits of one tenant at one time. */
export class EventMatcher {
  readonly #state: MatcherState;
  readonly #parts: MatcherParts;
  readonly #events: KeptEvents;
  readonly #waits: WaitTable;

  constructor(state: MatcherState, parts: MatcherParts) {
    this.#state = state;
    this.#parts = parts;
    this.#events = new KeptEvents(state, parts.storage);
    this.#waits = new WaitTable(state, parts.storage);
  }

  /** When `upkeep` is due next, or undefined if nothing is stored. */
  get upkeepAtMs(): number | undefined {
    if (this.#nextBacklog()) return this.#parts.nowMs;
    const oldestMs = (this.#state.oldest ?? Infinity) / 1_000;
    const expiryMs = Math.ceil(oldestMs) + LIMITS.recentEventMs + EXPIRY_SLACK_MS;
    const atMs = Math.min(expiryMs, this.#state.checkAtMs ?? Infinity);
    return atMs === Infinity ? undefined : atMs;
  }

  /** Takes a new event, and returns whether a run waits for it. */
  offer(head: EventHead, payload: Json): boolean {
    const { storage, nowMs } = this.#parts;
    const event = this.#events.add(head, payload, this.#shapesOf(head.name), nowMs);
    const { position } = event;
    const awaited = event.groups.filter((group) => this.#waits.hasOpen(group));
    if (awaited.length > 0) {
      this.#events.update({ ...event, droppedBy: undefined });
      this.#events.hold(position, awaited.length);
    }
    for (const group of awaited)
      storage.put(`${BACKLOG}${positionKey(position)}/${group}`, { position, group });
    this.#assignBacklog();
    this.#makeRoom();
    return awaited.length > 0;
  }

  /** Returns whether a run waits for events with this name, or has lately done so. */
  isAwaited(name: string): boolean {
    return this.#shapesOf(name).length > 0;
  }

  /** Fails with ARGUMENT_INVALID, or as `admit` does. The turn must then be discarded. */
  wait(request: WaitRequest): Result<WaitAnswer> {
    const registered = this.#waits.get(request);
    if (registered) {
      const { event, group, after } = registered;
      const position = event ?? this.#events.inGroup(group, after, 1)[0];
      return success({ isRegistered: true, ...this.#receive(position, request) });
    }
    const indexed = this.#addShape(request.name, shapeOf(request));
    if (!indexed.ok) return indexed;
    const { run, epoch, step, name, seen, untilMs = Infinity } = request;
    const group = groupOfFilter(request);
    const after = this.#windowOf(request);
    const gap = this.#state.crowdedOut > after && { hasGap: true as const };
    const position = this.#events
      .inGroup(group, after, seen.length + 1)
      .find((each) => !seen.includes(each));
    if (position !== undefined || untilMs <= request.nowMs) {
      this.#dropIdleShapes(name);
      return success({ isRegistered: false, ...gap, ...this.#receive(position, request) });
    }
    const admitted = this.#parts.admit(WAIT_BYTES);
    if (!admitted.ok) return admitted;
    this.#waits.add({ run, epoch, step, name, group, after: this.#state.last });
    this.#state.checkAtMs ??= this.#parts.nowMs + OWNER_CHECK_MS;
    return success({ isRegistered: true, ...gap });
  }

  /** Ends some waits of a run, and returns whether it has more. */
  release({ run, epoch, step }: WaitRelease): boolean {
    const waits =
      step === undefined
        ? this.#waits.ofRun(run, epoch, PAGE)
        : [this.#waits.get({ run, epoch, step }) ?? []].flat();
    this.#delete(waits);
    return waits.length === PAGE;
  }

  #delete(waits: readonly RegisteredWait[]): void {
    for (const wait of waits) {
      this.#waits.delete(wait);
      if (wait.event !== undefined) this.#events.hold(wait.event, -1);
    }
    for (const name of new Set(waits.map((wait) => wait.name))) this.#dropIdleShapes(name);
    if (this.#state.waitCount === 0) Object.assign(this.#state, { checkAtMs: null, checked: null });
  }

  /** Returns whether it must be repeated. An event that is held for another run stays until that has collected it. */
  erase({ runs, label, untilMs = Infinity }: KeptErasure): boolean {
    const erased = new Set(runs);
    for (const event of this.#events.recent()) {
      const hasLabel = label !== undefined && event.labels.includes(label);
      const isSelected = hasLabel && Math.floor(event.position / 1_000) <= untilMs;
      if (isSelected || event.runs.some((run) => erased.has(run)))
        this.#expire(this.#events.hide(event));
    }
    const waits = runs.flatMap((run) => this.#waits.ofRun(run, undefined, PAGE)).slice(0, 4 * PAGE);
    this.#delete(waits);
    return waits.length >= PAGE;
  }

  /** Does one page of each kind of work that is due. */
  upkeep(): void {
    this.#assignBacklog();
    for (const event of this.#events.recent(4 * PAGE))
      if (this.#hasExpired(event)) this.#expire(event);
    if ((this.#state.checkAtMs ?? Infinity) <= this.#parts.nowMs) this.#checkOwners();
  }

  /**
   * Returns the position after which a new wait sees events. The request's time in transit looks like a clock that is
   * ahead, so the window is corrected only towards being wider.
   */
  #windowOf(request: WaitRequest): number {
    const { after, sinceMs, nowMs: sentAtMs } = request;
    const { nowMs } = this.#parts;
    const startMs = sinceMs + Math.min(0, nowMs - sentAtMs);
    const start = after ?? this.#originOf(request) ?? startMs * 1_000 - 1;
    return Math.max(0, Math.floor(start), Math.floor(nowMs - LIMITS.recentEventMs) * 1_000);
  }

  /** Returns the position from which the run of an event looks back, if that event is still kept. */
  #originOf({ origin, name }: WaitRequest): number | undefined {
    const position = origin && this.#events.positionOf(origin);
    // Events of one name keep their order, so that a run never gets the one that started it.
    if (position === undefined || origin?.name === name) return position;
    const { requestedAtMs = Infinity } = this.#events.get(position) ?? {};
    return Math.min(position, requestedAtMs * 1_000 - 1);
  }

  /** Returns the event at a position, unless it came after the wait's deadline. */
  #receive(position: number | undefined, request: WaitRequest): Pick<WaitAnswer, 'event'> {
    const { run, untilMs = Infinity, nowMs: sentAtMs } = request;
    const event = position === undefined ? undefined : this.#events.get(position);
    const latestMs = untilMs + Math.max(0, this.#parts.nowMs - sentAtMs);
    // Before the deadline, a position can only be late because the clock of an earlier owner was ahead.
    if (!event || (untilMs <= sentAtMs && event.position >= (latestMs + 1) * 1_000)) return {};
    const { id, runs, omittedBytes, droppedBy } = event;
    if (droppedBy !== undefined) this.#parts.onLateMatch?.(event);
    const isNew = !runs.includes(run) && runs.length < RECEIVERS_MAX;
    if (isNew || droppedBy !== undefined)
      this.#events.update({ ...event, droppedBy: undefined, runs: [...runs, run] });
    const content =
      omittedBytes === undefined
        ? { payload: this.#events.payloadOf(event.position) }
        : { payload: null, omittedBytes };
    return { event: { position: event.position, id, ...content } };
  }

  #nextBacklog(): readonly [key: string, backlog: Backlog] | undefined {
    // A backlog holds its event, so a tenant without waits is spared the lookup.
    if (this.#state.heldBytes === 0) return undefined;
    const [first] = this.#parts.storage.range({ prefix: BACKLOG, limit: 1 });
    return first && [first[0], first[1] as unknown as Backlog];
  }

  /** Gives events to their waits, oldest event first, so that each wait gets the first one that matches. */
  #assignBacklog(): void {
    for (let left = PAGE, next = this.#nextBacklog(); next; next = this.#nextBacklog()) {
      const [key, { position, group }] = next;
      const waits = this.#waits.before(group, position, left);
      const { traceparent } = this.#events.get(position) ?? {};
      for (const wait of waits) this.#assign(wait, position, traceparent);
      const isDone = waits.length < left;
      if (isDone) this.#parts.storage.delete(key);
      const deleted = this.#events.hold(position, waits.length - Number(isDone));
      if (deleted) this.#dropIdleShapes(deleted.name);
      left -= Math.max(1, waits.length);
      if (left <= 0) return;
    }
  }

  #assign(wait: RegisteredWait, position: number, traceparent: string | undefined): void {
    const { run, epoch, step } = wait;
    this.#waits.assign(wait, position);
    this.#parts.notify({ run, epoch, step }, traceparent);
  }

  #checkOwners(): void {
    const owners = this.#waits.ownersAfter(this.#state.checked, PAGE);
    for (const owner of owners) this.#parts.notify(owner);
    this.#state.checked = owners.at(-1) ?? null;
    const delayMs = owners.length > 0 ? CHECK_PAGE_MS : OWNER_CHECK_MS;
    this.#state.checkAtMs = this.#parts.nowMs + delayMs;
  }

  #makeRoom(): void {
    while (this.#events.isOverfull) {
      const { oldest } = this.#events;
      invariant(oldest, 'events that take room have an oldest one');
      if (!this.#hasExpired(oldest)) this.#state.crowdedOut = oldest.position;
      this.#expire(oldest);
    }
  }

  #hasExpired({ position }: KeptEvent): boolean {
    return position / 1_000 + LIMITS.recentEventMs <= this.#parts.nowMs;
  }

  #expire(event: KeptEvent): void {
    this.#events.expire(event);
    this.#dropIdleShapes(event.name);
  }

  /** All kept events with the name are indexed for these shapes. */
  #shapesOf(name: string): readonly Shape[] {
    return (this.#parts.storage.get(`wait/shapes/${name}`) ?? []) as readonly Shape[];
  }

  #setShapes(name: string, shapes: readonly Shape[]): void {
    if (shapes.length > 0) this.#parts.storage.put(`wait/shapes/${name}`, shapes);
    else this.#parts.storage.delete(`wait/shapes/${name}`);
  }

  #openShapesOf(name: string): readonly Shape[] {
    return this.#shapesOf(name).filter((shape) => this.#waits.hasOpen(shapeKeyOf(name, shape)));
  }

  #addShape(name: string, shape: Shape): Result<void> {
    const known = this.#shapesOf(name);
    const text = JSON.stringify(shape);
    if (known.some((each) => JSON.stringify(each) === text)) return success(undefined);
    const limit = LIMITS.eventMatchShapes;
    const kept = known.length < limit ? known : this.#openShapesOf(name);
    if (kept.length >= limit)
      return failure('ARGUMENT_INVALID', {
        argument: 'match',
        found: `another set of paths, while runs wait for ${name} with ${limit} different sets`,
        expected: 'one of those sets; put what varies into the values, and not into the paths',
      });
    this.#setShapes(name, [...kept, shape]);
    this.#events.addShape(name, shape);
    return success(undefined);
  }

  /** A shape stays while events with its name are kept, because adding it again would read them all. */
  #dropIdleShapes(name: string): void {
    const known = this.#shapesOf(name);
    if (known.length === 0 || this.#events.named(name, 1).length > 0) return;
    const open = this.#openShapesOf(name);
    if (open.length < known.length) this.#setShapes(name, open);
  }
}
