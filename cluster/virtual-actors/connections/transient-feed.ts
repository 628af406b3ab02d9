/**
 * The recent transient events of one partition's actors. They exist only in the owner's memory, and only long enough to
 * bridge the time between two polls of a gateway.
 */
import type {
  Ports,
  TimerHandle,
  TransientEvent,
  TransientMessage,
} from '../../../contracts/index.ts';
import type { ActorPartition } from '../storage/actor-partition.ts';

interface Kept {
  readonly key: string;
  readonly event: TransientEvent;
  readonly length: number;
  readonly expiresAtMs: number;
}

const KEPT_MS = 5_000;
/** The bounds of one partition. A turn's own events may exceed them until the next turn. */
const KEPT_LENGTH = 32 * 1024 * 1024;
const KEPT_EVENTS = 20_000;
const PAGE_LENGTH = 256 * 1024;

export class TransientFeed {
  readonly #partition: Pick<ActorPartition, 'nextNumber'>;
  readonly #ports: Pick<Ports, 'clock' | 'timers'>;
  readonly #onAdded: (key: string) => void;
  /** Both have the same events, oldest first. */
  readonly #all = new Set<Kept>();
  readonly #byKey = new Map<string, Kept[]>();
  #length = 0;
  #expiry: TimerHandle | undefined;

  constructor(
    partition: Pick<ActorPartition, 'nextNumber'>,
    ports: Pick<Ports, 'clock' | 'timers'>,
    onAdded: (key: string) => void,
  ) {
    this.#partition = partition;
    this.#ports = ports;
    this.#onAdded = onAdded;
  }

  /** Returns the position of an actor's latest event, or 0 if none is kept. */
  positionOf(key: string): number {
    return this.#byKey.get(key)?.at(-1)?.event.position ?? 0;
  }

  /** Adds the messages of a turn that is durable. `after` is the sequence of the last durable event until then. */
  add(key: string, messages: readonly TransientMessage[], after: number): void {
    const { clock } = this.#ports;
    this.#dropWhile(() => this.#length > KEPT_LENGTH || this.#all.size > KEPT_EVENTS);
    const own = this.#byKey.getOrInsert(key, []);
    const [atMs, expiresAtMs] = [Math.floor(clock.wallMs()), clock.monotonicMs() + KEPT_MS];
    for (const message of messages) {
      const event = { ...message, position: this.#partition.nextNumber(), after, atMs };
      const kept = { key, event, length: JSON.stringify(event).length, expiresAtMs };
      own.push(kept);
      this.#all.add(kept);
      this.#length += kept.length;
    }
    this.#expireLater();
    this.#onAdded(key);
  }

  /**
   * Returns the next events after a position, and the position to continue from. It stops before an event that follows a
   * later durable event than `lastDurable`, so that a reader gets both kinds in order. A position in the future skips to
   * the latest event.
   */
  read(
    key: string,
    since: number,
    lastDurable: number,
  ): { readonly transient: readonly TransientEvent[]; readonly since: number } {
    const own = this.#byKey.get(key) ?? [];
    const latest = this.positionOf(key);
    if (since === Number.MAX_SAFE_INTEGER) return { transient: [], since: latest };
    const transient: TransientEvent[] = [];
    let length = 0;
    const first = own.findLastIndex(({ event }) => event.position <= since) + 1;
    for (const kept of own.slice(first)) {
      if (kept.event.after > lastDurable || length >= PAGE_LENGTH) break;
      transient.push(kept.event);
      length += kept.length;
    }
    return { transient, since: transient.at(-1)?.position ?? since };
  }

  close(): void {
    this.#expiry?.cancel();
  }

  #dropWhile(isDropped: (oldest: Kept) => boolean): void {
    for (const kept of this.#all) {
      if (!isDropped(kept)) return;
      const own = this.#byKey.get(kept.key) ?? [];
      own.shift();
      if (own.length === 0) this.#byKey.delete(kept.key);
      this.#all.delete(kept);
      this.#length -= kept.length;
    }
  }

  #expireLater(): void {
    const { clock, timers } = this.#ports;
    this.#expiry ??= timers.after(KEPT_MS, () => {
      this.#expiry = undefined;
      const nowMs = clock.monotonicMs();
      this.#dropWhile(({ expiresAtMs }) => expiresAtMs <= nowMs);
      if (this.#all.size > 0) this.#expireLater();
    });
  }
}
