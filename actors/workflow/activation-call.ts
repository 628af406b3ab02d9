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
import { encodedBytesOf, exitFailure } from '../../sandbox/index.ts';
import type { Invocation } from '../execution.ts';
import type { CallContract } from '../resource-contract.ts';

/** A workflow's package, and the terms under which it runs. */
export interface WorkflowProgram {
  readonly skill: SkillPackage;
  readonly tenant: TenantId;
  readonly contract: CallContract;
  /** The runs share a frozen context. */
  readonly reusesContext?: boolean;
}

const texts = Type.Array(Type.String());
const checkReports = checker(
  Type.Array(
    Type.Union([
      Type.Null(),
      Type.Literal('cpu'),
      Type.Literal('heap'),
      Type.Object({
        commands: texts,
        logs: texts,
        items: Type.Optional(Type.Array(Type.Tuple([Type.Integer({ minimum: 0 }), Type.String()]))),
        status: Type.String(),
        deferred: Type.Optional(Type.Integer({ minimum: 0 })),
      }),
    ]),
  ),
);

/** Returns the call for a batch. It has no grant but logging, because workflow code performs no effects. */
export function activationCall(
  { skill, tenant, contract, reusesContext }: WorkflowProgram,
  batch: ActivationBatch,
): Invocation {
  const { activations } = batch;
  const replayed = activations.reduce(
    (sum, { isReplay, inputs }) => sum + (isReplay ? inputs.length : 0),
    0,
  );
  // The limit applies to each input. One that once passed must not fail in a slower replay.
  const wantedMs = contract.resources.cpuMs * (1 + replayed);
  return {
    skill,
    tenant,
    entry: { kind: 'workflow' },
    input: (reusesContext ? { ...batch, reusesContext } : batch) as unknown as Json,
    grants: contract.grants.log ? { log: true } : {},
    resources: { ...contract.resources, cpuMs: Math.min(wantedMs, LIMITS.skillCpuMsMax) },
    responseBytes: encodedBytesOf(contract.grants.http),
    attempt: 1,
    seed: '',
    startWallMs: 0,
  };
}

/** Returns the outcome of each activation of that call. It is validated, because the sandbox host is not trusted. */
export function reportsIn(
  result: Result<Json>,
  { skill, resources, input }: Invocation,
): Result<readonly Result<ActivationReport>[]> {
  if (!result.ok) return result;
  const { name } = skill.manifest;
  const checked = checkReports(result.value);
  if (!checked.ok) return failure('SKILL_OUTPUT_INVALID', { skill: name, ...checked.mismatch });
  const { activations } = input as unknown as ActivationBatch;
  const reports: Result<ActivationReport>[] = [];
  for (const [at, { inputs }] of activations.entries()) {
    const report = checked.value[at] ?? null;
    // A host that deferred its whole batch would be sent it forever.
    const deferredMax = at === 0 ? inputs.length - 1 : inputs.length;
    if (typeof report === 'string')
      reports.push(exitFailure({ kind: report }, { skill: name, resources }));
    else if ((report?.deferred ?? -1) <= deferredMax) reports.push(success(report));
    else {
      const mismatch = { found: `${report?.deferred}`, expected: `at most ${deferredMax}` };
      return failure('SKILL_OUTPUT_INVALID', {
        skill: name,
        pointer: `/${at}/deferred`,
        ...mismatch,
      });
    }
  }
  return success(reports);
}
