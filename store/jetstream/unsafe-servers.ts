/** Tells the operator about NATS servers whose replicated streams cannot fence a former owner. */
import type { Nats } from '../../transport/index.ts';
import { NATS_VERSIONS, serversOlderThan } from '../../transport/index.ts';

/** What to do about servers that are too old for replicated streams. */
export const NATS_UPGRADE_ADVICE = `Install nats-server ${NATS_VERSIONS.supported} or newer on every server, and restart them one at a time`;

/** Says which servers make replicated streams unsafe, if any. A single server replicates nothing. */
export async function describeUnsafeServers({ connection }: Nats): Promise<string | undefined> {
  if (!connection.info?.cluster) return undefined;
  const servers = await serversOlderThan(connection, NATS_VERSIONS.atomicWrites);
  if (servers.length === 0) return undefined;
  const list = servers.map(({ address, version }) => `${version} at ${address}`).join(', ');
  return `replicated streams are unsafe on nats-server ${list}: it can accept two competing writes, so a run or an actor can lose data or execute twice`;
}
