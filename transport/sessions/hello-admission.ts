/**
 * Admission control for hellos. The cheap checks come first, and signature checks are rate limited,
 * because each takes about 100 µs of this thread's time. A rejected hello changes no state except
 * the shared token bucket.
 */
import { type Clock, LIMITS, type SkeinError, TokenBucket } from '../../contracts/index.ts';
import type { TrustStore } from '../identity/known-keys.ts';
import { isSignedBy } from '../identity/node-key.ts';
import {
  HELLO_BYTES_MIN,
  type Hello,
  isHelloTooLarge,
  keyOf,
  readHello,
  signatureOf,
  signedBytes,
} from './hello.ts';
import type { PacketHead } from './packet.ts';
import type { Refusal } from './refused-packets.ts';
import { ReplayWindow } from './replay-window.ts';
import { commonVersion, type WireRange } from './wire-versions.ts';

export interface HelloAdmissionOptions {
  /** The subject that this thread listens on. */
  readonly subject: string;
  readonly book: TrustStore;
  readonly clock: Clock;
  /** The wire versions that this node supports. */
  readonly wire: WireRange;
}

/** An authenticated remote thread, in its latest incarnation. */
interface Sender {
  readonly epoch: number;
  readonly window: ReplayWindow;
  readonly bucket: TokenBucket;
}

/** The context of a broadcast hello. */
export interface BroadcastContext {
  /** The subject that it arrived on. */
  readonly subject: string;
  /** Decides from the unverified contents whether the hello is worth a signature check. */
  readonly isWanted: (hello: Hello) => boolean;
}

export type Admission =
  | { readonly hello: Hello }
  /** The hello passed the checks so far, but the caller has no use for it. */
  | { readonly isUnwanted: true }
  /** The hello is authentic, but its sender shares no wire version with this node. */
  | {
      readonly refusal: 'version';
      readonly sender: string;
      readonly from: Hello;
      readonly error: SkeinError;
    }
  | { readonly refusal: Refusal; readonly sender?: string };

const WINDOW_WORDS = 9;
/** A whole burst is verified at once and blocks the thread meanwhile, so the burst is small. */
const TOTAL_RATE = { perSecond: LIMITS.hellosPerSecond, burst: LIMITS.hellosAtOnce };
const SENDER_RATE = {
  perSecond: LIMITS.hellosPerSecondOfOne,
  burst: 2 * LIMITS.hellosPerSecondOfOne,
};

export class HelloAdmission {
  readonly #options: HelloAdmissionOptions;
  readonly #all: TokenBucket;
  /** Keyed by node and thread, least recently seen first. */
  readonly #senders = new Map<string, Sender>();

  constructor(options: HelloAdmissionOptions) {
    this.#options = options;
    this.#all = new TokenBucket(TOTAL_RATE, options.clock.monotonicMs());
  }

  /** Validates a hello. `broadcast` is given for a packet that was sent to all nodes. */
  admit({ seq }: PacketHead, packet: Uint8Array, broadcast?: BroadcastContext): Admission {
    if (isHelloTooLarge(packet)) return { refusal: 'too large' };
    if (packet.byteLength < HELLO_BYTES_MIN) return { refusal: 'unsigned' };
    const nowMs = this.#options.clock.monotonicMs();
    if (!this.#all.has(nowMs)) return { refusal: 'too many' };
    const read = readHello(packet);
    // An unwanted hello does not consume a token.
    if (read.ok && broadcast && !broadcast.isWanted(read.value)) return { isUnwanted: true };
    this.#all.take(nowMs);
    if (!read.ok) return { refusal: 'malformed' };
    const hello = read.value;
    const sender = keyOf(hello);
    const known = this.#senders.get(sender);
    const refuse = (refusal: Refusal): Admission => ({ refusal, sender });
    if (!this.#options.book.accepts(hello.node, hello.key)) return refuse('wrong key');
    if (known && hello.epoch < known.epoch) return refuse('stale');
    const isSameEpoch = known?.epoch === hello.epoch;
    const verdict = isSameEpoch ? known.window.check(seq) : 'new';
    if (verdict !== 'new') return refuse(verdict);
    if (known && !known.bucket.has(nowMs)) return refuse('too many');
    const signed = signedBytes(packet, broadcast?.subject ?? this.#options.subject);
    if (!isSignedBy(hello.key, signed, signatureOf(packet))) return refuse('forged');
    const window = isSameEpoch ? known.window : new ReplayWindow(WINDOW_WORDS);
    const bucket = known?.bucket ?? new TokenBucket(SENDER_RATE, nowMs);
    window.record(seq);
    bucket.take(nowMs);
    this.#remember(sender, { epoch: hello.epoch, window, bucket });
    const version = commonVersion(sender, this.#options.wire, hello.wire);
    if (version.ok) return { hello };
    return { refusal: 'version', sender, from: hello, error: version.error };
  }

  #remember(name: string, sender: Sender): void {
    this.#senders.delete(name);
    this.#senders.set(name, sender);
    if (this.#senders.size <= LIMITS.peerKeys) return;
    for (const oldest of this.#senders.keys()) return void this.#senders.delete(oldest);
  }
}
