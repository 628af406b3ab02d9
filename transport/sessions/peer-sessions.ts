/**
 * All sessions between one thread and threads of other nodes, over one bus. As in TCP, a three-way
 * handshake ensures that a packet from an earlier incarnation can neither open nor close a session:
 *
 *     hello(from a, to 0) ->   <- hello(from b, to a)   -> anything(from a, to b)
 *
 * A restarted peer is confirmed once it uses the session ID just created for it, which ends the old
 * session. Hellos are signed with the node key. All other packets are encrypted with keys derived
 * from the hellos.
 */
import { type FramePort, LIMITS, type Random, type SkeinError } from '../../contracts/index.ts';
import { backoffDelayMs } from '../backoff.ts';
import { KeyRecheck } from '../identity/known-keys.ts';
import type { DirectPath, DirectPathProvider } from './direct-path.ts';
import { type Hello, keyOf, type Peer, subjectOf, writeHello } from './hello.ts';
import { HelloAdmission } from './hello-admission.ts';
import {
  PACKET,
  PACKET_BYTES_MAX,
  PACKET_FLAG,
  type PacketHead,
  readPacket,
  shortHead,
} from './packet.ts';
import { SEAL_BYTES } from './packet-encryption.ts';
import {
  CLOSED_BY_REMOTE,
  type PeerSessionsOptions,
  type PeerStatus,
} from './peer-sessions-options.ts';
import type { Mismatches, Refusal, RefusalCounts } from './refused-packets.ts';
import { Session } from './session.ts';
import { SessionCipher } from './session-cipher.ts';
import { NO_EPHEMERAL_KEY, newExchangeKey } from './session-keys.ts';
import { WIRE_VERSIONS, type WireRange } from './wire-versions.ts';

interface Entry {
  readonly session: Session;
  readonly guard: SessionCipher;
  readonly listed: KeyRecheck;
  readonly peer: Peer;
  readonly key: string;
  /**
   * Whether this is the peer's current session. A session that was only requested is not confirmed
   * yet.
   */
  isCurrent: boolean;
  /** How long the handshake may take. */
  connectMs: number;
  direct: DirectPath | undefined;
  directSinceMs: number;
  peerOffer: unknown;
}

const HELLO_BACKOFF = { minMs: 50, maxMs: 1_000, jitterRatio: 0.2 };
/** A direct path is dropped after this many retransmission timeouts without progress. */
const DIRECT_TIMEOUTS_MAX = 3;
/** This long after a switch to a direct path, packets sent earlier over the bus have arrived. */
const DIRECT_SETTLED_MS = 1_000;
/**
 * How long an unconfirmed session is kept if the peer has requested it. The peer may have opened its
 * side and sent frames, which would be lost if this side gave up first.
 */
const HALF_OPEN_MS = LIMITS.peerConnectMs + LIMITS.peerSilentMs;
const SESSION_IDS = 2 ** 48;
const SEALED_BYTES_MAX = PACKET_BYTES_MAX + SEAL_BYTES;
/** The hello fields for packets outside any session. */
const NO_SESSION = { direct: null, half: NO_EPHEMERAL_KEY };

/** Manages a thread's encrypted sessions with threads of other nodes. */
export class PeerSessions {
  readonly #options: PeerSessionsOptions;
  readonly #random: Random;
  readonly #byId = new Map<number, Entry>();
  readonly #byPeer = new Map<string, Entry>();
  /** Requested but unconfirmed sessions. Only the newest is kept for each peer. */
  readonly #candidates = new Map<string, Entry>();
  readonly #unsubscribe: () => void;
  readonly #admission: HelloAdmission;
  readonly #wire: WireRange;
  readonly #exchanges: Random;
  /** The sequence number of signed packets: hellos and signed resets. */
  #signed = 0;
  #direct: DirectPathProvider | undefined;

  constructor(options: PeerSessionsOptions) {
    this.#options = options;
    this.#random = options.random.fork('sessions');
    this.#exchanges = options.random.fork('exchange');
    const { bus, cluster, self, clock, identity } = options;
    const subject = subjectOf(cluster, self);
    this.#wire = options.wire ?? WIRE_VERSIONS;
    this.#admission = new HelloAdmission({ subject, book: identity.book, clock, wire: this.#wire });
    this.#unsubscribe = bus.subscribe(subject, (packet) => this.#receive(packet));
    bus.onReturn(() => {
      for (const { session, direct } of this.#byPeer.values()) if (!direct) session.pathChanged();
    });
  }

  useDirect(direct: DirectPathProvider): void {
    this.#direct = direct;
  }

  /** Returns the session with a peer, opening one if necessary. */
  open(peer: Peer): FramePort {
    const known = this.#byPeer.get(keyOf(peer));
    if (known) return known.session;
    const entry = this.#takeCandidate(keyOf(peer)) ?? this.#newEntry(peer);
    this.#makeCurrent(entry);
    this.#retryHello(entry, 1, this.#options.clock.monotonicMs());
    return entry.session;
  }

  /**
   * Handles a packet from a session's direct path. It has no packet encryption there, and must
   * belong to that session.
   */
  receiveDirect(id: number, packet: Uint8Array): void {
    const head = readPacket(packet);
    const entry = this.#byId.get(id);
    if (head?.to !== id || !entry || !belongsTo(entry, head)) return this.#refuse('stale', entry);
    if (!this.#isListed(entry)) return this.#refuse('wrong key', entry);
    this.#deliver(entry, head, packet);
  }

  /** Returns the wire version mismatches, by node ID and thread. */
  mismatches(): Mismatches {
    return this.#options.refused.mismatches();
  }

  /** Returns the number of rejected packets, by reason. */
  refused(): RefusalCounts {
    return this.#options.refused.totals();
  }

  /** Routes the session's packets over `path`. Returns false if the session has ended. */
  attach(id: number, path: DirectPath): boolean {
    const entry = this.#byId.get(id);
    if (!entry) return false;
    entry.direct?.close();
    entry.direct = path;
    entry.directSinceMs = this.#options.clock.monotonicMs();
    return true;
  }

  /** Falls back to the bus after `path` has closed. */
  detach(id: number, path: DirectPath): void {
    const entry = this.#byId.get(id);
    if (entry?.direct === path) this.#dropDirect(entry);
  }

  status(): readonly PeerStatus[] {
    return [...this.#byPeer.values()].map(({ peer, session, direct }) => ({
      ...peer,
      path: session.isOpen ? (direct?.kind ?? 'nats') : 'opening',
      backlogBytes: session.backlogBytes(),
    }));
  }

  async close(): Promise<void> {
    this.#unsubscribe();
    for (const { session } of [...this.#byId.values()]) session.close();
    await this.#direct?.close();
  }

  // --- packets ----------------------------------------------------------------------------------------------------

  /** Invalid or unauthenticated packets are counted and dropped without a reply. */
  #receive(bytes: Uint8Array): void {
    if (bytes.byteLength > SEALED_BYTES_MAX) return this.#refuse('too large');
    const head = readPacket(bytes);
    if (!head) return this.#refuse('malformed');
    const isReset = head.kind === PACKET.reset;
    if (head.kind === PACKET.hello || (isReset && (head.flags & PACKET_FLAG.signed) !== 0)) {
      return this.#receiveSigned(head, bytes);
    }
    const entry = this.#byId.get(head.to);
    if (!entry || !belongsTo(entry, head)) return this.#refuse('stale', entry);
    if (!this.#isListed(entry)) return this.#refuse('wrong key', entry);
    const opened = entry.guard.open(bytes);
    if (typeof opened === 'string') return this.#refuse(opened, entry);
    this.#confirm(entry);
    if (head.kind === PACKET.data) this.#dropStaleDirect(entry);
    this.#deliver(entry, head, opened);
  }

  #deliver({ session }: Entry, head: PacketHead, packet: Uint8Array): void {
    if (head.kind === PACKET.reset) session.end(CLOSED_BY_REMOTE);
    else if (head.kind === PACKET.data || head.kind === PACKET.ack) session.receive(head, packet);
  }

  #receiveSigned(head: PacketHead, packet: Uint8Array): void {
    const admission = this.#admission.admit(head, packet);
    if (!('hello' in admission)) {
      if ('from' in admission) return this.#mismatched(head, admission.from, admission.error);
      if ('isUnwanted' in admission) return;
      return this.#options.refused.count(admission.refusal, admission.sender);
    }
    const { hello } = admission;
    if (head.kind === PACKET.hello) return this.#receiveHello(head, hello);
    const entry = this.#byId.get(head.to);
    if (entry && belongsTo(entry, head) && entry.key === keyOf(hello))
      entry.session.end(CLOSED_BY_REMOTE);
  }

  /**
   * Records a version mismatch. An initiator gets a hello with this node's versions, so that it can
   * report the mismatch too.
   */
  #mismatched({ kind, from, to }: PacketHead, hello: Hello, error: SkeinError): void {
    this.#options.refused.mismatch(keyOf(hello), error);
    if (kind !== PACKET.hello) return;
    const entry = this.#byId.get(to);
    if (to === 0) this.#sendSigned(hello, shortHead(PACKET.hello, { from: 0, to: from }));
    else if (entry?.key === keyOf(hello)) entry.session.end(error.message);
  }

  /**
   * Returns whether the peer is still on the member list. If not, its session is ended on every
   * path.
   */
  #isListed({ listed, peer, guard, session, key }: Entry): boolean {
    if (listed.isStillTrusted(peer.node, guard.otherKey)) return true;
    this.#options.timers.immediate(() => session.end(`${key} is no longer a member`));
    return false;
  }

  #refuse(reason: Refusal, entry?: Entry): void {
    this.#options.refused.count(reason, entry?.key);
  }

  // --- handshake

  /**
   * Adopts a session that the peer has requested. In a simultaneous open, both sides must settle on
   * one session, or the second would end the first and discard its queue. The remote ID is cleared
   * and requested again, because a stale hello also creates a candidate.
   */
  #takeCandidate(key: string): Entry | undefined {
    const candidate = this.#candidates.get(key);
    if (!candidate) return undefined;
    this.#candidates.delete(key);
    candidate.session.remoteId = 0;
    return candidate;
  }

  #newEntry(peer: Peer): Entry {
    const { clock, timers, bus, cluster } = this.#options;
    const subject = subjectOf(cluster, peer);
    const session = new Session(this.#newId(), {
      clock,
      timers,
      send: (packet) => {
        if (!this.#isListed(entry)) return;
        if (entry.direct) entry.direct.send(packet);
        else bus.publish(subject, entry.guard.seal(packet));
      },
      isAway: () => entry.direct === undefined && !bus.isConnected(),
      probe: (timeouts) => {
        if (timeouts >= DIRECT_TIMEOUTS_MAX) this.#dropDirect(entry);
        this.#hello(entry);
      },
      ended: () => this.#ended(entry),
    });
    const key = keyOf(peer);
    const { self, identity } = this.#options;
    const { publicKey } = identity.key;
    const wire = this.#wire;
    const own = { id: session.id, subject: subjectOf(cluster, self), publicKey, wire };
    const entry: Entry = {
      session,
      guard: new SessionCipher(newExchangeKey(this.#exchanges), own),
      listed: new KeyRecheck(identity.book, clock),
      peer,
      key,
      isCurrent: false,
      connectMs: LIMITS.peerConnectMs,
      direct: undefined,
      directSinceMs: 0,
      peerOffer: undefined,
    };
    this.#byId.set(session.id, entry);
    return entry;
  }

  #newId(): number {
    const id = 1 + Math.floor(this.#random.next() * (SESSION_IDS - 1));
    return this.#byId.has(id) ? this.#newId() : id;
  }

  #retryHello(entry: Entry, attempt: number, startedMs: number): void {
    const { session } = entry;
    if (session.isOpen || session.isOver) return;
    const { clock, timers } = this.#options;
    const waitedMs = clock.monotonicMs() - startedMs;
    if (waitedMs >= entry.connectMs) {
      return session.end(`${entry.key} did not respond within ${Math.round(waitedMs)} ms`);
    }
    this.#hello(entry);
    const delayMs = backoffDelayMs(HELLO_BACKOFF, attempt, this.#random);
    timers.after(delayMs, () => this.#retryHello(entry, attempt + 1, startedMs));
  }

  #hello({ session, peer, guard }: Entry): void {
    const facts = { id: session.id, remoteId: session.remoteId, peer };
    const head = shortHead(PACKET.hello, { from: session.id, to: session.remoteId });
    this.#sendSigned(peer, head, { direct: this.#direct?.offer(facts) ?? null, half: guard.half });
  }

  /** Signed packets always use the bus, which reaches the peer's current incarnation. */
  #sendSigned(
    peer: Peer,
    head: PacketHead,
    fields: Pick<Hello, 'direct' | 'half'> = NO_SESSION,
  ): void {
    const { self, identity, bus, cluster, epoch } = this.#options;
    const { key } = identity;
    const subject = subjectOf(cluster, peer);
    const hello = { ...self, ...fields, epoch, key: key.publicKey, wire: this.#wire };
    bus.publish(subject, writeHello({ ...head, seq: ++this.#signed }, hello, { key, subject }));
  }

  #receiveHello(head: PacketHead, hello: Hello): void {
    const peer = { node: hello.node, thread: hello.thread };
    if (head.to === 0) return this.#onSessionRequest(head.from, peer, hello);
    const entry = this.#byId.get(head.to);
    if (!entry || entry.key !== keyOf(peer)) return this.#sendReset(head, peer);
    const { session } = entry;
    if (session.isOpen && session.remoteId !== head.from) return;
    if (!this.#agreeKeys(entry, head.from, hello)) return;
    this.#confirm(entry);
    session.answerProbe();
  }

  /** Derives the session keys from a hello. Returns false if key agreement fails. */
  #agreeKeys(entry: Entry, from: number, { key: publicKey, half, direct, wire }: Hello): boolean {
    const { cluster } = this.#options;
    const other = { id: from, subject: subjectOf(cluster, entry.peer), publicKey, half, wire };
    if (!entry.guard.deriveKeys(other)) {
      this.#refuse('wrong key', entry);
      return false;
    }
    entry.session.remoteId = from;
    entry.peerOffer = direct;
    return true;
  }

  /**
   * Handles a request for a session. A replayed request is harmless, because it is never confirmed.
   */
  #onSessionRequest(from: number, peer: Peer, hello: Hello): void {
    const key = keyOf(peer);
    const current = this.#byPeer.get(key);
    if (current && (current.session.remoteId === from || !current.session.isOpen)) {
      return this.#answerRequest(current, from, hello);
    }
    let candidate = this.#candidates.get(key);
    if (candidate?.session.remoteId !== from) {
      candidate?.session.end('a newer session request replaced it');
      if (this.#byId.size >= LIMITS.peerSessions) {
        return this.#options.refused.count('too many', key);
      }
      candidate = this.#newEntry(peer);
      this.#candidates.set(key, candidate);
      this.#dropLater(candidate);
    }
    this.#answerRequest(candidate, from, hello);
  }

  #answerRequest(entry: Entry, from: number, hello: Hello): void {
    if (!this.#agreeKeys(entry, from, hello)) return;
    entry.connectMs = HALF_OPEN_MS;
    this.#hello(entry);
  }

  #dropLater(candidate: Entry): void {
    this.#options.timers.after(HALF_OPEN_MS, () => {
      if (!candidate.isCurrent) candidate.session.end('the handshake was not completed');
    });
  }

  /** Opens the session: the peer has used the ID created for it, which proves that it is live. */
  #confirm(entry: Entry): void {
    const { session, peer, key, guard } = entry;
    if (session.isOpen || session.isOver) return;
    if (!entry.isCurrent) {
      this.#candidates.delete(key);
      this.#byPeer.get(key)?.session.end(`${key} restarted`);
      this.#makeCurrent(entry);
      this.#options.onPeer(peer, session);
    }
    session.open(session.remoteId);
    const facts = { id: session.id, remoteId: session.remoteId, peer };
    this.#direct?.opened(facts, entry.peerOffer, guard.directKey);
  }

  #makeCurrent(entry: Entry): void {
    entry.isCurrent = true;
    this.#byPeer.set(entry.key, entry);
  }

  /**
   * The peer is sending over the bus again, so the direct path is probably broken in both
   * directions.
   */
  #dropStaleDirect(entry: Entry): void {
    const sinceMs = this.#options.clock.monotonicMs() - entry.directSinceMs;
    if (sinceMs > DIRECT_SETTLED_MS) this.#dropDirect(entry);
  }

  /** Closes the direct path and retransmits unacknowledged packets over the bus. */
  #dropDirect(entry: Entry): void {
    const { direct } = entry;
    if (!direct) return;
    entry.direct = undefined;
    direct.close();
    entry.session.pathChanged();
  }

  #sendReset({ from, to }: PacketHead, peer: Peer): void {
    const head = { ...shortHead(PACKET.reset, { from: to, to: from }), flags: PACKET_FLAG.signed };
    this.#sendSigned(peer, head);
  }

  #ended(entry: Entry): void {
    const { session, key, peer } = entry;
    this.#byId.delete(session.id);
    if (this.#byPeer.get(key) === entry) this.#byPeer.delete(key);
    if (this.#candidates.get(key) === entry) this.#candidates.delete(key);
    this.#direct?.ended({ id: session.id, remoteId: session.remoteId, peer });
    entry.direct?.close();
    entry.direct = undefined;
  }
}

const belongsTo = ({ session }: Entry, { from }: PacketHead): boolean =>
  from !== 0 && session.remoteId === from;
