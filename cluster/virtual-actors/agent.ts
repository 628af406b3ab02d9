/**
 * The `virtual` actor, one per node, through which other nodes reach this node's virtual actors.
 */

import { LIMITS, success } from '../../contracts/index.ts';
import { type ActorContext, defineActor, type RefOf } from '../../kernel/index.ts';
import type { ActorTypeHost } from './actor-type-host.ts';
import { receiveLarge, sendIfLarge } from './large-values.ts';
import type { MessageNumber } from './outbox.ts';
import { isRequest } from './partition-requests.ts';
import { type MessageOrigin, originOf, readOrigin } from './turn-trace.ts';
import { notHere, type VirtualAnswer } from './virtual-actor.ts';
import { isKey } from './virtual-address.ts';

export interface Delivery {
  readonly kind: string;
  readonly key: string;
  readonly type: string;
  readonly payload?: unknown;
  readonly partition: number;
  readonly once?: MessageNumber | undefined;
  readonly idempotencyKey?: string | undefined;
  /** How long the message may wait for its partition, within the sender's remaining time. */
  readonly waitMs: number;
  /** The sender's remaining time. Earlier releases do not send it. */
  readonly leftMs?: number;
  /** Earlier releases neither send nor read it. */
  readonly origin?: MessageOrigin | undefined;
}

/** The reply to a delivery. A large value is replaced by `json` (large-values.ts). */
export type DeliveryAnswer =
  VirtualAnswer | { readonly kind: 'answered-json'; readonly json: unknown };

export const AGENT_NAME = 'virtual';
/** The agent's path as a top-level actor. */
export const AGENT_PATH = `root/${AGENT_NAME}`;
const WAIT_MS_MAX = 60_000;

export const NOT_HOSTED = 'the actor type is not hosted on this node';

export interface AgentDependencies {
  readonly partitionOf: (key: string) => number | undefined;
  readonly hostOf: (kind: string) => ActorTypeHost | undefined;
}

export const virtualAgent = defineActor({
  kind: 'virtual-agent',
  initial: (dependencies: AgentDependencies, _ctx: ActorContext) => dependencies,
  receive: {
    deliver: (dependencies, delivery: Delivery, ctx: ActorContext) =>
      ctx.replyLater(deliver(dependencies, delivery, ctx)),
    /** A delivery whose `payload` is what `sendIfLarge` has prepared. */
    deliverJson: (dependencies, delivery: Delivery, ctx: ActorContext) =>
      ctx.replyLater(deliver(dependencies, delivery, ctx, { isJson: true })),
  },
  mailbox: { capacity: LIMITS.virtualWaiting },
});
export type VirtualAgent = RefOf<typeof virtualAgent>;

/** Validates a delivery from another node and passes it to the actor type's host. */
async function deliver(
  { hostOf, partitionOf }: AgentDependencies,
  delivery: Delivery,
  ctx: ActorContext,
  { isJson = false } = {},
): Promise<DeliveryAnswer> {
  const { kind, key, type, payload, partition, once, idempotencyKey, waitMs, leftMs } = Object(
    delivery,
  ) as Delivery;
  const { system, trace, askedFrom: sender } = ctx;
  const { ask } = ctx.detached();
  const isValid =
    typeof key === 'string' &&
    typeof type === 'string' &&
    typeof (idempotencyKey ?? '') === 'string' &&
    Number.isFinite(waitMs);
  const host = typeof kind === 'string' ? hostOf(kind) : undefined;
  if (!host) return notHere(NOT_HOSTED);
  // A request without a key is about a whole partition.
  const isAddressed = isKey(key) ? partitionOf(key) === partition : key === '' && isRequest(type);
  if (!isValid || !isAddressed || (type.startsWith('$') && !isRequest(type)) || !isNumbered(once))
    return notHere('the delivery is malformed');
  const boundMs = Math.min(Math.max(0, waitMs), WAIT_MS_MAX);
  const deadlineMs =
    system.clock.monotonicMs() + (Number(leftMs) > 0 ? Number(leftMs) : WAIT_MS_MAX);
  const body = isJson ? await receiveLarge(system, sender, payload) : success(payload);
  if (!body.ok) return notHere(body.error.message);
  const answer = await host.deliver(partition, key, boundMs, {
    type,
    once,
    idempotencyKey,
    payload: body.value,
    origin: readOrigin(delivery.origin) ?? (trace && originOf(trace)),
    deadlineMs,
    send: (ref, as, ticket) => ask(ref, as, ticket, { timeoutMs: WAIT_MS_MAX }),
  });
  const large = answer.kind === 'answered' && sender && sendIfLarge(system, sender, answer.value);
  return large ? { kind: 'answered-json', json: large.carried } : answer;
}

const isNumbered = (once: MessageNumber | undefined): boolean =>
  once === undefined || (typeof once?.channel === 'string' && Number.isSafeInteger(once.number));
