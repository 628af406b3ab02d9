/** One attempt of a call: what is asked of the pool, and what its failure means for the next. */

import type { CallContract, Granted, OfAttempt, skillPoolActor } from '../../actors/index.ts';
import {
  ATTEMPT_MS,
  type Execution,
  executionOf,
  failedWith,
  hashOf,
  type Invocation,
  isOnce,
  reachesOut,
  revealsSecret,
} from '../../actors/index.ts';
import {
  type Clock,
  type Json,
  NO_USAGE,
  type Result,
  type SkeinError,
  type SkillPackage,
  type Step,
  skeinError,
  type TenantId,
  type TraceContext,
} from '../../contracts/index.ts';
import { type ActorRef, type ActorSystem, type RefOf, recordPause } from '../../kernel/index.ts';
import { isOwnOrder } from '../../sandbox/index.ts';
import type { StoredValue } from '../../store/index.ts';
import type { RunEvent } from '../history/events.ts';
import type { RunLog } from '../history/run-log.ts';
import { traceOfAttempt } from '../history/run-trace.ts';
import { readsFiles } from './step-items.ts';

/** A call as it is made. */
export interface Attempt {
  readonly runId: string;
  readonly tenant: TenantId;
  readonly step: Step;
  readonly skill: SkillPackage;
  readonly contract: CallContract;
  readonly call: number;
  readonly attempt: number;
  readonly input: Json;
  /** Once chosen it stays: what people approve is the same, byte for byte, when the call is made again. */
  readonly startWallMs: number;
  /** Of its run. */
  readonly trace: TraceContext | undefined;
  /** What its budget lets it have of processor time, when that is less than its contract, and what it then fails of. */
  readonly short?: { readonly cpuMs: number; readonly error: SkeinError };
}

/** Of an attempt, within its run. */
export const nameOf = ({ step, call }: Pick<Attempt, 'step' | 'call'>, attempt: number): string =>
  `${step.id}/${call}/${attempt}`;

/** Of `Math.random` in a call: a replay draws the same. */
export const seedOf = (runId: string, { step, call, attempt }: OfAttempt): string =>
  `${runId}/${step}/${call}/${attempt}`;

export const invocationOf = (made: Attempt): Invocation => {
  const { runId, tenant, step, skill, contract, call, attempt, input, startWallMs } = made;
  const { cpuMs } = made.short ?? contract.resources;
  return {
    skill,
    tenant,
    input,
    ...contract,
    startWallMs,
    attempt,
    resources: { ...contract.resources, cpuMs },
    seed: seedOf(runId, { step: step.id, call, attempt }),
    task: `${runId}/${step.id}/${call}`,
    ...(step.place ? { place: step.place } : {}),
    ...(step.verify?.confidence ? { confidence: step.verify.confidence } : {}),
  };
};

/** Never rejects. `timeLeftMs`: of its run. */
export async function execute(
  { step, call, attempt, trace: run }: Attempt,
  invocation: Invocation,
  { system, pool }: { readonly system: ActorSystem; readonly pool: ActorRef },
  timeLeftMs: number,
): Promise<Execution> {
  const timeoutMs = Math.min(step.timeoutMs ?? ATTEMPT_MS, ATTEMPT_MS);
  const leftMs = Math.min(timeoutMs, timeLeftMs);
  const limited = leftMs < ATTEMPT_MS ? { ...invocation, timeLeftMs: leftMs } : invocation;
  const trace = traceOfAttempt(run, { step: step.id, call }, attempt);
  const options = { timeoutMs, ...(trace ? { trace } : {}) };
  const answer = await system.ask(pool as RefOf<typeof skillPoolActor>, 'invoke', limited, options);
  return executionOf(answer, invocation);
}

/** Shorter waits are no news: each call that changes something outside has one. */
const NEWS_MS = 50;

/** Whoever would go on with the run has to know of a call before it changes something outside. @returns why it may not be made */
export async function sharedFirst(
  { step, call, attempt, trace: run }: Attempt,
  log: RunLog,
  { wallMs }: Clock,
): Promise<SkeinError | undefined> {
  const sinceMs = wallMs();
  const lost = await log.shared();
  const trace = traceOfAttempt(run, { step: step.id, call }, attempt);
  if (wallMs() - sinceMs > NEWS_MS)
    recordPause(trace, 'until other nodes knew of the call', sinceMs, wallMs());
  return lost;
}

/** Who may have changed something outside is over when the cluster knows it too: otherwise another node might do it again. */
export async function sharedAtEnd(
  written: Promise<SkeinError | undefined>,
  { skills, log }: { readonly skills: ReadonlyMap<string, SkillPackage>; readonly log: RunLog },
): Promise<SkeinError | undefined> {
  const hasReachedOut = [...skills.values()].some(reachesOut);
  return (await written) ?? (hasReachedOut ? log.shared() : undefined);
}

/** An attempt that was under way when an earlier life of its run ended. */
export function cutOff(made: Attempt): Execution {
  const reason = 'the run was cut off while it made the call';
  return failedWith(skeinError('THREAD_LOST', { thread: 'main', reason }), invocationOf(made));
}

/** The node of the call halted itself, and lets it run again when it can: nobody wanted it to end. */
export const isOwnHalt = ({ code, details }: SkeinError): boolean =>
  code === 'HALTED' && isOwnOrder(String((details as { readonly order?: unknown }).order));

/** For the record. */
export const packageOf = ({ manifest: { name, version }, peer }: SkillPackage) =>
  peer === undefined ? { skill: name, version } : { skill: `${peer}:${name}` };

/** Whether calls of it say so before they reach outside. Of a plain module nobody sees when it does. */
const announces = (skill: SkillPackage): boolean =>
  isOnce(skill) && skill.manifest.sandbox !== false;

/** `granted`: what its budget lets it have. */
export function nextAttempt<A extends Attempt>(
  { short: _, ...before }: A,
  granted: Result<Granted>,
  nowMs: number,
) {
  const { cpuMs = 0, short: why } = granted.ok ? granted.value : {};
  const short = why ? { short: { cpuMs, error: why } } : {};
  return { ...before, ...short, attempt: before.attempt + 1, startWallMs: Math.floor(nowMs) };
}

const placeOf = ({ step, call, attempt }: Attempt) => ({ step: step.id, call, attempt });

/** What is written down before it is made. */
export const startOf = (made: Attempt, { short: _, ...budget }: Granted = {}): RunEvent => ({
  type: 'attempt.started',
  ...placeOf(made),
  startWallMs: made.startWallMs,
  ...(announces(made.skill) ? { announces: true } : {}),
  ...(made.skill.peer === undefined ? {} : { peer: made.skill.peer, budget }),
  ...(readsFiles(made.step) ? { inputHash: hashOf(made.input) } : {}),
});

interface Given {
  readonly step: Step;
  readonly call: number;
  readonly skill: string;
  readonly hasFailed?: true;
}

/** A call has a value that its skill has not given: one that it waited for, of a rule, or what is told of its failure. */
export const given = (
  { step, call, skill, hasFailed }: Given,
  attempt: number | undefined,
  output: StoredValue,
): Extract<RunEvent, { readonly type: 'attempt.succeeded' }> => ({
  type: 'attempt.succeeded',
  step: step.id,
  call,
  attempt: attempt || 1,
  skill,
  thread: '',
  outputHash: '',
  usage: NO_USAGE,
  output,
  ...(hasFailed ? { hasFailed } : {}),
});

/** Whom it tells before it reaches outside. */
export const reachOf = (made: Attempt, run: ActorRef): Pick<Invocation, 'reach'> =>
  announces(made.skill) ? { reach: { run, ...placeOf(made) } } : {};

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
