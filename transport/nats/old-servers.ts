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

interface Answer {
  /** Undefined while the server has never been reached, and empty if it greets only over TLS. */
  readonly version: Promise<string | undefined>;
  /** When the server is asked again. */
  expiresAtMs: number;
}

const GREETING_TIMEOUT_MS = 1_000;
/** A server that is outdated or unreachable is asked again, to notice its upgrade. */
const ASK_AGAIN_MS = 30_000;

const answersByConnection = new WeakMap<NatsConnection, Map<string, Answer>>();

/** Returns the servers that are known to be older than a version. An unreachable one counts as it was last seen. */
export async function serversOlderThan(
  connection: NatsConnection,
  first: string,
): Promise<readonly NatsServerVersion[]> {
  const answers = answersByConnection.get(connection) ?? new Map<string, Answer>();
  answersByConnection.set(connection, answers);
  const versionOf = (server: Server): Promise<string | undefined> => {
    const address = server.listen;
    const own = address === connection.getServer() ? connection.info?.version : undefined;
    const known = answers.get(address);
    if (own === undefined && known && known.expiresAtMs > realClock.monotonicMs())
      return known.version;
    const answer = answerOf(own === undefined ? ask(server, known) : Promise.resolve(own));
    answers.set(address, answer);
    return answer.version;
  };
  const servers = await Promise.all(
    connection.getServers().map(async (server) => ({
      address: server.listen,
      version: (await versionOf(server)) ?? '',
    })),
  );
  return servers
    .filter(({ version }) => isNatsOlder(version, first))
    .toSorted((a, b) => a.address.localeCompare(b.address));
}

function answerOf(version: Promise<string | undefined>): Answer {
  const answer = { version, expiresAtMs: realClock.monotonicMs() + ASK_AGAIN_MS };
  // A server that requires TLS logs an error for each greeting, so a safe one is asked only once.
  void version.then((found) => {
    if (found !== undefined && !isNatsOlder(found, NATS_VERSIONS.atomicWrites))
      answer.expiresAtMs = Number.POSITIVE_INFINITY;
  });
  return answer;
}

async function ask(server: Server, known: Answer | undefined): Promise<string | undefined> {
  const host = server.hostname.replace(/^\[(.*)\]$/, '$1');
  const greeting = await readGreeting({ host, port: server.port, timeoutMs: GREETING_TIMEOUT_MS });
  if (!greeting.ok) return known?.version;
  return natsInfoIn(greeting.value.line ?? '')?.version ?? (await known?.version) ?? '';
}
