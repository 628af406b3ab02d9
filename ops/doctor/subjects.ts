/** The cluster's subjects: may this node say and hear what nodes say to each other? Nobody else is spoken to. */
import { errors } from '@nats-io/transport-node';
import { gossipSubject } from '../../cluster/index.ts';
import type { ThreadName } from '../../contracts/index.ts';
import { type Nats, nodeKeyOf, subjectOf } from '../../transport/index.ts';
import { type Check, fail, ok, skipped } from './check.ts';
import { probeId } from './probe-id.ts';

const ANSWER_MS = 2_000;

export const subjectsCheck: Check = {
  layer: 'subjects',
  needs: ['credentials'],
  look: async ({ nats, cluster, random, access }) => {
    if (!nats) return skipped('nothing to look at');
    const denied = watchDenials(nats);
    const nobody = probeId(random);
    // A server of Skein's own lets each member hear what is for it alone.
    const node = access?.keySeed ? nodeKeyOf(access.keySeed).id : nobody;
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
      nats.connection.publish(gossipSubject(cluster, nobody));
      await nats.connection.flush();
      const unheard = await unanswered(nats, own);
      const [first = unheard?.denied] = denied();
      if (first !== undefined)
        return fail(
          `the server denies ${first}`,
          `Give this node's user publish and subscribe on skein.${cluster}.> and _INBOX.>, and publish on $JS.API.> and $KV.>.`,
        );
      if (unheard !== undefined)
        return fail(
          `what was said on ${unheard.subject} was not answered in ${ANSWER_MS} ms`,
          'See that the server is not overloaded, and that its permissions let answers to _INBOX.> pass.',
        );
      return ok(`skein.${cluster}.> said, heard and answered, gossip too`);
    } finally {
      for (const subscription of subscriptions)
        if (!nats.connection.isClosed()) subscription.unsubscribe();
    }
  },
};

interface Unanswered {
  readonly subject: string;
  /** The server's reason, where it gave one. */
  readonly denied: string | undefined;
}

/** Undefined: it was answered. */
async function unanswered({ connection }: Nats, subject: string): Promise<Unanswered | undefined> {
  try {
    await connection.request(subject, '', { timeout: ANSWER_MS });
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
