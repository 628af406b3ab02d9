/** An in-memory bus on virtual time that can drop, duplicate and delay packets. */
import type { SimulatedTime } from '../../chaos/environment/index.ts';
import type { PacketBus, Random } from '../../contracts/index.ts';

export interface BusFaults {
  /** Fractions of packets, from 0 to 1. */
  readonly loss: number;
  readonly repeat: number;
  /** The maximum packet delay. Different delays reorder packets. */
  readonly delayMsMax: number;
}

export interface LossyBus {
  /** Gives each party its own connection, so that one can be cut off. */
  readonly join: () => PacketBus & { readonly cut: () => void; readonly mend: () => void };
  faults: BusFaults;
  readonly seen: Uint8Array[];
  /** Delivers a packet that no party sent. */
  readonly inject: (subject: string, packet: Uint8Array) => void;
}

export const NO_FAULTS: BusFaults = { loss: 0, repeat: 0, delayMsMax: 0 };

export function lossyBus(time: SimulatedTime, random: Random, faults = NO_FAULTS): LossyBus {
  const listeners = new Map<string, (packet: Uint8Array) => void>();
  const bus: LossyBus = {
    faults,
    seen: [],
    inject: (subject, packet) => listeners.get(subject)?.(packet),
    join: () => {
      let isUp = true;
      const reconnectListeners: (() => void)[] = [];
      const carry = (subject: string, packet: Uint8Array): void => {
        const { loss, delayMsMax } = bus.faults;
        if (random.next() < loss) return;
        const copy = new Uint8Array(packet);
        time.timers.after(random.next() * delayMsMax, () => {
          bus.seen.push(copy);
          listeners.get(subject)?.(copy);
        });
      };
      return {
        publish: (subject, packet) => {
          if (!isUp) return;
          carry(subject, packet);
          if (random.next() < bus.faults.repeat) carry(subject, packet);
        },
        subscribe: (subject, receive) => {
          listeners.set(subject, (packet) => isUp && receive(packet));
          return () => listeners.delete(subject);
        },
        onReturn: (listener) => reconnectListeners.push(listener),
        isConnected: () => isUp,
        cut: () => {
          isUp = false;
        },
        mend: () => {
          isUp = true;
          for (const listener of reconnectListeners) listener();
        },
      };
    },
  };
  return bus;
}
