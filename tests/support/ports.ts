/**
 * Ports for servers that cannot be told to choose their own. They lie below Linux's ephemeral range, so no outgoing connection and no
 * server on port 0 can take one between the check and its use.
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

const FIRST_PORT = 20_000;
const PORTS = 12_000;
/** Processes that run together have close IDs, which this factor spreads over the range. */
let taken = process.pid * 1_009;

const listens = (server: Server): Promise<boolean> =>
  once(server, 'listening').then(
    () => true,
    () => false,
  );

/**
 * Reserves a port that is free. An abstract socket of its name keeps other test processes from
 * choosing it until this one exits, also while nothing listens on it.
 */
async function reserve(port: number): Promise<boolean> {
  if (!(await listens(createServer().unref().listen(`\0skein-test-port-${port}`)))) return false;
  const server = createServer().listen(port, '127.0.0.1');
  if (!(await listens(server))) return false;
  await once(server.close(), 'close');
  return true;
}

/** Returns the first of `count` consecutive free ports. */
export async function freePortRange(count: number): Promise<number> {
  for (let attempt = 0; attempt < PORTS; attempt++) {
    const first = FIRST_PORT + (taken % PORTS);
    taken += count;
    const checks = Array.from({ length: count }, (_, at) => reserve(first + at));
    if ((await Promise.all(checks)).every(Boolean)) return first;
  }
  throw new Error(`There are no ${count} consecutive free ports.`);
}

export const freePort = (): Promise<number> => freePortRange(1);
