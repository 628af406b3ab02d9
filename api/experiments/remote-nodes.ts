/** The cluster's nodes in other data directories, as fault targets. */
import type { LiveNode } from '../../chaos/index.ts';
import { MAIN_THREAD, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { FaultTarget, NamedMember } from '../../runtime/index.ts';
import type { FaultRelayClient } from './fault-relay-client.ts';

const POLL_MS = 500;
/** The first request needs a handshake, and a node that misses it is left out. */
const FIRST_MS = 8_000;
/** The time that a node gets to report its probes after they have timed out. */
const REPORT_MS = 2_000;

export interface RemoteNodes {
  readonly nodes: readonly LiveNode[];
  /** Says which members are left out, and why. */
  readonly notes: readonly string[];
  readonly isBarred: boolean;
}

/** Returns the members that answer. Their state is refreshed until `signal` aborts. */
export async function remoteNodes(
  relay: FaultRelayClient,
  members: readonly NamedMember[],
  signal: AbortSignal | undefined,
): Promise<RemoteNodes> {
  const nodes: LiveNode[] = [];
  const notes: string[] = [];
  let isBarred = false;
  const described = members.map(async (member) => ({
    member,
    target:
      member.status === 'dead'
        ? undefined
        : await relay.send(member.node, { kind: 'describe' }, FIRST_MS),
  }));
  for (const { member, target } of await Promise.all(described)) {
    if (target?.ok) {
      nodes.push(remoteNode(relay, member, target.value, signal));
      isBarred ||= target.value.isBarred;
    } else notes.push(`${member.name} is left out: ${whyLeftOut(target?.error)}.`);
  }
  if (nodes.length > 0) void relay.failOverUntil(signal);
  return { nodes, notes, isBarred };
}

function whyLeftOut(
  error: { readonly code: string; readonly message: string } | undefined,
): string {
  if (!error) return 'it was declared dead';
  if (error.code !== 'NODE_AWAY') return error.message;
  return 'it does not answer, because it is unreachable or runs an earlier release';
}

function remoteNode(
  relay: FaultRelayClient,
  { node: id, name }: NamedMember,
  first: FaultTarget,
  signal: AbortSignal | undefined,
): LiveNode {
  let { life } = first;
  let isRunning = true;
  const refresh = async (): Promise<void> => {
    if (signal?.aborted) return;
    const target = await relay.send(id, { kind: 'describe' });
    isRunning = target.ok;
    if (target.ok) life = target.value.life;
    realPorts.timers.after(POLL_MS, () => void refresh());
  };
  void refresh();
  return {
    name,
    id,
    threads: [MAIN_THREAD, ...first.threads],
    pid: () => undefined,
    inject: (request) => relay.send(id, { kind: 'inject', request: request as never }),
    reach: (nodes, timeoutMs) =>
      relay.send(
        id,
        { kind: 'reach', request: { nodes: [...nodes], timeoutMs } },
        timeoutMs + REPORT_MS,
      ),
    turns: (request) => relay.send(id, { kind: 'turns', request }),
    // The node itself asks its supervisor to delay the restart.
    hold: async () => success(null),
    remote: {
      isInGroup: first.isInGroup,
      isRunning: () => isRunning,
      injectIntoProcess: (request) => relay.send(id, { kind: 'process', request, life }),
    },
  };
}
