/**
 * Ports for servers that cannot be told to choose their own. They lie below Linux's ephemeral range, so no outgoing connection and no
 * server on port 0 can take one between the check and its use.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';

const FIRST_PORT = 20_000;
const PORTS = 12_000;
/** Processes that run together have close IDs, which this factor spreads over the range. */
let taken = process.pid * 1_009;

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  await once(server.close(), 'close');
  return true;
}

/** Returns the first of `count` consecutive free ports. */
export async function freePortRange(count: number): Promise<number> {
  for (let attempt = 0; attempt < PORTS; attempt++) {
    const first = FIRST_PORT + (taken % PORTS);
    taken += count;
    const checks = Array.from({ length: count }, (_, at) => isFree(first + at));
    if ((await Promise.all(checks)).every(Boolean)) return first;
  }
  throw new Error(`There are no ${count} consecutive free ports.`);
}

export const freePort = (): Promise<number> => freePortRange(1);
