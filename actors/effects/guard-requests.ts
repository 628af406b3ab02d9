/** Carries the `GuardLink` of a call across threads: to its run, or to its node if it has no run. */
import {
  type ActiveGuard,
  type CallerContext,
  type CapabilityGrants,
  type CorrelationId,
  type GuardInput,
  LIMITS,
  outageBeforeEffect,
  type SkillPackage,
  type TenantId,
} from '../../contracts/index.ts';
import type { AskResult } from '../../kernel/index.ts';
import type { GuardLink, GuardRecord } from '../../sandbox/index.ts';

/** A call of one method of a `GuardLink`. */
export type GuardRequest =
  | { readonly kind: 'ask'; readonly guard: ActiveGuard; readonly input: GuardInput }
  | { readonly kind: 'recall'; readonly keys: readonly string[] }
  | { readonly kind: 'record'; readonly record: GuardRecord };

/** A guarded call that has no run, such as the turn of an actor. */
export interface GuardedCaller {
  /** Its package, without the source. */
  readonly code: SkillPackage;
  readonly tenant: TenantId;
  readonly grants: CapabilityGrants;
  /** Names the turn. It begins with the actor's address. */
  readonly task: string;
  readonly correlationId: CorrelationId;
  readonly context?: CallerContext | undefined;
}

/** Longer than a guard may take, so that the guard's own timeout is the one that is reported. */
export const GUARD_ASK = { timeoutMs: 3 * LIMITS.guardMs };

/** Never rejects. */
export function serveGuardRequest(link: GuardLink, request: GuardRequest): Promise<unknown> {
  if (request.kind === 'ask') return link.ask(request.guard, request.input);
  return request.kind === 'recall' ? link.recall(request.keys) : link.record(request.record);
}

/** Returns the link whose requests `send` delivers to `serveGuardRequest`. */
export function remoteGuardLink(
  send: (request: GuardRequest) => Promise<AskResult<unknown>>,
): GuardLink {
  const answerTo = async <Answer>(request: GuardRequest, lost: (reason: string) => Answer) => {
    const answer = await send(request);
    return answer.kind === 'answered' ? (answer.value as Answer) : lost(answer.error.message);
  };
  return {
    ask: (guard, input) =>
      answerTo({ kind: 'ask', guard, input }, (reason) => ({ result: outageBeforeEffect(reason) })),
    recall: (keys) => answerTo({ kind: 'recall', keys }, outageBeforeEffect),
    record: (record) => answerTo({ kind: 'record', record }, outageBeforeEffect),
  };
}
