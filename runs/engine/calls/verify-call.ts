/**
 * Verifies a successful call by re-executing it under the run's budget. Its output counts only if a
 * quorum agrees.
 */

import type { Execution, Granted, verifierActor } from '../../../actors/index.ts';
import {
  ATTEMPT_MS,
  isOnce,
  replicasOf,
  type Verdict,
  verificationMs,
} from '../../../actors/index.ts';
import type { Result } from '../../../contracts/index.ts';
import {
  failure,
  isOutage,
  NO_USAGE,
  sleep,
  success,
  type Verify,
} from '../../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../../kernel/index.ts';
import type { RunLog } from '../../history/run-log.ts';
import type { CallRecord } from '../../history/run-record.ts';
import { traceOfCheck } from '../../history/run-trace.ts';
import type { RunContext } from '../run/run-context.ts';
import { type Attempt, invocationOf, nameOf, type VerificationFacts } from './attempt.ts';
import type { LiveCall } from './live-step.ts';

/** The outcomes of a replica that its node could not execute, or was lost with. */
const NOT_EXECUTED: ReadonlySet<string> = new Set([
  'NODE_AWAY',
  'NODE_DRAINING',
  'LINK_CLOSED',
  'PEER_AWAY',
  'PEER_LOST',
  'SANDBOX_UNAVAILABLE',
  'SYSTEM_STOPPING',
]);
const RETRY_MS = 5_000;

/** Starts the verification of a call. */
export function verifyCall(run: RunContext, call: LiveCall, execution: Execution): void {
  const { verifier } = run.args;
  const name = `${nameOf(call, call.attempt)}/verify`;
  const go = (granted: Result<Granted>): void => {
    if (!granted.ok) return run.calls.cannotStart(call, granted.error);
    const parts = { verifier, system: run.system, cpuMs: granted.value.cpuMs ?? 0 };
    run.after(verdictOn(call, execution, parts), (verdict) => {
      verified(run, call, verdict, () => verifyCall(run, call, execution));
      run.budget.settle(name);
    });
  };
  const verify = replicasOf(call.step) ?? { replicas: 1, quorum: 1 };
  const wanted = { cpuMs: verificationMs(verify, call.contract.resources.cpuMs) };
  run.budget.reserve({ call: name, wanted, go });
}

/**
 * Verifies the execution that an earlier incarnation recorded. One that read a secret cannot be
 * re-executed, so `repeat` makes the call again, unless it must happen at most once.
 */
export function resumeVerification(run: RunContext, call: LiveCall, repeat: () => void): void {
  const { step, live, call: index } = call;
  run.after(pastExecution(run.recordOf(step.id, index), run.log), (past) => {
    if (!past.ok && isOutage(past.error)) return run.interrupt(past.error);
    if (!past.ok) return run.calls.complete(live, index, past);
    if (past.value) return verifyCall(run, call, past.value);
    if (!isOnce(call.skill)) return repeat();
    const reason =
      'the call succeeded, but it read a secret, so its effect log was not stored; `skein runs retry --output` accepts an output without verification';
    run.calls.complete(live, index, failure('VERIFICATION_UNAVAILABLE', { step: step.id, reason }));
  });
}

function verified(
  run: RunContext,
  call: LiveCall,
  verdict: Result<Verdict>,
  again: () => void,
): void {
  const { step, skill, live, call: index } = call;
  if (!verdict.ok) return run.calls.complete(live, index, verdict);
  const { result, agreeing, executions, usage } = verdict.value;
  const isDelayed =
    !live.cancellation && executions.some(({ outcome }) => NOT_EXECUTED.has(outcome));
  if (isDelayed && !result.ok && result.error.code === 'VERIFICATION_UNAVAILABLE')
    return run.after(sleep(run.system.timers, RETRY_MS), () => run.isDraining || again());
  const { replicas = 0 } = step.verify ?? {};
  const output = result.ok ? { output: run.log.store(result.value) } : {};
  run.emit({
    type: 'step.verified',
    step: step.id,
    call: index,
    skill: skill.manifest.name,
    agreeing,
    replicas,
    executions,
    usage,
    ...output,
  });
  run.calls.complete(live, index, result);
}

/** Asks the verifier for a verdict. `cpuMs` covers all re-executions. Fails with VERIFICATION_UNAVAILABLE. */
async function verdictOn(
  attempt: Attempt,
  execution: Execution,
  {
    verifier,
    system,
    cpuMs,
  }: { readonly verifier: ActorRef; readonly system: ActorSystem; readonly cpuMs: number },
): Promise<Result<Verdict>> {
  const { step, call } = attempt;
  const trace = traceOfCheck(attempt.trace, { step: step.id, call });
  const verify = replicasOf(step) as Verify;
  const invocation = invocationOf(attempt);
  const request = { step: step.id, verify, invocation, execution, cpuMs };
  const options = { timeoutMs: ATTEMPT_MS, ...(trace ? { trace } : {}) };
  const ref = verifier as RefOf<typeof verifierActor>;
  const answer = await system.ask(ref, 'verify', request, options);
  if (answer.kind === 'answered') return success(answer.value);
  return failure('VERIFICATION_UNAVAILABLE', { step: step.id, reason: answer.error.message });
}

/** Loads a recorded execution, or undefined if its effect log was withheld. Fails as the journal does. */
async function pastExecution(
  { output = { value: null }, outputHash = '', facts = { value: null } }: Partial<CallRecord> = {},
  log: RunLog,
): Promise<Result<Execution | undefined>> {
  const [result, rest] = [await log.load(output), await log.load(facts)];
  if (!result.ok || !rest.ok) return result.ok ? (rest as Result<never>) : result;
  const known = rest.value as unknown as VerificationFacts;
  return success(known.isWithheld ? undefined : { ...known, result, usage: NO_USAGE, outputHash });
}
