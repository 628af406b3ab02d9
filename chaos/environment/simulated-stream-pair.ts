/**
 * The two ends of a simulated stream. Bytes arrive in order, in chunks of any size. Each end is
 * notified of the close once.
 */
import type { ByteStream, Random } from '../../contracts/index.ts';
import type { SimulatedTime } from './simulated-clock.ts';
import type { SimulatedLife } from './simulated-life.ts';

export interface StreamNetwork {
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly delayMs: () => number;
  readonly isCut: (from: string, to: string) => boolean;
  /** Called with the transit time of each chunk. */
  readonly tookMs: (ms: number) => void;
}

export interface Party {
  readonly member: string;
  readonly life: SimulatedLife;
}

export interface StreamPair {
  readonly ends: readonly [ByteStream, ByteStream];
  /** Closes both ends and loses the data in transit. */
  readonly break: () => void;
  /** Delivers the data that was held back by a cut that has healed. */
  readonly releaseHeld: () => void;
  readonly onEnd: (listener: () => void) => void;
}

/** The fraction of writes that arrive in two chunks. */
const SPLIT_RATIO = 0.2;

export function streamPair(network: StreamNetwork, parties: readonly [Party, Party]): StreamPair {
  const { time, random, isCut, delayMs, tookMs } = network;
  const onEnd: (() => void)[] = [];
  let isBroken = false;
  const sides = [new Side(parties[0].life), new Side(parties[1].life)] as const;
  /** Deliveries that wait for a cut to heal, by destination side. */
  const held: readonly [(() => void)[], (() => void)[]] = [[], []];
  const dueMs = [0, 0];

  const carry = (to: 0 | 1, what: () => void): void => {
    const [from, target] = [parties[to === 0 ? 1 : 0].member, parties[to].member];
    const nowMs = time.clock.monotonicMs();
    dueMs[to] = Math.max(dueMs[to] as number, nowMs + delayMs());
    time.timers.after((dueMs[to] as number) - nowMs, () => {
      if (isBroken) return;
      const arrive = (): void => {
        tookMs(time.clock.monotonicMs() - nowMs);
        what();
      };
      const isHeld = held[to].length > 0 || isCut(from, target);
      if (isHeld) held[to].push(arrive);
      else arrive();
    });
  };
  const ended = (): void => {
    if (sides.some(({ isOpen }) => isOpen)) return;
    for (const listener of onEnd.splice(0)) listener();
  };
  const breakBoth = (): void => {
    isBroken = true;
    for (const side of sides) side.end(time);
    ended();
  };
  const end = (own: 0 | 1): ByteStream => {
    const [side, other] = [sides[own], own === 0 ? 1 : 0] as const;
    return {
      write: (bytes) => {
        if (!side.isOpen || !side.life.isAlive || bytes.byteLength === 0) return;
        const copy = new Uint8Array(bytes);
        const isSplit = random.next() < SPLIT_RATIO;
        const at = isSplit ? Math.floor(random.next() * copy.byteLength) : 0;
        for (const piece of [copy.subarray(0, at), copy.subarray(at)])
          if (piece.byteLength > 0) carry(other, () => sides[other].take(piece));
      },
      onData: (receive) => side.listen(receive),
      onClose: (closed) => {
        side.closed.push(closed);
      },
      close: () => {
        if (!side.isOpen) return;
        side.end(time);
        // A hung peer still reads the data that preceded the close.
        carry(other, () =>
          sides[other].life.act(() => {
            sides[other].end(time);
            ended();
          }),
        );
        ended();
      },
    };
  };
  for (const { life } of parties) life.onDeath(breakBoth);
  return {
    ends: [end(0), end(1)],
    break: breakBoth,
    releaseHeld: () => {
      for (const to of [0, 1] as const) {
        if (isCut(parties[to === 0 ? 1 : 0].member, parties[to].member)) continue;
        for (const what of held[to].splice(0)) what();
      }
    },
    onEnd: (listener) => {
      onEnd.push(listener);
    },
  };
}

class Side {
  isOpen = true;
  readonly closed: (() => void)[] = [];
  readonly life: SimulatedLife;
  readonly #receivers: ((bytes: Uint8Array) => void)[] = [];
  readonly #early: Uint8Array[] = [];

  constructor(life: SimulatedLife) {
    this.life = life;
  }

  /** Data that arrived before there was a listener goes to the first one. */
  listen(receive: (bytes: Uint8Array) => void): void {
    this.#receivers.push(receive);
    const early = this.#early.splice(0);
    queueMicrotask(() => {
      for (const bytes of early) this.take(bytes);
    });
  }

  take(bytes: Uint8Array): void {
    if (!this.isOpen) return;
    if (this.#receivers.length === 0) this.#early.push(bytes);
    else
      this.life.act(() => {
        if (this.isOpen) for (const receive of this.#receivers) receive(bytes);
      });
  }

  end(time: SimulatedTime): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    time.timers.immediate(() =>
      this.life.act(() => {
        for (const listener of this.closed.splice(0)) listener();
      }),
    );
  }
}
