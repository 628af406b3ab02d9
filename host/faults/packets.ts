/**
 * Applies network faults (toxics) to packets between nodes, on both the real and the simulated bus.
 */
import type { Clock, PacketBus, Random, Timers, Toxic } from '../../contracts/index.ts';

/** The effect that a fault had on a packet. */
export type PacketHit = 'lost' | 'repeated' | 'corrupted' | 'forged' | 'cut' | 'delayed';

export interface PacketFaultOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly hit: (what: PacketHit) => void;
}

/** A packet and the delay after which it arrives. */
export interface DelayedPacket {
  readonly packet: Uint8Array;
  readonly afterMs: number;
}

/** Returns the faults that apply to packets from one node to another. */
export const toxicsBetween = (
  toxics: Iterable<Toxic>,
  from: string,
  to: string,
): readonly Toxic[] =>
  [...toxics].filter((toxic) => (toxic.from ?? from) === from && (toxic.to ?? to) === to);

/** Decides for each packet whether, when and in what form it arrives. */
export class PacketFaultInjector {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #hit: PacketFaultOptions['hit'];
  /** The time until which each bandwidth-limited direction is busy. */
  readonly #busyUntilMs = new Map<string, number>();

  constructor({ clock, random, hit }: PacketFaultOptions) {
    this.#clock = clock;
    this.#random = random;
    this.#hit = hit;
  }

  /**
   * Returns a copy of the packet with its delay, or undefined if it is lost. `hopMs` gives the
   * latency without faults.
   */
  send(
    way: string,
    packet: Uint8Array,
    toxics: readonly Toxic[],
    hopMs: () => number = () => 0,
  ): DelayedPacket | undefined {
    if (toxics.some(({ loss }) => this.#happens(loss))) {
      this.#hit('lost');
      return undefined;
    }
    const copy = new Uint8Array(packet);
    if (copy.byteLength > 0 && toxics.some(({ corruption }) => this.#happens(corruption))) {
      const at = Math.floor(this.#random.next() * copy.byteLength);
      copy[at] = (copy[at] as number) ^ (1 << Math.floor(this.#random.next() * 8));
      this.#hit('corrupted');
    }
    const restMs = hopMs();
    const afterMs = restMs + this.#delayMs(way, toxics, packet.byteLength);
    if (afterMs > restMs) this.#hit('delayed');
    return { packet: copy, afterMs };
  }

  isRepeated(toxics: readonly Toxic[]): boolean {
    if (!toxics.some(({ repeat }) => this.#happens(repeat))) return false;
    this.#hit('repeated');
    return true;
  }

  /**
   * Imitates an attacker who saw the packet but has no key: each copy differs at the end, where the
   * signature or tag is.
   */
  forgeries(packet: Uint8Array, toxics: readonly Toxic[]): readonly Uint8Array[] {
    const count = toxics.reduce((sum, { forgeries = 0 }) => sum + forgeries, 0);
    if (count === 0 || packet.byteLength === 0) return [];
    return Array.from({ length: count }, () => {
      this.#hit('forged');
      const copy = new Uint8Array(packet);
      const last = copy.byteLength - 1;
      copy[last] = (copy[last] as number) ^ (1 + Math.floor(this.#random.next() * 255));
      return copy;
    });
  }

  #happens(share: number | undefined): boolean {
    return share !== undefined && this.#random.next() < share;
  }

  #delayMs(way: string, toxics: readonly Toxic[], sizeBytes: number): number {
    let ms = 0;
    for (const { latencyMs = 0, jitterMs = 0, bytesPerSecond } of toxics) {
      ms += latencyMs + (jitterMs === 0 ? 0 : this.#random.next() * jitterMs);
      if (bytesPerSecond === undefined) continue;
      const nowMs = this.#clock.monotonicMs();
      const startMs = Math.max(nowMs, this.#busyUntilMs.get(way) ?? 0);
      const endMs = startMs + (sizeBytes * 1_000) / bytesPerSecond;
      this.#busyUntilMs.set(way, endMs);
      ms += endMs - nowMs;
    }
    return ms;
  }
}

/** The sending node of a bus, and the faults that apply to its packets. */
export interface ToxicBusOptions extends PacketFaultOptions {
  /** The sending node. */
  readonly from: string;
  /** Returns the node that a subject addresses, or undefined for a broadcast. */
  readonly nodeOf: (subject: string) => string | undefined;
  /** Returns whether a subject's packets pass untouched. */
  readonly isExempt?: (subject: string) => boolean;
  readonly toxics: () => readonly Toxic[];
  readonly timers: Timers;
}

/**
 * Wraps a bus so that faults apply to outgoing packets. A broadcast is dropped if any link from the
 * sender is cut.
 */
export function toxicBus<Bus extends PacketBus>(bus: Bus, options: ToxicBusOptions): Bus {
  const { from, nodeOf, timers } = options;
  const way = new PacketFaultInjector(options);
  const publish = (subject: string, packet: Uint8Array): void => {
    const all = options.toxics();
    if (all.length === 0 || options.isExempt?.(subject)) return bus.publish(subject, packet);
    const to = nodeOf(subject);
    const toxics =
      to === undefined
        ? all.filter((toxic) => (toxic.from ?? from) === from)
        : toxicsBetween(all, from, to);
    if (toxics.length === 0) return bus.publish(subject, packet);
    if (toxics.some(({ isCut }) => isCut)) {
      options.hit('cut');
      return;
    }
    for (const forged of way.forgeries(packet, toxics)) bus.publish(subject, forged);
    for (let copies = way.isRepeated(toxics) ? 2 : 1; copies > 0; copies--) {
      const sent = way.send(subject, packet, toxics);
      if (!sent) continue;
      if (sent.afterMs === 0) bus.publish(subject, sent.packet);
      else timers.after(sent.afterMs, () => bus.publish(subject, sent.packet));
    }
  };
  return { ...bus, publish };
}
