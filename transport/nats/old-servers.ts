/**
 * Finds the outdated servers of a NATS cluster. A connection is told only the version of its own
 * server, so the others that it knows of are asked for their greeting.
 */
import type { NatsConnection, Server } from '@nats-io/transport-node';
import { NATS_VERSIONS } from '../../contracts/index.ts';
import { readGreeting, realClock } from '../../host/index.ts';
import { natsInfoIn } from './server-info.ts';
import { isNatsOlder } from './versions.ts';

/** A server of a NATS cluster. */
export interface NatsServerVersion {
  readonly address: string;
  readonly version: string;
}

interface Known {
  readonly server: Server;
  /** Undefined while the server has never been reached, and empty if it greets only over TLS. */
  version: Promise<string | undefined>;
  askAgainAtMs: number;
  readonly firstListedAtMs: number;
  /** When the connection last had it in its list of servers. */
  listedAtMs: number;
}

const GREETING_TIMEOUT_MS = 1_000;
/** A server that is outdated or unreachable is asked again, to notice its upgrade. */
const ASK_AGAIN_MS = 5_000;
/** A discovered server leaves the list while it is down. It counts for this long, after which it has probably moved. */
const UNLISTED_MS = 3_600_000;
/** A server that was never reached may be down. After this long, its address is probably not routed from here. */
const UNREACHED_MS = 3_600_000;

const knownByConnection = new WeakMap<NatsConnection, Map<string, Known>>();

/** Returns the servers that are known to be older than a version. An unreachable one counts as it was last seen. */
export async function serversOlderThan(
  connection: NatsConnection,
  first: string,
): Promise<readonly NatsServerVersion[]> {
  const servers = await Promise.all(
    Array.from(knownServers(connection), async ([address, { version }]) => ({
      address,
      version: (await version) ?? '',
    })),
  );
  return servers
    .filter(({ version }) => isNatsOlder(version, first))
    .toSorted((a, b) => a.address.localeCompare(b.address));
}

/** Returns whether a server is older than a version, or may be because it has not been reached yet. */
export async function mayHaveServerOlderThan(
  connection: NatsConnection,
  first: string,
): Promise<boolean> {
  for (const { version, firstListedAtMs } of knownServers(connection).values()) {
    const found = await version;
    const isAwaited = realClock.monotonicMs() - firstListedAtMs < UNREACHED_MS;
    if (found === undefined ? isAwaited : isNatsOlder(found, first)) return true;
  }
  return false;
}

/** Returns the servers by address, and asks those whose version is due. */
function knownServers(connection: NatsConnection): ReadonlyMap<string, Known> {
  const nowMs = realClock.monotonicMs();
  const known = knownByConnection.getOrInsertComputed(connection, () => new Map<string, Known>());
  for (const server of connection.getServers()) {
    const unasked = { server, version: Promise.resolve(undefined), askAgainAtMs: nowMs };
    const entry = known.get(server.listen) ?? {
      ...unasked,
      firstListedAtMs: nowMs,
      listedAtMs: nowMs,
    };
    entry.listedAtMs = nowMs;
    known.set(server.listen, entry);
  }
  for (const [address, entry] of known) {
    const own = address === connection.getServer() ? connection.info?.version : undefined;
    if (nowMs - entry.listedAtMs > UNLISTED_MS) known.delete(address);
    else if (own !== undefined) learn(entry, Promise.resolve(own), nowMs);
    else if (nowMs >= entry.askAgainAtMs) learn(entry, ask(entry.server, entry.version), nowMs);
  }
  return known;
}

function learn(entry: Known, version: Known['version'], nowMs: number): void {
  entry.version = version;
  entry.askAgainAtMs = nowMs + ASK_AGAIN_MS;
  // A server that requires TLS logs an error for each greeting, so a safe one is asked only once.
  void version.then((found) => {
    if (found !== undefined && !isNatsOlder(found, NATS_VERSIONS.atomicWrites))
      entry.askAgainAtMs = Number.POSITIVE_INFINITY;
  });
}

async function ask(server: Server, before: Known['version']): Promise<string | undefined> {
  const host = server.hostname.replace(/^\[(.*)\]$/, '$1');
  const greeting = await readGreeting({ host, port: server.port, timeoutMs: GREETING_TIMEOUT_MS });
  if (!greeting.ok) return before;
  return natsInfoIn(greeting.value.line ?? '')?.version ?? (await before) ?? '';
}
