/** The sandbox call that executes a batch of activations, and its result. */
import Type from 'typebox';
import {
  type ActivationBatch,
  type ActivationReport,
  checker,
  failure,
  type Json,
  LIMITS,
  type Result,
  type SkillPackage,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import type { Invocation } from '../execution.ts';
import type { CallContract } from '../resources.ts';

/** A workflow's package, and the terms under which it runs. */
export interface WorkflowProgram {
  readonly skill: SkillPackage;
  readonly tenant: TenantId;
  readonly contract: CallContract;
}

/** The CPU time for creating a context, which is not the workflow's own. */
const OVERHEAD_MS = 20;

const texts = Type.Array(Type.String());
const checkReports = checker(
  Type.Array(
    Type.Union([Type.Null(), Type.Object({ commands: texts, logs: texts, status: Type.String() })]),
  ),
);

/** Returns the call for a batch. It has no grant but logging, because workflow code performs no effects. */
export function activationCall(
  { skill, tenant, contract }: WorkflowProgram,
  batch: ActivationBatch,
): Invocation {
  const { activations } = batch;
  const replayed = activations.reduce(
    (sum, { isReplay, inputs }) => sum + (isReplay ? inputs.length : 0),
    0,
  );
  const wantedMs = contract.resources.cpuMs * (1 + replayed) + OVERHEAD_MS * activations.length;
  return {
    skill,
    tenant,
    entry: { kind: 'workflow' },
    input: batch as unknown as Json,
    grants: contract.grants.log ? { log: true } : {},
    resources: { ...contract.resources, cpuMs: Math.min(wantedMs, LIMITS.skillCpuMsMax) },
    attempt: 1,
    seed: '',
    startWallMs: 0,
  };
}

/** Validates the result of that call, because the sandbox host is not trusted. */
export function reportsIn(
  result: Result<Json>,
  { skill }: WorkflowProgram,
): Result<readonly ActivationReport[]> {
  if (!result.ok) return result;
  const reports = checkReports(result.value);
  if (reports.ok) return success(reports.value);
  return failure('SKILL_OUTPUT_INVALID', { skill: skill.manifest.name, ...reports.mismatch });
}
