/**
 * The cryptographic state of one session on the bus: its keys, its send counter and its replay
 * window.
 */
import { invariant } from '../../contracts/index.ts';
import { PACKET_HEAD_BYTES } from './packet.ts';
import { SEAL_BYTES, seal, unseal } from './packet-encryption.ts';
import type { Refusal } from './refused-packets.ts';
import { ReplayWindow } from './replay-window.ts';
import {
  type ExchangeKey,
  type SessionEnd,
  type SessionKeys,
  sessionKeys,
} from './session-keys.ts';

/** Covers 4,096 packets. A packet delayed by more than that is retransmitted anyway. */
const WINDOW_WORDS = 129;

export class SessionCipher {
  readonly #exchange: ExchangeKey;
  readonly #self: SessionEnd;
  #other: SessionEnd | undefined;
  #keys: SessionKeys | undefined;
  #sent = 0;
  readonly #window = new ReplayWindow(WINDOW_WORDS);

  constructor(exchange: ExchangeKey, self: Omit<SessionEnd, 'half'>) {
    this.#exchange = exchange;
    this.#self = { ...self, half: exchange.public };
  }

  /**
   * Derives the keys from the remote side's authenticated hello. Returns false if key agreement
   * fails.
   */
  deriveKeys(other: SessionEnd): boolean {
    if (this.#keys && this.#other && isSame(this.#other, other)) return true;
    try {
      this.#keys = sessionKeys(this.#exchange, this.#self, other);
    } catch {
      return false;
    }
    this.#other = other;
    return true;
  }

  /**
   * This side's ephemeral public key. It is unique to the session, so compromising one session
   * exposes no other.
   */
  get half(): Uint8Array {
    return this.#exchange.public;
  }

  /** The remote node's public key, once its hello has arrived. */
  get otherKey(): Uint8Array | undefined {
    return this.#other?.publicKey;
  }

  /** The key that authenticates direct links. */
  get directKey(): Uint8Array {
    return this.#requireKeys().direct;
  }

  seal(packet: Uint8Array): Uint8Array {
    return seal(packet, this.#requireKeys().send, ++this.#sent);
  }

  /** Returns the decrypted packet, or the reason for rejecting it. */
  open(sealed: Uint8Array): Uint8Array | Refusal {
    if (sealed.byteLength < PACKET_HEAD_BYTES + SEAL_BYTES) return 'unsigned';
    const opened = unseal(sealed, this.#requireKeys().receive);
    if (!opened) return 'forged';
    const verdict = this.#window.check(opened.number);
    if (verdict !== 'new') return verdict;
    this.#window.record(opened.number);
    return opened.packet;
  }

  #requireKeys(): SessionKeys {
    invariant(this.#keys !== undefined, 'session keys are derived before packets are exchanged');
    return this.#keys;
  }
}

const isSame = (one: SessionEnd, other: SessionEnd): boolean =>
  one.id === other.id &&
  Buffer.compare(one.publicKey, other.publicKey) === 0 &&
  Buffer.compare(one.half, other.half) === 0 &&
  one.wire[0] === other.wire[0] &&
  one.wire[1] === other.wire[1];
