/** Asks a workflow's code whether its schema refuses an input, in an instance of its own whose calls are not executed. */
import type { WorkflowSandbox } from '../../actors/index.ts';
import {
  isOutage,
  type Json,
  type ResourceLimits,
  type Result,
  type RunId,
  type SkillPackage,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { newWorkflowRecord } from '../history/workflow-record.ts';
import { workflowPlan } from './definition.ts';
import { WorkflowInstance } from './workflow-instance.ts';

/** A run that may be started. */
export interface IntendedRun {
  readonly tenant: string;
  readonly code: SkillPackage;
  readonly input: Json | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

const CHECK_RUN_ID = 'run-0000000000000000' as RunId;

/** Fails only if the sandbox is unavailable. Any other fault of the code is left for the run to report. */
export async function refusesInput(
  { tenant, code, input = {}, labels = {} }: IntendedRun,
  sandbox: WorkflowSandbox,
  ceiling: ResourceLimits,
): Promise<Result<boolean>> {
  const { name } = code.manifest;
  const instance = new WorkflowInstance({
    sandbox,
    definition: {
      runId: CHECK_RUN_ID,
      tenant: tenant as TenantId,
      plan: workflowPlan(name, name, { labels }),
      input,
      skills: new Map([[name, code]]),
      workflow: name,
    },
    terms: { grants: 'to-policy', ceilings: [ceiling] },
    record: { workflow: newWorkflowRecord(), steps: new Map() },
    load: async () => success(null),
  });
  const started = await instance.advance(1).finally(() => instance.close());
  if (started.ok) return success(started.value.status.ending?.kind === 'input-invalid');
  return isOutage(started.error) ? started : success(false);
}
