/**
 * Paces broadcast hellos and the responses to them. The rate that each member receives does not
 * grow with the cluster, even when all members start or reconnect at once.
 */
import type { Random } from '../../contracts/index.ts';

/**
 * A second hello follows quickly, for nodes that start together. A few more follow while there is
 * no reply, since this may be the first node.
 */
const JOIN_MS = 1_000;
const JOIN_MS_PER_MEMBER = 10;
const JOIN_HELLOS = { always: 2, unanswered: 5 } as const;
/**
 * The cluster size at which the default interval yields two hellos a second. Larger clusters
 * stretch the interval.
 */
const MEMBERS_AT_PAUSE = 20;
/**
 * A member marked dead may only be partitioned, so hellos are sent more often, up to five a second
 * cluster-wide.
 */
const SEEKING_MS = 2_500;
const SEEKING_MS_PER_MEMBER = 200;
/** After a bus outage, hellos are spread over this period. */
const RECONNECT_MS = 200;
const RECONNECT_MS_PER_MEMBER = 10;
/**
 * About this many members respond to an unknown node's hello. The rest learn of it by gossip and
 * handshake on demand.
 */
const RESPONDERS = 5;
/**
 * The burst and rate limit for handshakes with unknown nodes. They matter while few members are
 * known, as at cluster start.
 */
const HANDSHAKE_BURST = 10;
const HANDSHAKES_PER_SECOND = 5;
/**
 * About this many members tell a node that they consider it dead. That node then refutes it to the
 * rest.
 */
const DEATH_NOTIFIERS = 10;

export class Discovery {
  readonly #random: Random;
  readonly #pauseMs: number;
  #nextMs: number;
  /** The theoretical arrival time of the rate limiter (GCRA, ITU-T I.371). */
  #theoreticalArrivalMs = Number.NEGATIVE_INFINITY;
  #hellos = 0;
  #isJoined = false;

  constructor(random: Random, options: { readonly pauseMs: number; readonly nowMs: number }) {
    this.#random = random;
    this.#pauseMs = options.pauseMs;
    this.#nextMs = options.nowMs;
  }

  /** When the next hello is due. */
  get nextMs(): number {
    return this.#nextMs;
  }

  /**
   * Records a sent hello and schedules the next. `isSeeking` is true while some member is marked
   * dead.
   */
  helloSent(nowMs: number, members: number, isSeeking: boolean): void {
    const usualMs = Math.max(this.#pauseMs, (members * this.#pauseMs) / MEMBERS_AT_PAUSE);
    const seekingMs = Math.max(SEEKING_MS, members * SEEKING_MS_PER_MEMBER);
    const joinMs = Math.max(JOIN_MS, members * JOIN_MS_PER_MEMBER);
    const { always, unanswered } = JOIN_HELLOS;
    const isJoining = ++this.#hellos < (this.#isJoined ? always : unanswered);
    const pauseMs = isJoining ? joinMs : isSeeking ? Math.min(usualMs, seekingMs) : usualMs;
    this.#nextMs = nowMs + pauseMs * (0.5 + this.#random.next());
  }

  /** Records that another member has synchronised its view with this node. */
  joined(): void {
    this.#isJoined = true;
  }

  /** Schedules an early hello after the bus reconnects. */
  reconnected(nowMs: number, members: number): void {
    const spreadMs = Math.max(RECONNECT_MS, members * RECONNECT_MS_PER_MEMBER);
    this.#nextMs = Math.min(this.#nextMs, nowMs + this.#random.next() * spreadMs);
  }

  /** Decides whether to consider an unknown node's broadcast. */
  shouldRespond(nowMs: number, members: number): boolean {
    return this.#hasToken(nowMs) && this.#random.next() < RESPONDERS / members;
  }

  /**
   * Takes a token for a handshake with an authenticated node. Returns false if the rate limit is
   * reached.
   */
  admitHandshake(nowMs: number): boolean {
    if (!this.#hasToken(nowMs)) return false;
    this.#theoreticalArrivalMs =
      Math.max(this.#theoreticalArrivalMs, nowMs) + 1_000 / HANDSHAKES_PER_SECOND;
    return true;
  }

  shouldNotifyDead(members: number): boolean {
    return this.#random.next() < DEATH_NOTIFIERS / members;
  }

  #hasToken(nowMs: number): boolean {
    return this.#theoreticalArrivalMs - nowMs < (HANDSHAKE_BURST * 1_000) / HANDSHAKES_PER_SECOND;
  }
}
