/**
 * A bus on virtual time that can drop, duplicate, delay and reorder packets, and can be
 * partitioned.
 */
import type { PacketBus, Random, Toxic } from '../../contracts/index.ts';
import { PacketFaultInjector, toxicsBetween } from '../../host/index.ts';
import type { SimulatedTime } from './simulated-clock.ts';
import type { SimulatedLife } from './simulated-life.ts';

export interface SimulatedBus {
  /**
   * Opens one thread's connection. Like NATS with `noEcho`, it does not receive its own packets.
   */
  readonly join: (member: string, life: SimulatedLife) => PacketBus;
  /** Adds a toxic. Returns a function that removes it. */
  readonly add: (toxic: Toxic) => () => void;
  /** Makes the server unavailable to all members, or available again. */
  readonly setDown: (isDown: boolean) => void;
  readonly isDown: () => boolean;
  /** Removes all toxics and brings the server back. */
  readonly heal: () => void;
  readonly counts: {
    carried: number;
    lost: number;
    repeated: number;
    corrupted: number;
    forged: number;
    cut: number;
    delayed: number;
    /** The longest transit time of any packet. */
    longestMs: number;
  };
}

interface Connection {
  readonly member: string;
  readonly life: SimulatedLife;
}

interface Listener {
  readonly connection: Connection;
  readonly receive: (packet: Uint8Array) => void;
}

const HOP_MS = 0.2;
const HOP_JITTER_MS = 0.2;

export function simulatedBus(time: SimulatedTime, random: Random): SimulatedBus {
  const listeners = new Map<string, Set<Listener>>();
  const reconnectListeners: (readonly [SimulatedLife, () => void])[] = [];
  const toxics = new Set<Toxic>();
  const counts = {
    carried: 0,
    lost: 0,
    repeated: 0,
    corrupted: 0,
    forged: 0,
    cut: 0,
    delayed: 0,
    longestMs: 0,
  };
  let isDown = false;

  const newWay = () =>
    new PacketFaultInjector({ clock: time.clock, random, hit: (what) => counts[what]++ });
  let way = newWay();
  const between = (from: string, to: string): readonly Toxic[] =>
    toxics.size === 0 ? [] : toxicsBetween(toxics, from, to);
  const hopMs = (): number => HOP_MS + random.next() * HOP_JITTER_MS;
  const deliver = (from: string, subject: string, listener: Listener, packet: Uint8Array): void => {
    const { connection, receive } = listener;
    if (!listeners.get(subject)?.has(listener)) return;
    if (isDown || between(from, connection.member).some(({ isCut }) => isCut)) {
      counts.cut++;
      return;
    }
    counts.carried++;
    connection.life.act(() => listeners.get(subject)?.has(listener) && receive(packet));
  };
  const carry = (from: string, subject: string, listener: Listener, packet: Uint8Array): void => {
    const to = listener.connection.member;
    const sent = way.send(`${from}>${to}`, packet, between(from, to), hopMs);
    if (!sent) return;
    counts.longestMs = Math.max(counts.longestMs, sent.afterMs);
    time.timers.after(sent.afterMs, () => deliver(from, subject, listener, sent.packet));
  };
  const listen = (subject: string, listener: Listener): (() => void) => {
    const subscribers = listeners.get(subject) ?? new Set();
    listeners.set(subject, subscribers.add(listener));
    return () => {
      subscribers.delete(listener);
      if (subscribers.size === 0 && listeners.get(subject) === subscribers)
        listeners.delete(subject);
    };
  };
  const notifyReconnected = (): void => {
    for (const [life, notify] of reconnectListeners) life.act(notify);
  };

  return {
    counts,
    add: (toxic) => {
      toxics.add(toxic);
      return () => void toxics.delete(toxic);
    },
    isDown: () => isDown,
    setDown: (down) => {
      const wasDown = isDown;
      isDown = down;
      if (wasDown && !down) notifyReconnected();
    },
    heal: () => {
      toxics.clear();
      way = newWay();
      const wasDown = isDown;
      isDown = false;
      if (wasDown) notifyReconnected();
    },
    join: (member, life) => {
      const connection = { member, life };
      return {
        publish: (subject, packet) => {
          if (!life.isAlive || isDown) return;
          for (const listener of [...(listeners.get(subject) ?? [])]) {
            if (listener.connection === connection) continue;
            carry(member, subject, listener, packet);
            const toxics = between(member, listener.connection.member);
            if (way.isRepeated(toxics)) carry(member, subject, listener, packet);
            for (const forged of way.forgeries(packet, toxics))
              carry(member, subject, listener, forged);
          }
        },
        subscribe: (subject, receive) => {
          const end = listen(subject, { connection, receive });
          life.onDeath(end);
          return end;
        },
        onReturn: (notify) => {
          reconnectListeners.push([life, notify]);
        },
        isConnected: () => !isDown,
      };
    },
  };
}
