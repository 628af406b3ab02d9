/**
 * Authenticated datagrams between nodes, sent once and never retransmitted. They suit protocols
 * such as gossip, which repeat themselves and must not block. As in sessions, signed hellos
 * establish the keys and all other packets are encrypted:
 *
 *     hello(from a, to 0) ->   <- hello(from b, to a)   -> sealed(from a, to b)
 *
 * A peer is confirmed ("met") once it uses the ID just created for it, so replayed packets have no
 * effect, including those of earlier incarnations. A signed broadcast hello announces a node but
 * confirms nothing. A receiver may respond to it by starting a handshake.
 */
import {
  type Clock,
  LIMITS,
  type NodeId,
  type PacketBus,
  type Random,
  type SkeinError,
  type Timers,
} from '../../contracts/index.ts';
import { type Identity, KeyRecheck } from '../identity/known-keys.ts';
import { type Hello, keyOf, type Peer, writeHello } from './hello.ts';
import { type BroadcastContext, HelloAdmission } from './hello-admission.ts';
import {
  newPacket,
  PACKET,
  PACKET_BYTES_MAX,
  PACKET_HEAD_BYTES,
  type PacketHead,
  readPacket,
  shortHead,
} from './packet.ts';
import { SEAL_BYTES } from './packet-encryption.ts';
import type { RefusedPackets } from './refused-packets.ts';
import { SessionCipher } from './session-cipher.ts';
import { NO_EPHEMERAL_KEY, newExchangeKey } from './session-keys.ts';
import { WIRE_VERSIONS, type WireRange } from './wire-versions.ts';

/**
 * What to do with a broadcast: ignore it, accept its payload (`hear`) or start a handshake
 * (`meet`).
 */
export type BroadcastUse = 'none' | 'hear' | 'meet';

export interface DatagramEvents {
  /**
   * Decides what to do with a broadcast before its signature is verified. `hear` applies only if
   * the sender's current incarnation is confirmed (`isMet`). `meet` starts a handshake, which
   * proves that the sender is live. The default is `hear` where possible, and otherwise `meet`.
   */
  readonly useOf?: (node: NodeId, payload: unknown, isMet: boolean) => BroadcastUse;
  /** Whether to start a handshake with the sender of an authentic broadcast. Defaults to always. */
  readonly isWelcome?: (node: NodeId) => boolean;
  /** Called when a handshake completes. The node's packets are accepted from then on. */
  readonly onConfirmed: (node: NodeId) => void;
  readonly onPacket: (node: NodeId, body: Uint8Array) => void;
  /**
   * Called with the payload of a broadcast from a confirmed node. Without it, the broadcast subject
   * is not subscribed to.
   */
  readonly onBroadcast?: (node: NodeId, payload: unknown) => void;
}

export interface SealedDatagramsOptions extends DatagramEvents {
  readonly self: Peer;
  readonly identity: Identity;
  /**
   * This thread's incarnation, which increases with each restart. Hellos from earlier ones are
   * rejected.
   */
  readonly epoch: number;
  /** Returns the subject of one node, or the broadcast subject. */
  readonly subjectOf: (node: NodeId | 'all') => string;
  readonly bus: PacketBus;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly refused: RefusedPackets;
  /** Defaults to the wire versions of this build. */
  readonly wire?: WireRange;
}

interface Entry {
  readonly id: number;
  readonly node: NodeId;
  readonly guard: SessionCipher;
  readonly listed: KeyRecheck;
  /** Packets that wait for the handshake, oldest first. */
  readonly waiting: Uint8Array[];
  remoteId: number;
  /** The remote incarnation. */
  epoch: number;
  isMet: boolean;
  helloAtMs: number;
  /** The number of packets sent since the last one was received. */
  unanswered: number;
}

const WAITING_MAX = 4;
/**
 * Allows for one reply and one request. A peer that stays silent may have restarted, so it gets a
 * new hello.
 */
const UNANSWERED_MAX = 2;
const HELLO_RETRY_MS = 250;
const HELLO_ATTEMPTS = 3;
const SESSION_IDS = 2 ** 48;
const SEALED_BYTES_MAX = PACKET_BYTES_MAX + SEAL_BYTES;
const EMPTY_BODY = new Uint8Array(0);

/** Sends signed and encrypted datagrams over an untrusted bus. */
export class SealedDatagrams {
  readonly #options: SealedDatagramsOptions;
  readonly #random: Random;
  readonly #exchanges: Random;
  readonly #admission: HelloAdmission;
  readonly #wire: WireRange;
  readonly #byId = new Map<number, Entry>();
  readonly #byNode = new Map<NodeId, Entry>();
  /** Requested but unconfirmed handshakes. Only the newest is kept for each node. */
  readonly #candidates = new Map<NodeId, Entry>();
  readonly #unsubscribes: readonly (() => void)[];
  readonly counts = { sentPackets: 0, sentBytes: 0 };
  #signed = 0;

  constructor(options: SealedDatagramsOptions) {
    this.#options = options;
    this.#random = options.random.fork('datagrams');
    this.#exchanges = options.random.fork('datagram exchange');
    const { bus, subjectOf, self, identity, clock } = options;
    const [own, all] = [subjectOf(self.node), subjectOf('all')];
    this.#wire = options.wire ?? WIRE_VERSIONS;
    this.#admission = new HelloAdmission({
      subject: own,
      book: identity.book,
      clock,
      wire: this.#wire,
    });
    this.#unsubscribes = [
      bus.subscribe(own, (packet) => this.#receive(packet)),
      ...(options.onBroadcast
        ? [bus.subscribe(all, (packet) => this.#receiveBroadcast(packet, all))]
        : []),
    ];
  }

  /** Sends a datagram once. Until the handshake completes, the latest four datagrams are queued. */
  send(node: NodeId, body: Uint8Array): void {
    const entry = this.#byNode.get(node) ?? this.#open(node);
    if (!entry || !this.#isListed(entry)) return;
    if (!entry.isMet) {
      entry.waiting.push(body);
      if (entry.waiting.length > WAITING_MAX) entry.waiting.shift();
      return;
    }
    this.#seal(entry, body);
    const sinceMs = this.#options.clock.monotonicMs() - entry.helloAtMs;
    if (++entry.unanswered > UNANSWERED_MAX && sinceMs >= HELLO_RETRY_MS) this.#hello(entry);
  }

  /**
   * Sends a signed broadcast. Only nodes that have completed a handshake with this one accept the
   * payload.
   */
  broadcast(payload: unknown): void {
    const { subjectOf } = this.#options;
    const head = shortHead(PACKET.hello, { from: 0, to: 0 });
    this.#sign(subjectOf('all'), head, { direct: payload, half: NO_EPHEMERAL_KEY });
  }

  /** Discards the keys agreed with an incarnation of the node older than `epoch`. */
  forgetEarlier(node: NodeId, epoch: number): void {
    const entry = this.#byNode.get(node);
    if (entry?.isMet && entry.epoch < epoch) this.#remove(entry);
  }

  close(): void {
    for (const end of this.#unsubscribes) end();
    this.#byId.clear();
    this.#byNode.clear();
    this.#candidates.clear();
  }

  /** Returns whether the node is still on the member list, and discards its entry if not. */
  #isListed(entry: Entry): boolean {
    if (entry.listed.isStillTrusted(entry.node, entry.guard.otherKey)) return true;
    this.#remove(entry);
    return false;
  }

  // --- packets

  #receive(bytes: Uint8Array): void {
    const { refused } = this.#options;
    if (bytes.byteLength > SEALED_BYTES_MAX) return refused.count('too large');
    const head = readPacket(bytes);
    if (!head) return refused.count('malformed');
    if (head.kind === PACKET.hello) {
      const hello = this.#admit(head, bytes);
      if (hello) this.#receiveHello(head, hello);
      return;
    }
    if (head.kind !== PACKET.data && head.kind !== PACKET.ack) return refused.count('malformed');
    const entry = this.#byId.get(head.to);
    if (!entry || head.from === 0 || entry.remoteId !== head.from) return refused.count('stale');
    if (!this.#isListed(entry)) return refused.count('wrong key', entry.node);
    const opened = entry.guard.open(bytes);
    const name = keyOf({ node: entry.node, thread: this.#options.self.thread });
    if (typeof opened === 'string') return refused.count(opened, name);
    entry.unanswered = 0;
    this.#confirm(entry);
    const body = opened.subarray(PACKET_HEAD_BYTES);
    if (head.kind === PACKET.data) this.#options.onPacket(entry.node, body);
    else if (body.byteLength > 0) refused.count('malformed', name);
  }

  #receiveBroadcast(bytes: Uint8Array, subject: string): void {
    const { refused, onBroadcast: onCall } = this.#options;
    if (bytes.byteLength > SEALED_BYTES_MAX) return refused.count('too large');
    const head = readPacket(bytes);
    if (!head || head.kind !== PACKET.hello || head.from !== 0 || head.to !== 0) {
      return refused.count('malformed');
    }
    const { useOf, isWelcome } = this.#options;
    let use: BroadcastUse = 'none';
    const isWanted = ({ node, epoch, direct }: Hello): boolean => {
      const isMet = this.#isMet(node, epoch);
      use = useOf?.(node, direct, isMet) ?? (isMet ? 'hear' : 'meet');
      return use === 'meet' || (use === 'hear' && isMet);
    };
    const hello = this.#admit(head, bytes, { subject, isWanted });
    if (!hello) return;
    if ((use as BroadcastUse) === 'hear') return onCall?.(hello.node, hello.direct);
    if (isWelcome?.(hello.node) === false) return;
    const entry = this.#byNode.get(hello.node);
    if (!entry) this.#open(hello.node);
    else this.#hello(entry.isMet ? this.#candidate(hello.node) : entry);
  }

  #isMet(node: NodeId, epoch: number): boolean {
    const entry = this.#byNode.get(node);
    return entry?.isMet === true && entry.epoch === epoch;
  }

  #admit(head: PacketHead, bytes: Uint8Array, call?: BroadcastContext): Hello | undefined {
    const { refused, self } = this.#options;
    const admission = this.#admission.admit(head, bytes, call);
    if ('isUnwanted' in admission) return undefined;
    if (!('hello' in admission)) {
      if ('from' in admission) this.#mismatched(head, admission.from, admission.error);
      else refused.count(admission.refusal, admission.sender);
      return undefined;
    }
    const { hello } = admission;
    if (hello.thread === self.thread && hello.node !== self.node) return hello;
    refused.count(hello.node === self.node ? 'replayed' : 'malformed', keyOf(hello));
    return undefined;
  }

  /**
   * Records a version mismatch. The sender of a handshake request or a first broadcast gets a hello
   * with this node's versions, so that it can report the mismatch too.
   */
  #mismatched({ from, to }: PacketHead, hello: Hello, error: SkeinError): void {
    const isNew = this.#options.refused.mismatch(keyOf(hello), error);
    if (to !== 0 || hello.node === this.#options.self.node || (from === 0 && !isNew)) return;
    const head = shortHead(PACKET.hello, { from: 0, to: from });
    this.#sign(this.#options.subjectOf(hello.node), head, { direct: null, half: NO_EPHEMERAL_KEY });
  }

  #receiveHello({ from, to }: PacketHead, hello: Hello): void {
    if (from === 0) return this.#options.refused.count('malformed', keyOf(hello));
    const entry = this.#byId.get(to);
    if (!entry || entry.node !== hello.node) return this.#onHandshakeRequest(from, hello);
    if (entry.isMet) {
      // The hello is either a liveness check or from a restarted peer.
      if (entry.remoteId === from) this.#sendAck(entry);
      else this.#onHandshakeRequest(from, hello);
      return;
    }
    if (!this.#exchangeWith(entry, from, hello)) return;
    const isAwaited = entry.waiting.length > 0;
    this.#confirm(entry);
    // Only an encrypted packet confirms this side to the peer.
    if (!isAwaited) this.#sendAck(entry);
  }

  /** Handles a handshake request. A replayed request is harmless, because it is never confirmed. */
  #onHandshakeRequest(from: number, hello: Hello): void {
    const { node } = hello;
    const current = this.#byNode.get(node);
    const isCurrent = current && (!current.isMet || current.remoteId === from);
    const entry = isCurrent ? current : current ? this.#candidate(node) : this.#addEntry(node);
    if (entry && this.#exchangeWith(entry, from, hello)) this.#hello(entry);
  }

  // --- peer entries

  /** Returns undefined if the node limit has been reached. */
  #addEntry(node: NodeId): Entry | undefined {
    if (this.#byNode.size >= LIMITS.clusterNodes) {
      this.#options.refused.count('too many', node);
      return undefined;
    }
    const entry = this.#newEntry(node);
    this.#byNode.set(node, entry);
    return entry;
  }

  #open(node: NodeId): Entry | undefined {
    const entry = this.#addEntry(node);
    if (entry) this.#retryHello(entry, HELLO_ATTEMPTS);
    return entry;
  }

  #retryHello(entry: Entry, attempts: number): void {
    if (entry.isMet || attempts === 0 || this.#byId.get(entry.id) !== entry) return;
    this.#hello(entry);
    this.#options.timers.after(HELLO_RETRY_MS, () => this.#retryHello(entry, attempts - 1));
  }

  #candidate(node: NodeId): Entry {
    const known = this.#candidates.get(node);
    if (known) return known;
    const entry = this.#newEntry(node);
    this.#candidates.set(node, entry);
    return entry;
  }

  #newEntry(node: NodeId): Entry {
    const { self, identity, subjectOf, timers, clock } = this.#options;
    const id = this.#newId();
    const { publicKey } = identity.key;
    const own = { id, subject: subjectOf(self.node), publicKey, wire: this.#wire };
    const entry: Entry = {
      id,
      node,
      guard: new SessionCipher(newExchangeKey(this.#exchanges), own),
      listed: new KeyRecheck(identity.book, clock),
      waiting: [],
      remoteId: 0,
      epoch: 0,
      isMet: false,
      helloAtMs: Number.NEGATIVE_INFINITY,
      unanswered: 0,
    };
    this.#byId.set(id, entry);
    timers.after(LIMITS.peerConnectMs, () => entry.isMet || this.#remove(entry));
    return entry;
  }

  #newId(): number {
    const id = 1 + Math.floor(this.#random.next() * (SESSION_IDS - 1));
    return this.#byId.has(id) ? this.#newId() : id;
  }

  #exchangeWith(entry: Entry, from: number, { key, half, epoch, wire }: Hello): boolean {
    const subject = this.#options.subjectOf(entry.node);
    const other = { id: from, subject, publicKey: key, half, wire };
    if (!entry.guard.deriveKeys(other)) {
      this.#options.refused.count('wrong key', entry.node);
      return false;
    }
    entry.remoteId = from;
    entry.epoch = epoch;
    return true;
  }

  #confirm(entry: Entry): void {
    if (entry.isMet) return;
    entry.isMet = true;
    const before = this.#byNode.get(entry.node);
    if (before && before !== entry) this.#byId.delete(before.id);
    if (this.#candidates.get(entry.node) === entry) this.#candidates.delete(entry.node);
    this.#byNode.set(entry.node, entry);
    const late = before && before !== entry ? before.waiting : [];
    for (const body of [...late.splice(0), ...entry.waiting.splice(0)]) this.#seal(entry, body);
    this.#options.onConfirmed(entry.node);
  }

  #remove(entry: Entry): void {
    this.#byId.delete(entry.id);
    if (this.#byNode.get(entry.node) === entry) this.#byNode.delete(entry.node);
    if (this.#candidates.get(entry.node) === entry) this.#candidates.delete(entry.node);
  }

  // --- sending

  #sendAck(entry: Entry): void {
    this.#seal(entry, EMPTY_BODY, PACKET.ack);
  }

  #seal({ id, remoteId, node, guard }: Entry, body: Uint8Array, kind: number = PACKET.data): void {
    const head = shortHead(kind, { from: id, to: remoteId });
    const packet = newPacket(head, body.byteLength);
    packet.set(body, PACKET_HEAD_BYTES);
    this.#publish(this.#options.subjectOf(node), guard.seal(packet));
  }

  #hello(entry: Entry): void {
    entry.helloAtMs = this.#options.clock.monotonicMs();
    const head = shortHead(PACKET.hello, { from: entry.id, to: entry.remoteId });
    this.#sign(this.#options.subjectOf(entry.node), head, { direct: null, half: entry.guard.half });
  }

  #sign(subject: string, head: PacketHead, payload: Pick<Hello, 'direct' | 'half'>): void {
    const { self, identity, epoch } = this.#options;
    const { key } = identity;
    const hello = { ...self, ...payload, epoch, key: key.publicKey, wire: this.#wire };
    const packet = writeHello({ ...head, seq: ++this.#signed }, hello, { key, subject });
    this.#publish(subject, packet);
  }

  #publish(subject: string, packet: Uint8Array): void {
    this.counts.sentPackets++;
    this.counts.sentBytes += packet.byteLength;
    this.#options.bus.publish(subject, packet);
  }
}
