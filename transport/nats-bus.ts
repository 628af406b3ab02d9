/**
 * NATS as a bus for packets, over one connection. While it is away nothing is stored here, since sessions keep what was not
 * acknowledged and send it again.
 */
import { failure, type PacketBus, type Result, success } from '../contracts/index.ts';
import { faultHit, realPorts, standingFaults, toxicBus } from '../host/index.ts';
import { dialNats, type Nats, type NatsOptions } from './nats-connection.ts';
import { PAYLOAD_BYTES_MIN } from './nats-info.ts';

/** Packets over NATS. */
export interface NatsBus extends PacketBus {
  readonly isRefused: () => boolean;
  readonly close: () => Promise<void>;
}

/** Failure: NATS_FAILED, with what the client or the server said. */
export async function connectNats(options: NatsOptions): Promise<Result<NatsBus>> {
  const dialled = await dialNats(options);
  if (!dialled.ok) return dialled;
  const { connection, url, close } = dialled.value;
  const maxBytes = connection.info?.max_payload ?? 0;
  if (maxBytes >= PAYLOAD_BYTES_MIN)
    return success(breakable(busOver(dialled.value), options.name.split('/', 1)[0] ?? ''));
  await close();
  const reason = `${url} takes ${maxBytes} bytes a message; Skein needs max_payload of ${PAYLOAD_BYTES_MIN}`;
  return failure('NATS_FAILED', { reason });
}

/** With the toxics of faults that are injected into this process. */
const breakable = (bus: NatsBus, from: string): NatsBus =>
  toxicBus(bus, {
    ...realPorts,
    from,
    toxics: () => standingFaults().links,
    hit: (what) => faultHit(`packets ${what}`),
    // `skein.CLUSTER.KIND.NODE…`, or `all`.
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
