/**
 * Delivers frames between threads of different nodes whole, once and in order, over paths that may
 * lose, duplicate and reorder packets. It uses TCP's mechanisms (RFC 9293): sequence numbers,
 * cumulative acknowledgements, a byte window and retransmission. TCP itself is not enough, because
 * a session outlives any connection and can switch paths.
 *
 * A session is never resumed. It ends when the remote side no longer knows it or is silent for too
 * long. Unacknowledged frames may or may not have been delivered.
 */
import {
  type Clock,
  type FramePort,
  LIMITS,
  reasonOf,
  type TimerHandle,
  type Timers,
} from '../../contracts/index.ts';
import {
  newPacket,
  PACKET,
  PACKET_FLAG,
  PACKET_HEAD_BYTES,
  type PacketHead,
  refreshHeader,
} from './packet.ts';
import { type OrderedPacket, ReorderBuffer } from './reorder-buffer.ts';

export interface SessionPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Sends a packet unreliably. The packet may be modified after `send` returns. */
  readonly send: (packet: Uint8Array) => void;
  readonly isAway: () => boolean;
  /**
   * Asks the remote side whether it still knows the session. The argument counts retransmission
   * timeouts since the last acknowledgement.
   */
  readonly probe: (timeouts: number) => void;
  readonly ended: () => void;
}

interface Sent {
  readonly packet: Uint8Array;
  readonly seq: number;
  readonly queuedMs: number;
  sentMs: number;
  /** When the packet was last retransmitted. */
  retransmittedMs: number;
}

const ACK_DELAY_MS = 20;
/** An ack is sent immediately after this many packets, or after this fraction of the window. */
const ACK_PACKETS = 32;
const ACK_WINDOW_SHARE = 4;
const RETRANSMIT_MS_MIN = 200;
const RETRANSMIT_MS_MAX = 2_000;
const GAP_MS_MIN = 50;
const KEEP_ALIVE_MS = 5_000;
/**
 * After this much silence the remote side may have lost the session keys, so the probe must be
 * signed.
 */
const PROBE_SILENCE_MS = 9_000;
/**
 * The packets delivered before yielding to actors, so that a burst cannot overflow mailboxes that
 * would otherwise keep up.
 */
const PACKETS_PER_TURN = 8;

export class Session implements FramePort {
  readonly id: number;
  /** The remote side's ID for this session, or 0 until it is known. */
  remoteId = 0;
  readonly #ports: SessionPorts;
  #isOpen = false;
  #isOver = false;
  #receive: ((frame: Uint8Array, ageMs: number) => void) | undefined;
  #connected: (() => void) | undefined;
  #closed: ((reason: string) => void) | undefined;

  /** Packets wait in `#queue` for space in the window, then stay in `#unacked` while in flight. */
  #queue: Sent[] = [];
  #unacked: Sent[] = [];
  #queuedBytes = 0;
  #unackedBytes = 0;
  #lastSeq = 0;
  #windowBytes: number = LIMITS.peerWindowBytes;

  readonly #reorder = new ReorderBuffer();
  /** While there is a gap: the timer for reporting it again, and the next delay. */
  #gapTimer: TimerHandle | undefined;
  #gapMs = GAP_MS_MIN;
  /** The first packet after the reported gap, and the last delivered packet at that time. */
  #reportedGap: number | undefined;
  #reportedTakenSeq = 0;
  /**
   * After a timeout, all packets up to this one may be lost. They are retransmitted in batches that
   * double with each ack.
   */
  #recoverySeq = 0;
  #recoveryStartMs = 0;
  #retransmitPackets = 1;
  #timeouts = 0;
  #owedPackets = 0;
  #owedBytes = 0;
  #isTurnPlanned = false;
  #takenThisTurn = 0;

  #lastReceivedMs: number;
  #retransmitMs = RETRANSMIT_MS_MIN;
  #ackTimer: TimerHandle | undefined;
  #livenessTimer: TimerHandle | undefined;
  #isLivenessTimerShort = false;

  constructor(id: number, ports: SessionPorts) {
    this.id = id;
    this.#ports = ports;
    this.#lastReceivedMs = ports.clock.monotonicMs();
  }

  get isOpen(): boolean {
    return this.#isOpen && !this.#isOver;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  // --- FramePort

  /**
   * Copies and queues a frame. It never rejects one, so callers must check `backlogBytes` first.
   */
  post(frame: Uint8Array): void {
    if (this.#isOver) return;
    for (let at = 0; at < frame.byteLength; at += LIMITS.packetBytes) {
      const part = frame.subarray(at, at + LIMITS.packetBytes);
      const isMore = at + LIMITS.packetBytes < frame.byteLength;
      this.#enqueue(part, isMore ? PACKET_FLAG.more : 0);
    }
    this.#sendQueued();
  }

  /** Returns the unacknowledged bytes, whether sent or still queued. */
  backlogBytes(): number {
    return this.#queuedBytes + this.#unackedBytes;
  }

  isAway(): boolean {
    return this.#ports.isAway();
  }

  onConnect(connected: () => void): void {
    if (this.#isOpen) connected();
    else this.#connected = connected;
  }

  onFrame(receive: (frame: Uint8Array, ageMs: number) => void): void {
    this.#receive = receive;
    this.#planTurn();
  }

  onClose(closed: (reason: string) => void): void {
    this.#closed = closed;
  }

  /** Ends the session and notifies the remote side on a best-effort basis. */
  close(): void {
    if (this.isOpen) this.#ports.send(newPacket(this.#head(PACKET.reset, 0, 0), 0));
    this.end('the session was closed locally');
  }

  // --- called by PeerSessions

  /** Completes the handshake and sends the queued packets. */
  open(remoteId: number): void {
    if (this.#isOpen || this.#isOver) return;
    this.remoteId = remoteId;
    this.#isOpen = true;
    this.#connected?.();
    this.#markReceived();
    this.#sendQueued();
    this.#armLivenessTimer();
  }

  end(reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#ackTimer?.cancel();
    this.#gapTimer?.cancel();
    this.#livenessTimer?.cancel();
    this.#queue = [];
    this.#unacked = [];
    this.#reorder.clear();
    this.#ports.ended();
    this.#closed?.(reason);
  }

  /** Retransmits all unacknowledged packets, which the previous path may have lost. */
  pathChanged(): void {
    if (!this.isOpen) return;
    this.#retransmitMs = RETRANSMIT_MS_MIN;
    for (const sent of this.#unacked) this.#transmit(sent);
    this.#sendAck(0, 0);
  }

  /** Handles a packet from the remote side of this session. */
  receive(head: PacketHead, packet: Uint8Array): void {
    if (!this.isOpen) return;
    this.#markReceived();
    this.#acknowledged(head);
    if ((head.flags & PACKET_FLAG.ask) !== 0) this.#sendAck(0, 0);
    if (head.kind === PACKET.data) this.#takeData(head, packet);
  }

  /** Replies to a probe with the current acknowledgement. */
  answerProbe(): void {
    this.#sendAck(0, 0);
  }

  // --- sending

  #enqueue(part: Uint8Array, flags: number): void {
    const seq = ++this.#lastSeq;
    const packet = newPacket(this.#head(PACKET.data, flags, seq), part.byteLength);
    packet.set(part, PACKET_HEAD_BYTES);
    const queuedMs = this.#ports.clock.monotonicMs();
    this.#queue.push({ packet, seq, queuedMs, sentMs: 0, retransmittedMs: 0 });
    this.#queuedBytes += packet.byteLength;
  }

  #sendQueued(): void {
    if (!this.isOpen || this.#queue.length === 0) return;
    let count = 0;
    for (const sent of this.#queue) {
      const bytes = sent.packet.byteLength;
      const fits = this.#unackedBytes + bytes <= this.#windowBytes;
      if (!fits && this.#unacked.length > 0) break;
      this.#unacked.push(sent);
      this.#unackedBytes += bytes;
      this.#queuedBytes -= bytes;
      this.#transmit(sent);
      count++;
    }
    if (count === this.#queue.length) this.#queue = [];
    else if (count > 0) this.#queue.splice(0, count);
    if (count > 0) this.#armLivenessTimer();
  }

  #transmit(sent: Sent): void {
    const nowMs = this.#ports.clock.monotonicMs();
    if (sent.sentMs > 0) sent.retransmittedMs = nowMs;
    sent.sentMs = nowMs;
    refreshHeader(sent.packet, this.remoteId, this.#reorder.takenSeq, sent.sentMs - sent.queuedMs);
    this.#owedPackets = 0;
    this.#owedBytes = 0;
    this.#ports.send(sent.packet);
  }

  #acknowledged({ ack, windowBytes, flags, seq }: PacketHead): void {
    if (ack > this.#lastSeq) return;
    this.#windowBytes = windowBytes;
    let count = 0;
    while (count < this.#unacked.length && (this.#unacked[count] as Sent).seq <= ack) {
      this.#unackedBytes -= (this.#unacked[count] as Sent).packet.byteLength;
      count++;
    }
    if (count > 0) {
      this.#unacked.splice(0, count);
      this.#retransmitMs = RETRANSMIT_MS_MIN;
      this.#timeouts = 0;
      if (ack < this.#recoverySeq) this.#retransmitBatch();
    }
    if ((flags & PACKET_FLAG.hole) !== 0) {
      const nowMs = this.#ports.clock.monotonicMs();
      for (const sent of this.#unacked) {
        if (sent.seq >= seq) break;
        // Skip a packet that was just retransmitted: it is still in flight.
        if (nowMs - sent.retransmittedMs >= GAP_MS_MIN) this.#transmit(sent);
      }
    }
    this.#sendQueued();
  }

  #retransmitBatch(): void {
    this.#retransmitPackets *= 2;
    const mayBeLost = ({ seq, sentMs }: Sent) =>
      seq <= this.#recoverySeq && sentMs < this.#recoveryStartMs;
    for (const sent of this.#unacked.filter(mayBeLost).slice(0, this.#retransmitPackets)) {
      this.#transmit(sent);
    }
  }

  // --- receiving

  #takeData({ seq }: PacketHead, packet: Uint8Array): void {
    const arrival = this.#reorder.put(seq, packet, this.#ports.clock.monotonicMs());
    if (arrival === 'repeated') return this.#scheduleAck(0);
    if (arrival === 'early') return this.#gapTimer ? undefined : this.#reportGap();
    this.#deliver();
    // A new gap is reported at once. A gap that is being filled is not, because each report
    // retransmits the whole gap.
    if (this.#reorder.firstAfterGap === this.#reportedGap) return;
    this.#gapTimer?.cancel();
    this.#gapTimer = undefined;
    this.#gapMs = GAP_MS_MIN;
    this.#reportGap();
  }

  #reportGap(): void {
    this.#gapTimer = undefined;
    const { firstAfterGap: behindHole, takenSeq } = this.#reorder;
    const isFilling = behindHole === this.#reportedGap && takenSeq > this.#reportedTakenSeq;
    this.#reportedGap = behindHole;
    this.#reportedTakenSeq = takenSeq;
    if (!this.isOpen || behindHole === undefined) return;
    if (isFilling) this.#gapMs = GAP_MS_MIN;
    else this.#sendAck(PACKET_FLAG.hole, behindHole);
    this.#gapTimer = this.#ports.timers.after(this.#gapMs, () => this.#reportGap());
    this.#gapMs = Math.min(this.#gapMs * 2, RETRANSMIT_MS_MAX);
  }

  /** Delivers packets in order, yielding to actors after `PACKETS_PER_TURN`. */
  #deliver(): void {
    while (this.#receive && !this.#isOver) {
      if (this.#takenThisTurn >= PACKETS_PER_TURN) return this.#planTurn();
      const taken = this.#takeNext();
      if (!taken) return;
      if (this.#takenThisTurn++ === 0) this.#planTurn();
      this.#scheduleAck(taken.packetBytes);
      if (taken.frame) this.#receive(taken.frame, taken.ageMs);
    }
  }

  #takeNext(): OrderedPacket | undefined {
    try {
      return this.#reorder.take(this.#ports.clock.monotonicMs());
    } catch (thrown) {
      this.end(reasonOf(thrown));
      return undefined;
    }
  }

  #planTurn(): void {
    if (this.#isTurnPlanned) return;
    this.#isTurnPlanned = true;
    this.#ports.timers.immediate(() => {
      this.#isTurnPlanned = false;
      this.#takenThisTurn = 0;
      this.#deliver();
    });
  }

  #scheduleAck(bytes: number): void {
    this.#owedPackets++;
    this.#owedBytes += bytes;
    const isDue =
      bytes === 0 ||
      this.#owedPackets >= ACK_PACKETS ||
      this.#owedBytes >= LIMITS.peerWindowBytes / ACK_WINDOW_SHARE;
    if (isDue) this.#sendAck(0, 0);
    else this.#ackTimer ??= this.#ports.timers.after(ACK_DELAY_MS, () => this.#ackLate());
  }

  #ackLate(): void {
    this.#ackTimer = undefined;
    if (this.#owedPackets > 0) this.#sendAck(0, 0);
  }

  #sendAck(flags: number, seq: number): void {
    if (!this.isOpen) return;
    this.#owedPackets = 0;
    this.#owedBytes = 0;
    this.#ports.send(newPacket(this.#head(PACKET.ack, flags, seq), 0));
  }

  #head(kind: number, flags: number, seq: number): PacketHead {
    const { id: from, remoteId: to } = this;
    const windowBytes = LIMITS.peerWindowBytes;
    return { kind, flags, windowBytes, from, to, seq, ack: this.#reorder.takenSeq, ageMs: 0 };
  }

  // --- liveness

  #markReceived(): void {
    this.#lastReceivedMs = this.#ports.clock.monotonicMs();
  }

  /** Arms the single timer that drives retransmission, keep-alives and the silence timeout. */
  #armLivenessTimer(): void {
    if (!this.isOpen) return;
    const isShort = this.#unacked.length > 0;
    if (this.#livenessTimer && (this.#isLivenessTimerShort || !isShort)) return;
    this.#livenessTimer?.cancel();
    this.#isLivenessTimerShort = isShort;
    const delayMs = isShort ? this.#retransmitMs : KEEP_ALIVE_MS;
    this.#livenessTimer = this.#ports.timers.after(delayMs, () => {
      this.#livenessTimer = undefined;
      this.#checkLiveness();
    });
  }

  #checkLiveness(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const silentMs = nowMs - this.#lastReceivedMs;
    if (silentMs >= LIMITS.peerSilentMs) {
      return this.end(`no packet was received for ${Math.round(silentMs)} ms`);
    }
    const [oldest] = this.#unacked;
    if (oldest && nowMs - oldest.sentMs >= this.#retransmitMs)
      this.#onRetransmitTimeout(oldest, nowMs);
    else if (!oldest && silentMs >= PROBE_SILENCE_MS) this.#ports.probe(0);
    else if (!oldest && silentMs >= KEEP_ALIVE_MS) this.#sendAck(PACKET_FLAG.ask, 0);
    this.#armLivenessTimer();
  }

  #onRetransmitTimeout(oldest: Sent, nowMs: number): void {
    this.#recoverySeq = this.#unacked.at(-1)?.seq ?? 0;
    this.#recoveryStartMs = nowMs;
    this.#retransmitPackets = 1;
    this.#transmit(oldest);
    this.#ports.probe(++this.#timeouts);
    this.#retransmitMs = Math.min(this.#retransmitMs * 2, RETRANSMIT_MS_MAX);
  }
}
