/** A new cluster of nats-server 2.10.27 sometimes leaves out a server. The guide has the operator restart it. */
import { until } from '../../support/until.ts';
import type { Machine } from './machine.ts';

export const NATS_MONITOR = '127.0.0.1:8222';

const READ = `fetch("http://${NATS_MONITOR}/jsz").then((reply) => reply.text()).then(console.log)`;
const ELECTION_MS = 15_000;
const TRIES = 5;

/** Returns the servers that this one counts as members, if it is their leader. */
async function membersAt(server: Machine): Promise<readonly string[]> {
  const { isOk, output } = await server.shell(`'${process.execPath}' -e '${READ}'`);
  const { leader, replicas = [] } = (isOk && JSON.parse(output).meta_cluster) || {};
  return leader === server.name ? [leader, ...replicas.map(({ name }) => name)] : [];
}

export async function restartLeftOut(
  servers: readonly Machine[],
  restart: (server: Machine) => Promise<void>,
): Promise<void> {
  let leftOut = servers;
  const isComplete = async (): Promise<boolean> => {
    const members = (await Promise.all(servers.map(membersAt))).flat();
    leftOut = servers.filter(({ name }) => !members.includes(name));
    return leftOut.length === 0;
  };
  for (let tries = 1; tries <= TRIES; tries++) {
    if (await until('NATS counts every server', isComplete, ELECTION_MS).catch(() => false)) return;
    for (const server of leftOut) await restart(server);
  }
  throw new Error('the NATS servers did not form one cluster');
}
