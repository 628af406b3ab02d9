/** Reads NATS as someone would who has kept a cluster's earlier keys. */
import { jetstreamManager } from '@nats-io/jetstream';
import { realPorts } from '../../host/index.ts';
import { SealedValues } from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';

/** Returns the subject of every message in any stream of the cluster that the secret or one of these data keys opens. */
export async function messagesOpenedBy(
  nats: Pick<Nats, 'connection'>,
  cluster: string,
  secret: Uint8Array,
  keys: readonly Uint8Array[] = [],
): Promise<readonly string[]> {
  const jsm = await jetstreamManager(nats.connection);
  // Any later key is wrong here, so that its messages fail authentication.
  const known = () => [...keys, ...Array.from({ length: 10 }, () => secret)];
  const dataKeys = { current: () => 0, known };
  const values = new SealedValues({ secret, dataKeys, random: realPorts.random, onForeign() {} });
  const opened: string[] = [];
  for await (const stream of jsm.streams.names()) {
    if (!stream.includes(`SKEIN_${cluster}_`)) continue;
    const end = (await jsm.streams.info(stream)).state.last_seq;
    for (let seq = 1; seq <= end;) {
      const message = await jsm.streams.getMessage(stream, { seq, next_by_subj: '>' } as never);
      if (message && values.openBytes(message.subject, message.data)) opened.push(message.subject);
      seq = (message?.seq ?? end) + 1;
    }
  }
  return opened;
}
