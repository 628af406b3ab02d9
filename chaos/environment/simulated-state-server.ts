/**
 * The server of the simulated shared state and its connections. It can be down, be partitioned from
 * a member, drop requests and replies, and lose acknowledged writes. Data in transit is lost when a
 * connection breaks.
 */
import type { Random } from '../../contracts/index.ts';
import { LogStream, StateBucket } from '../../store/index.ts';
import type { SimulatedTime } from './simulated-clock.ts';
import type { SimulatedLife } from './simulated-life.ts';
import { type ProposalsEnd, SimulatedQuorum } from './simulated-quorum.ts';

export interface StateFaults {
  /** Loss rates from 0 to 1. A request whose reply is lost has still been applied. */
  requestLoss: number;
  answerLoss: number;
  /**
   * The one-way latency is `delayMs` plus up to `jitterMs`. Each member's messages stay in order,
   * as on one connection.
   */
  delayMs: number;
  jitterMs: number;
  /**
   * The maximum lag of a watch. A watcher never sees a value that was overwritten during the lag.
   */
  watchLagMs: number;
  /** How long a caller waits for a reply. */
  timeoutMs: number;
  /**
   * Writes younger than this can be lost in a crash. JetStream flushes to disk every two minutes.
   */
  flushMs: number;
}

/** A FIFO queue of messages in transit, with the arrival time of the last one. */
export interface Lane {
  atMs: number;
  readonly waiting: (() => void)[];
}

export const emptyLane = (): Lane => ({ atMs: 0, waiting: [] });

export interface Member {
  readonly name: string;
  readonly life: SimulatedLife;
  readonly requests: Lane;
  readonly answers: Lane;
}

/** A listener that is notified when a member's connection breaks. */
export interface ConnectionListener {
  readonly member: string;
  readonly broken: (by: 'server' | 'cut') => void;
}

/** A request that the stream of the partitions has served. `code` is set if it failed. */
export interface LogRequest {
  readonly member: string;
  readonly operation: string;
  readonly log: string;
  readonly code: string | undefined;
}

export class SimulatedStateServer {
  readonly bucket = new StateBucket();
  readonly logs = { partitions: new LogStream(), data: new LogStream(), nodes: new LogStream() };
  readonly quorums = {
    state: new SimulatedQuorum(),
    partitions: new SimulatedQuorum(),
    data: new SimulatedQuorum(),
    nodes: new SimulatedQuorum(),
  };
  readonly listeners = new Set<ConnectionListener>();
  readonly logListeners: ((request: LogRequest) => void)[] = [];
  readonly crashListeners: (() => () => void)[] = [];
  readonly counts = { requests: 0, requestsLost: 0, answersLost: 0, cut: 0, writesLost: 0 };
  readonly time: SimulatedTime;
  readonly faults: StateFaults;
  readonly #random: Random;
  readonly #cuts = new Set<{ readonly member: string }>();
  readonly #stalled = new Map<string, (() => void)[]>();
  #isDown = false;
  #starts = 0;

  constructor(time: SimulatedTime, random: Random, faults: StateFaults) {
    this.time = time;
    this.#random = random;
    this.faults = faults;
  }

  get isDown(): boolean {
    return this.#isDown;
  }

  setDown(isDown: boolean): void {
    if (isDown === this.#isDown) return;
    this.#isDown = isDown;
    this.#starts++;
    if (!isDown) return;
    this.#resetQuorums();
    for (const listener of [...this.listeners]) listener.broken('server');
  }

  crash(lostWrites: number): number {
    this.setDown(true);
    this.bucket.flush(this.time.clock.monotonicMs() - this.faults.flushMs);
    const afterwards = this.crashListeners.map((listener) => listener());
    const lost = this.bucket.rollBack(lostWrites);
    this.counts.writesLost += lost;
    // Each stream has files of its own, so each loses a different amount.
    for (const stream of lostWrites > 0 ? Object.values(this.logs) : [])
      stream.rollBack(Math.floor(this.#random.next() ** 2 * (lostWrites + 1)));
    for (const listener of afterwards) listener();
    return lost;
  }

  /** Partitions a member from the server. Returns a function that heals the partition. */
  cut(member: string): () => void {
    const cut = { member };
    this.#cuts.add(cut);
    for (const listener of [...this.listeners])
      if (listener.member === member) listener.broken('cut');
    return () => void this.#cuts.delete(cut);
  }

  /** Holds back a member's requests. Returns a function that delivers them in order. */
  stall(member: string): () => void {
    if (this.#stalled.has(member)) return () => undefined;
    const held: (() => void)[] = [];
    this.#stalled.set(member, held);
    return () => {
      this.#stalled.delete(member);
      for (const deliver of held) deliver();
    };
  }

  loseQuorum(streams: 'all' | 'data'): (end: ProposalsEnd) => void {
    const quorums = streams === 'all' ? Object.values(this.quorums) : [this.quorums.data];
    const ends = quorums.map((quorum) => quorum.lose());
    return (end) => {
      for (const each of ends) each(end);
    };
  }

  #resetQuorums(): void {
    for (const quorum of Object.values(this.quorums)) quorum.reset();
  }

  heal(): void {
    this.#resetQuorums();
    this.#cuts.clear();
    this.setDown(false);
  }

  /**
   * Delivers a request to the server. `arrive` receives the incarnation of the server that accepted
   * it.
   */
  toServer(member: Member, arrive: (start: number) => void): void {
    this.counts.requests++;
    const isLost = this.#random.next() < this.faults.requestLoss;
    if (isLost) this.counts.requestsLost++;
    const start = this.#starts;
    const deliver = (): void => {
      if (this.#isOpen(member, start)) arrive(start);
      else this.counts.cut++;
    };
    this.#after(member.requests, () => {
      if (isLost) return;
      const held = this.#stalled.get(member.name);
      if (held) held.push(deliver);
      else deliver();
    });
  }

  /** Delivers a message to the member, or calls `lost`. */
  toMember(
    member: Member,
    way: { readonly start: number; readonly lane: Lane },
    arrive: () => void,
    lost: () => void = () => undefined,
  ): void {
    const isLost = this.#random.next() < this.faults.answerLoss;
    if (isLost) this.counts.answersLost++;
    this.#after(way.lane, () => {
      if (!isLost && this.#isOpen(member, way.start)) return member.life.act(arrive);
      if (!isLost) this.counts.cut++;
      lost();
    });
  }

  #isOpen({ name }: Member, start: number): boolean {
    if (this.#isDown || start !== this.#starts) return false;
    for (const { member } of this.#cuts) if (member === name) return false;
    return true;
  }

  /** Delays a watch notification at the server. */
  afterLag(lane: Lane, then: () => void): void {
    const { watchLagMs } = this.faults;
    if (watchLagMs === 0 && lane.waiting.length === 0) then();
    else this.#queue(lane, this.#random.next() * watchLagMs, then);
  }

  #after(lane: Lane, then: () => void): void {
    const { delayMs, jitterMs } = this.faults;
    this.#queue(lane, delayMs + this.#random.next() * jitterMs, then);
  }

  #queue(lane: Lane, takenMs: number, then: () => void): void {
    const nowMs = this.time.clock.monotonicMs();
    lane.atMs = Math.max(lane.atMs, nowMs + takenMs);
    lane.waiting.push(then);
    this.time.timers.after(lane.atMs - nowMs, () => lane.waiting.shift()?.());
  }
}
