/** A NATS client that subscribes and then stops reading. */
import type { NatsConnection } from '@nats-io/transport-node';
import { dialNats, type NatsAccess } from '../../transport/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { recordingLog } from './systems.ts';

export async function startSlowReader(
  access: NatsAccess,
  subject: string,
): Promise<NatsConnection> {
  const { connection: slow } = valueIn(
    await dialNats({ ...access, name: 'slow', log: recordingLog().log }),
  );
  slow.subscribe(subject, { callback: () => undefined });
  await slow.flush();
  // The client has no option for this, so its socket is paused directly.
  const { protocol } = slow as unknown as {
    readonly protocol: { readonly transport: { readonly socket: { readonly pause: () => void } } };
  };
  protocol.transport.socket.pause();
  return slow;
}
