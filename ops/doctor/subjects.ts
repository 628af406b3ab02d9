/**
 * Checks that this node may publish and subscribe on the cluster's subjects. No other node receives
 * the probes.
 */
import { errors } from '@nats-io/transport-node';
import { gossipSubject } from '../../cluster/index.ts';
import type { ThreadName } from '../../contracts/index.ts';
import { type Nats, nodeKeyOf, subjectOf } from '../../transport/index.ts';
import { type Check, fail, ok, skipped } from './check.ts';
import { probeId } from './probe-id.ts';

const REPLY_TIMEOUT_MS = 2_000;

export const subjectsCheck: Check = {
  layer: 'subjects',
  needs: ['credentials'],
  run: async ({ nats, cluster, random, access }) => {
    if (!nats) return skipped('nothing to check');
    const denied = watchDenials(nats);
    const probe = probeId(random);
    // A server started by Skein lets each member subscribe only to its own subjects.
    const node = access?.keySeed ? nodeKeyOf(access.keySeed).id : probe;
    const own = subjectOf(cluster, { node, thread: 'doctor' as ThreadName });
    const subjects = [own, gossipSubject(cluster, 'all')];
    const subscriptions = subjects.map((subject) =>
      nats.connection.subscribe(subject, {
        callback: (error, message) => {
          if (error === null) message.respond();
        },
      }),
    );
    try {
      nats.connection.publish(gossipSubject(cluster, probe));
      await nats.connection.flush();
      const failed = await unanswered(nats, own);
      const [first = failed?.denied] = denied();
      if (first !== undefined)
        return fail(
          `the server denies ${first}`,
          `Give this node's user publish and subscribe on skein.${cluster}.> and _INBOX.>, and publish on $JS.API.> and $KV.>. The file deploy/nats-permissions.conf has a narrower list.`,
        );
      if (failed !== undefined)
        return fail(
          `a request on ${failed.subject} got no reply within ${REPLY_TIMEOUT_MS} ms`,
          'Check that the server is not overloaded and that its permissions allow replies to _INBOX.>.',
        );
      return ok(`publish, subscribe and reply work on skein.${cluster}.>, including gossip`);
    } finally {
      for (const subscription of subscriptions)
        if (!nats.connection.isClosed()) subscription.unsubscribe();
    }
  },
};

interface Unanswered {
  readonly subject: string;
  /** The server's reason, if it gave one. */
  readonly denied: string | undefined;
}

/** Returns undefined if the request got a reply. */
async function unanswered({ connection }: Nats, subject: string): Promise<Unanswered | undefined> {
  try {
    await connection.request(subject, '', { timeout: REPLY_TIMEOUT_MS });
    return undefined;
  } catch (thrown) {
    const { cause } = thrown as { readonly cause?: unknown };
    return { subject, denied: denialIn(thrown) ?? denialIn(cause) };
  }
}

function watchDenials({ connection }: Nats): () => readonly string[] {
  const all: string[] = [];
  const watch = async (): Promise<void> => {
    for await (const status of connection.status()) {
      const denied = status.type === 'error' ? denialIn(status.error) : undefined;
      if (denied !== undefined) all.push(denied);
    }
  };
  watch().catch(() => undefined);
  return () => all;
}

function denialIn(error: unknown): string | undefined {
  if (!(error instanceof errors.PermissionViolationError)) return undefined;
  return `${error.operation === 'publish' ? 'publish' : 'subscribe'} on ${error.subject}`;
}
