/**
 * A packet bus over one NATS connection. It buffers nothing while disconnected, because sessions
 * retransmit whatever was not acknowledged.
 */
import {
  failure,
  type PacketBus,
  type Result,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import { activeFaults, faultHit, realPorts, toxicBus } from '../../host/index.ts';
import { dialNats, type Nats, type NatsOptions } from './connection.ts';
import { PAYLOAD_BYTES_MIN } from './server-info.ts';

/**
 * Takes the place of a thread's name in the subject of a node's fault channel. Injected faults do not
 * apply to that subject, so an experiment can renew and end them during a partition.
 */
export const FAULT_CHANNEL = 'faults' as ThreadName;

/** A packet bus backed by NATS. */
export interface NatsBus extends PacketBus {
  readonly isRefused: () => boolean;
  readonly close: () => Promise<void>;
}

/** Connects to NATS. Fails with NATS_FAILED, which quotes the client's or server's error. */
export async function connectNats(options: NatsOptions): Promise<Result<NatsBus>> {
  const dialled = await dialNats(options);
  if (!dialled.ok) return dialled;
  const { connection, url, close } = dialled.value;
  const maxBytes = connection.info?.max_payload ?? 0;
  if (maxBytes >= PAYLOAD_BYTES_MIN)
    return success(withInjectedFaults(busOver(dialled.value), options.name.split('/', 1)[0] ?? ''));
  await close();
  const reason = `${url} has a max_payload of ${maxBytes} bytes; Skein needs at least ${PAYLOAD_BYTES_MIN}`;
  return failure('NATS_FAILED', { reason });
}

/** Applies the network faults that are injected into this process. */
const withInjectedFaults = (bus: NatsBus, from: string): NatsBus =>
  toxicBus(bus, {
    clock: realPorts.clock,
    timers: realPorts.timers,
    random: realPorts.random,
    from,
    toxics: () => activeFaults().links,
    isExempt: (subject) => subject.split('.')[4] === FAULT_CHANNEL,
    hit: (what) => faultHit(`packets ${what}`),
    // Subjects have the form `skein.CLUSTER.KIND.NODE…`, where NODE may be `all`.
    nodeOf: (subject) => {
      const [, , , node] = subject.split('.', 4);
      return node === 'all' ? undefined : node;
    },
  });

export function busOver({ connection, isConnected, isRefused, onReturn, close }: Nats): NatsBus {
  return {
    publish: (subject, packet) => {
      if (isConnected()) connection.publish(subject, packet);
    },
    subscribe: (subject, receive) => {
      const subscription = connection.subscribe(subject, {
        callback: (error, message) => {
          if (error === null) receive(message.data);
        },
      });
      return () => {
        if (!connection.isClosed()) subscription.unsubscribe();
      };
    },
    onReturn: (returned) => {
      onReturn(returned);
    },
    isConnected,
    isRefused,
    close,
  };
}
