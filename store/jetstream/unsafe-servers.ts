/** Tells the operator about NATS servers whose replicated streams cannot fence a former owner. */

import { NATS_VERSIONS } from '../../contracts/index.ts';
import { type Nats, serversOlderThan } from '../../transport/index.ts';

/** Says which servers make replicated streams unsafe, if any. A single server replicates nothing. */
export async function describeUnsafeServers({ connection }: Nats): Promise<string | undefined> {
  if (!connection.info?.cluster) return undefined;
  const servers = await serversOlderThan(connection, NATS_VERSIONS.atomicWrites);
  if (servers.length === 0) return undefined;
  const list = servers.map(({ address, version }) => `${version} at ${address}`).join(', ');
  return `replicated streams are unsafe on nats-server ${list}: it can accept two competing writes, so a run or an actor can lose data or execute twice`;
}
