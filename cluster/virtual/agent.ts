/**
 * The `virtual` actor, one per node, through which other nodes reach this node's virtual actors.
 */
import { LIMITS } from '../../contracts/index.ts';
import { type ActorContext, defineActor, type RefOf } from '../../kernel/index.ts';
import type { ActorTypeHost } from './actor-type-host.ts';
import { notHere, type VirtualAnswer } from './virtual-actor.ts';
import { isKey } from './virtual-address.ts';

export interface Delivery {
  readonly kind: string;
  readonly key: string;
  readonly type: string;
  readonly payload?: unknown;
  /** How long the message may wait for activation, within the sender's remaining time. */
  readonly waitMs: number;
}

export const AGENT_NAME = 'virtual';
/** The agent's path as a top-level actor. */
export const AGENT_PATH = `root/${AGENT_NAME}`;
const WAIT_MS_MAX = 60_000;

export interface AgentDependencies {
  readonly hostOf: (kind: string) => ActorTypeHost | undefined;
}

export const virtualAgent = defineActor({
  kind: 'virtual-agent',
  initial: (dependencies: AgentDependencies, _ctx: ActorContext) => dependencies,
  receive: {
    deliver: (dependencies, delivery: Delivery, ctx: ActorContext) =>
      ctx.replyLater(deliver(dependencies, delivery, ctx)),
  },
  mailbox: { capacity: LIMITS.virtualWaiting },
});
export type VirtualAgent = RefOf<typeof virtualAgent>;

/** Validates a delivery from another node and passes it to the actor type's host. */
async function deliver(
  { hostOf }: AgentDependencies,
  delivery: Delivery,
  ctx: ActorContext,
): Promise<VirtualAnswer> {
  const { kind, key, type, payload, waitMs } = Object(delivery) as Delivery;
  const { ask } = ctx.detached();
  const isValid = typeof key === 'string' && typeof type === 'string' && Number.isFinite(waitMs);
  const host = typeof kind === 'string' ? hostOf(kind) : undefined;
  if (!host) return notHere('the actor type is not registered on this node');
  if (!isValid || !isKey(kind, key) || type.startsWith('$'))
    return notHere('the delivery is malformed');
  const boundMs = Math.min(Math.max(0, waitMs), WAIT_MS_MAX);
  return host.deliver(key, boundMs, (ref) => ask(ref, type, payload, { timeoutMs: WAIT_MS_MAX }));
}
