/** What a call may wait for beside its skill: people who decide about what it does, and others who do it again and compare. */

import type { Execution, verifierActor } from '../../actors/index.ts';
import { ATTEMPT_MS, replicasOf, revealsSecret, type Verdict } from '../../actors/index.ts';
import {
  failure,
  type Journal,
  type Json,
  NO_USAGE,
  type Result,
  type Step,
  success,
  type Verify,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import type { ApprovalEvent, ApprovalView, approvalActor, Vote } from '../../sandbox/index.ts';
import { loadValue, type StoredValue } from '../../store/index.ts';
import type { RunLog } from '../history/run-log.ts';
import type { CallRecord } from '../history/run-record.ts';
import { traceOfCheck } from '../history/run-trace.ts';
import { type Attempt, invocationOf } from './attempt.ts';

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

/** `cpuMs`: for all of it. Failures: VERIFICATION_UNAVAILABLE, and those of what was made. */
export async function verdictOn(
  attempt: Attempt,
  made: Execution | Promise<Result<Execution>>,
  {
    verifier,
    system,
    cpuMs,
  }: { readonly verifier: ActorRef; readonly system: ActorSystem; readonly cpuMs: number },
): Promise<Result<Verdict>> {
  const { step, call } = attempt;
  const trace = traceOfCheck(attempt.trace, { step: step.id, call });
  const execution = made instanceof Promise ? await made : success(made);
  if (!execution.ok) return execution;
  const verify = replicasOf(step) as Verify;
  const invocation = invocationOf(attempt);
  const request = { step: step.id, verify, invocation, execution: execution.value, cpuMs };
  const options = { timeoutMs: ATTEMPT_MS, ...(trace ? { trace } : {}) };
  const ref = verifier as RefOf<typeof verifierActor>;
  const answer = await system.ask(ref, 'verify', request, options);
  if (answer.kind === 'answered') return success(answer.value);
  return failure('VERIFICATION_UNAVAILABLE', { step: step.id, reason: answer.error.message });
}

/** As the record has it. */
export const howItWasMade = ({
  thread,
  outputHash = '',
  usage,
  isAudited,
  verifiedBy,
  peer,
}: Execution) => ({
  thread,
  outputHash,
  usage,
  ...(isAudited ? { isAudited } : {}),
  ...(verifiedBy ? { verifiedBy } : {}),
  ...(peer ? { peer } : {}),
});

/** Of calls that succeeded nobody needs more. */
const TAPE_LENGTH_MAX = 1_048_576;

/** Beside its output, what it takes to do a call again and compare: now, where its step is verified, or whenever somebody wants to. */
export function toRepeat(
  { result, tape, limitTouched, thread }: Execution,
  { verify }: Step,
  log: RunLog,
): { readonly facts?: StoredValue; readonly tape?: StoredValue } {
  const store = (value: unknown): StoredValue => log.store(value as Json);
  if (verify?.replicas && result.ok) return { facts: store({ tape, limitTouched, thread }) };
  const { effects } = tape;
  if (effects.length === 0 || effects.some(revealsSecret)) return {};
  const isShort = !result.ok || JSON.stringify(effects).length <= TAPE_LENGTH_MAX;
  return isShort ? { tape: store(effects) } : {};
}

/** A call that was made in an earlier life of its run. Failures: those of the journal. */
export async function pastExecution(
  { output = { value: null }, outputHash = '', facts = { value: null } }: Partial<CallRecord> = {},
  log: RunLog,
): Promise<Result<Execution>> {
  const [result, rest] = [await log.load(output), await log.load(facts)];
  if (!result.ok || !rest.ok) return result.ok ? (rest as Result<never>) : result;
  const known = rest.value as unknown as Pick<Execution, 'tape' | 'limitTouched' | 'thread'>;
  return success({ ...known, result, usage: NO_USAGE, outputHash });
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
