/** Moves a workflow to the deployed code when it continues as new. */
import { type Failure, failure, logIdsOf, success } from '../../contracts/index.ts';
import { type RelatedDefinition, termsNow } from '../engine/run/run-args.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import { newWorkflowRecord } from '../history/workflow-record.ts';
import { codeOf, withCode } from './definition.ts';
import { notLoadable } from './upgrade-check.ts';
import { WorkflowInstance } from './workflow-instance.ts';

/** A deployment that is broken or missing must not end a workflow, so it then keeps its code. */
export async function upgraded(
  same: RelatedDefinition,
  run: RunContext,
): Promise<RelatedDefinition> {
  const { args, system } = run;
  const found = await args.lookup.findCode(same);
  const next = found.ok ? success(withCode(same, found.value)) : found;
  const checked = next.ok ? ((await whyNotDefined(next.value, run)) ?? next) : next;
  if (checked.ok) return checked.value;
  system.log.warn('the workflow continues with its previous code', {
    run: args.runId,
    ...logIdsOf(args),
    tenant: args.tenant,
    reason: checked.error.message,
  });
  return same;
}

/** A manifest names only its main workflow, so the code is asked for any other. */
async function whyNotDefined(
  definition: RelatedDefinition,
  { args }: RunContext,
): Promise<Failure | undefined> {
  const { workflow: name = '' } = definition;
  const { manifest } = codeOf(definition);
  if (!manifest.workflow || manifest.name !== codeOf(args).manifest.name)
    return failure('SKILL_REFUSED', { skill: name, reason: 'its file now has other content' });
  if (manifest.name === name) return undefined;
  const instance = new WorkflowInstance({
    sandbox: args.workflows.sandbox,
    definition,
    terms: termsNow(args),
    record: { workflow: newWorkflowRecord(), steps: new Map() },
    load: async () => success(null),
  });
  const started = await instance.advance(1).finally(() => instance.close());
  return started.ok ? notLoadable(name, started.value) : started;
}
