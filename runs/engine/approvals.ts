/** What a call may wait for beside its skill: people who decide about what it does, and others who do it again and compare. */

import { failure, type Journal, type Result, success } from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import type { ApprovalEvent, ApprovalView, approvalActor, Vote } from '../../sandbox/index.ts';
import { loadValue, type StoredValue } from '../../store/index.ts';

const ASK_MS = 10_000;

/** What people have said to the actions of a run, for a node that goes on with it and may not have heard. */
export async function tellApprovals(
  approvals: ReadonlyMap<string, readonly StoredValue[]>,
  {
    approvals: book,
    journal,
    system,
  }: {
    readonly approvals?: ActorRef | undefined;
    readonly journal: Pick<Journal, 'read'>;
    readonly system: ActorSystem;
  },
): Promise<void> {
  const stored = [...approvals.values()].flat();
  if (!book || stored.length === 0) return;
  const loaded = await Promise.all(stored.map((event) => loadValue(event, journal)));
  const known = loaded.flatMap((event) =>
    event.ok ? [event.value as unknown as ApprovalEvent] : [],
  );
  await system.ask(book as RefOf<typeof approvalActor>, 'take', known, { timeoutMs: ASK_MS });
}

/** Failures: APPROVAL_DENIED, APPROVAL_EXPIRED, and why nobody can say. */
export async function decisionOn(
  approval: string,
  book: ActorRef | undefined,
  system: ActorSystem,
): Promise<Result<'go' | 'wait'>> {
  const ref = book as RefOf<typeof approvalActor>;
  const shown = await system.ask(ref, 'show', approval, { timeoutMs: ASK_MS });
  if (shown.kind !== 'answered') return { ok: false, error: shown.error };
  // Nobody knows of it any more: the call itself asks anew.
  if (!shown.value.ok)
    return shown.value.error.code === 'APPROVAL_NOT_FOUND' ? success('go') : shown.value;
  const { state, deniedBy, reason, expiresAtMs } = shown.value.value;
  if (state === 'waiting') return success('wait');
  if (state === 'expired') return failure('APPROVAL_EXPIRED', { approval, expiresAtMs });
  if (state !== 'denied') return success('go');
  const denied = { approval, by: deniedBy ?? '', reason: reason ?? 'no reason given' };
  return failure('APPROVAL_DENIED', denied);
}

export interface NodeApprovals {
  /** Newest first; of one tenant, or of all. */
  readonly list: (limit?: number, tenant?: string) => Promise<Result<readonly ApprovalView[]>>;
  /** Failure: APPROVAL_NOT_FOUND. */
  readonly show: (approval: string) => Promise<Result<ApprovalView>>;
  /** Approves or denies. Failures: APPROVAL_NOT_FOUND, APPROVAL_REFUSED, APPROVAL_EXPIRED, APPROVAL_DENIED. */
  readonly vote: (vote: Vote) => Promise<Result<ApprovalView>>;
}

/** What the run that has asked is found by. Those of one peer may share their correlation ID. */
export const runOf = ({ askedBy, correlationId }: { askedBy?: string; correlationId: string }) =>
  askedBy?.startsWith('run-') ? (askedBy.split('/')[0] as string) : correlationId;
