/**
 * Serves the `actor` capability. A skill reaches its own tenant's actors from skill packages, and
 * the actor types that the embedding program has registered.
 */

import type { ActorWaits } from '../../actors/index.ts';
import { moduleKey, storedName } from '../../actors/index.ts';
import { formatVirtualAddress } from '../../cluster/index.ts';
import {
  failure,
  isOutage,
  isUnsafeToRepeat,
  type Json,
  LIMITS,
  mayBeProcessed,
  type Ports,
  type Result,
  sleep,
  success,
} from '../../contracts/index.ts';
import type { ActorCall, Actors } from '../../sandbox/index.ts';
import type { NodeActors } from './durable-actors.ts';

const REPEAT_MS = 100;

/** Returns whether an outage has swallowed a reply. A turn that has itself failed with such an error must not be repeated. */
const isReplyLost = (answer: Result<Json>): boolean =>
  !answer.ok &&
  isOutage(answer.error) &&
  mayBeProcessed(answer.error) &&
  !isUnsafeToRepeat(answer.error);

/** The timeout may reach the turn's own caller, who would take it for that of its call. `api/http/run-views.ts` matches the text. */
function namingCallee(
  answer: Result<Json>,
  { kind, key, message: method, timeoutMs }: ActorCall,
): Result<Json> {
  if (answer.ok || answer.error.code !== 'ASK_TIMEOUT' || isUnsafeToRepeat(answer.error))
    return answer;
  const message = `an actor's call of ${method} on ${kind}/${key} got no reply within its own timeout of ${timeoutMs} ms`;
  return { ok: false, error: { ...answer.error, message } };
}

/** `actors` returns undefined until the node is ready. */
export function actorCalls(
  actors: () => NodeActors | undefined,
  waits: ActorWaits,
  { clock, timers }: Pick<Ports, 'clock' | 'timers'>,
): Actors {
  let inFlight = 0;
  const ask = (call: ActorCall): Promise<Result<Json>> => {
    const { from } = call;
    const { kind, tenant, key } = storedName(call, actors()?.isSharedKind);
    const to = formatVirtualAddress({ kind, key: moduleKey(tenant, key) });
    return from === undefined ? deliver(call) : waits.during(from, to, askInTurn(call, from));
  };
  /** A turn cannot be suspended as a skill is, so it waits here for the receiver's next owner. */
  const askInTurn = async (call: ActorCall, from: string): Promise<Result<Json>> => {
    const endMs = clock.monotonicMs() + call.timeoutMs;
    const first = await deliver(call, from);
    if (call.turnKey === undefined || !isReplyLost(first)) return namingCallee(first, call);
    for (;;) {
      await sleep(timers, REPEAT_MS);
      const timeoutMs = Math.floor(endMs - clock.monotonicMs());
      // The error of a repeat could say that the call was not processed, which only the first one knows.
      if (timeoutMs < 1) return first;
      const answer = await deliver({ ...call, timeoutMs }, from);
      if (answer.ok || !answer.error.retryable) return answer;
    }
  };
  const deliver = async (call: ActorCall, from?: string): Promise<Result<Json>> => {
    const packages = actors();
    if (!packages) return failure('OVERLOADED', { reason: 'the node is starting' });
    const {
      kind: skill,
      key,
      message: type,
      tenant,
      timeoutMs,
      idempotencyKey,
      turnKey,
      callerTrace,
      context,
    } = call;
    const payload = call.isBodyOmitted ? undefined : call.body;
    const message = {
      skill,
      key,
      type,
      payload,
      tenant,
      timeoutMs,
      ...(callerTrace && { callerTrace }),
      ...(context && { context }),
      ...(turnKey && { idempotencyKey: turnKey }),
    };
    const caller = { kind: 'code', ...(call.version && { version: call.version }) } as const;
    if (idempotencyKey === undefined) return packages.askAs({ from, caller }, message);
    return packages.askAs({ from, caller, isStep: true }, { ...message, idempotencyKey });
  };
  const tell = async (call: ActorCall): Promise<Result<Json>> => {
    if (inFlight >= LIMITS.actorTells) {
      return failure('OVERLOADED', {
        reason: `${inFlight} messages to actors are already in flight`,
      });
    }
    inFlight++;
    // No caller waits, so the message must outlast the queue for a sandbox host.
    const timeoutMs = Math.max(call.timeoutMs, LIMITS.virtualTurnMs);
    void deliver({ ...call, timeoutMs }).finally(() => inFlight--);
    return success(null);
  };
  return { ask, tell };
}
