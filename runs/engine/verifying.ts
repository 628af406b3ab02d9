/** A call that has a value is made again by others, under the budget of its run, and counts when enough of them agree. */

import type { Execution, Granted } from '../../actors/index.ts';
import { replicasOf, type Verdict, verificationMs } from '../../actors/index.ts';
import type { Result } from '../../contracts/index.ts';
import { nameOf } from './attempt.ts';
import { pastExecution, verdictOn } from './judged.ts';
import type { LiveCall } from './live-step.ts';
import type { Run } from './run.ts';

/** Without an execution: that of an earlier life of the run. */
export function verifyCall(run: Run, call: LiveCall, execution?: Execution): void {
  const { log, verifier } = run.args;
  const name = `${nameOf(call, call.attempt)}/verify`;
  const made = execution ?? pastExecution(run.recordOf(call.step.id, call.call), log);
  const go = (granted: Result<Granted>): void => {
    if (!granted.ok) return run.short(call, granted.error);
    const parts = { verifier, system: run.system, cpuMs: granted.value.cpuMs ?? 0 };
    run.after(verdictOn(call, made, parts), (verdict) => {
      verified(run, call, verdict);
      run.budget.settle(name);
    });
  };
  const verify = replicasOf(call.step) ?? { replicas: 1, quorum: 1 };
  const wanted = { cpuMs: verificationMs(verify, call.contract.resources.cpuMs) };
  run.budget.take({ call: name, wanted, go });
}

function verified(run: Run, call: LiveCall, verdict: Result<Verdict>): void {
  const { step, skill, live, call: index } = call;
  if (!verdict.ok) return run.ended(live, index, verdict);
  const { result, agreeing, executions, usage } = verdict.value;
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
  run.ended(live, index, result);
}
