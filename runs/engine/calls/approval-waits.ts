/** How a run that waits for human approval talks to the approval actor. */

import {
  failure,
  type Journal,
  outageBeforeEffect,
  type Result,
  success,
} from '../../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../../kernel/index.ts';
import type { ApprovalEvent, ApprovalView, approvalActor, Vote } from '../../../sandbox/index.ts';
import { loadValue } from '../../../store/index.ts';
import type { CallRecord, RunRecord } from '../../history/run-record.ts';

const ASK_MS = 10_000;

/** Returns the ID of the approval that a call waits for, if any. */
export const awaitedApproval = ({
  state,
  waitsFor,
}: Partial<CallRecord> = {}): string | undefined =>
  state === 'waiting' && waitsFor?.kind === 'approval' ? waitsFor.approval : undefined;

/** Returns the approvals for which a call was still waiting when its step or its run ended. */
export const abandonedApprovals = ({ steps }: RunRecord, isOver: boolean): readonly string[] =>
  [...steps.values()]
    .filter(({ state }) => isOver || state !== 'running')
    .flatMap(({ called }) => [...called.values()].flatMap((call) => awaitedApproval(call) ?? []));

/**
 * Removes a request that no call waits for any more. One that has been decided stays, as does one
 * that another call could use. If this fails, the request expires instead.
 */
export async function withdrawApproval(
  approval: string,
  approvalsRef: ActorRef | undefined,
  system: ActorSystem,
): Promise<void> {
  if (!approvalsRef) return;
  const ref = approvalsRef as RefOf<typeof approvalActor>;
  const shown = await system.ask(ref, 'show', approval, { timeoutMs: ASK_MS });
  if (shown.kind !== 'answered' || !shown.value.ok) return;
  const { state, askedBy, isForAnyRun } = shown.value.value;
  if (state !== 'waiting' || askedBy === undefined || isForAnyRun) return;
  // As after a move, only the run's history keeps the request, from which a retry restores it.
  const dropped = { type: 'approval.moved', body: { approval } } as const;
  await system.ask(ref, 'take', [dropped], { timeoutMs: ASK_MS });
}

/**
 * Loads the approval events from a run's event history into the approval actor. The node that
 * resumes the run may not have seen them, or may have stopped before it could withdraw a request.
 */
export async function restoreApprovals(
  record: RunRecord,
  {
    approvals: approvalsRef,
    journal,
    system,
  }: {
    readonly approvals?: ActorRef | undefined;
    readonly journal: Pick<Journal, 'read'>;
    readonly system: ActorSystem;
  },
): Promise<void> {
  if (!approvalsRef || record.approvals.size === 0) return;
  const abandoned = new Set(abandonedApprovals(record, record.outcome !== undefined));
  for (const approval of abandoned) await withdrawApproval(approval, approvalsRef, system);
  const stored = [...record.approvals].flatMap(([id, events]) => (abandoned.has(id) ? [] : events));
  const loaded = await Promise.all(stored.map((event) => loadValue(event, journal)));
  const known = loaded.flatMap((event) =>
    event.ok ? [event.value as unknown as ApprovalEvent] : [],
  );
  await system.ask(approvalsRef as RefOf<typeof approvalActor>, 'take', known, {
    timeoutMs: ASK_MS,
  });
}

/**
 * Returns whether a call that needs approval may proceed. Fails with APPROVAL_DENIED,
 * APPROVAL_EXPIRED, or the error of the lookup.
 */
export async function decisionOn(
  approval: string,
  approvalsRef: ActorRef | undefined,
  system: ActorSystem,
): Promise<Result<'go' | 'wait'>> {
  const ref = approvalsRef as RefOf<typeof approvalActor>;
  const shown = await system.ask(ref, 'show', approval, { timeoutMs: ASK_MS });
  if (shown.kind !== 'answered') return outageBeforeEffect(shown.error.message);
  // The approval is no longer known, so the call runs again and requests a new one.
  if (!shown.value.ok)
    return shown.value.error.code === 'APPROVAL_NOT_FOUND' ? success('go') : shown.value;
  const { state, deniedBy, reason, expiresAtMs, request } = shown.value.value;
  if (state === 'waiting') return success('wait');
  if (state !== 'expired' && state !== 'denied') return success('go');
  const held = {
    approval,
    ...(request.resource.type === 'Guard' && { guard: request.resource.id }),
  };
  if (state === 'expired') return failure('APPROVAL_EXPIRED', { ...held, expiresAtMs });
  const denied = { ...held, by: deniedBy ?? '', reason: reason ?? 'no reason given' };
  return failure('APPROVAL_DENIED', denied);
}

/** The approvals that runs on a node are waiting for. */
export interface NodeApprovals {
  /**
   * Lists the approvals of one tenant or of all tenants, newest first. Without a `limit`, it lists all
   * that are open and the newest 100 others.
   */
  readonly list: (limit?: number, tenant?: string) => Promise<Result<readonly ApprovalView[]>>;
  /** Returns one approval. Fails with APPROVAL_NOT_FOUND. */
  readonly show: (approval: string) => Promise<Result<ApprovalView>>;
  /**
   * Approves or denies. Fails with APPROVAL_NOT_FOUND, APPROVAL_REFUSED, APPROVAL_EXPIRED,
   * APPROVAL_DENIED or IDEMPOTENCY_KEY_REUSED.
   */
  readonly vote: (vote: Vote) => Promise<Result<ApprovalView>>;
}

/**
 * Returns an ID that finds the run that requested an approval. The run ID is preferred, because
 * runs from one peer cluster may share a correlation ID.
 */
export const runOf = ({ askedBy, correlationId }: { askedBy?: string; correlationId: string }) =>
  askedBy?.startsWith('run-') ? (askedBy.split('/')[0] as string) : correlationId;
