/** Keeps the runs of a withdrawn version from starting further runs on it. */
import { isDeepStrictEqual } from 'node:util';
import type { Json, SkillPackage } from '../../../contracts/index.ts';
import { codeKeyOf, codeOf, withCode } from '../../workflow/definition.ts';
import type { RelatedDefinition } from '../run/run-args.ts';
import type { DeploymentLookup } from './deployment-lookup.ts';

/** The code of a new run, with its grants and limits. */
export interface CodeAndTerms extends Pick<RelatedDefinition, 'terms'> {
  readonly code: SkillPackage;
}

/**
 * Returns the serving version's code in the place of withdrawn code, if that has the workflow and accepts the input.
 * A lookup that fails must not fail the run that is ending or sending, so the code then stays.
 */
export async function servingCode(
  given: CodeAndTerms,
  {
    tenant,
    workflow,
    input,
  }: { readonly tenant: string; readonly workflow?: string | undefined; readonly input: Json },
  deployments: DeploymentLookup | undefined,
): Promise<CodeAndTerms> {
  const { deployment, manifest } = given.code;
  // A workflow that is not exported has no name in another version.
  if (!deployments || !deployment || manifest.name !== workflow) return given;
  const found = await deployments.toStart(tenant, workflow, deployment, {
    isAccepted: true,
    input,
  });
  const serving = found.ok ? found.value.deployment : undefined;
  if (!found.ok || !serving || serving.version === deployment.version) return given;
  // Grants that a caller or the policy has chosen stay. Those of the version follow the code.
  const { terms } = given;
  const isOfVersion = isDeepStrictEqual(terms.grants, deployment.grants);
  return { code: found.value, terms: isOfVersion ? { ...terms, grants: serving.grants } : terms };
}

/** Applies `servingCode` to a run that follows another one. */
export async function onServingCode(
  run: RelatedDefinition,
  deployments: DeploymentLookup | undefined,
): Promise<RelatedDefinition> {
  const own = codeOf(run);
  const { code, terms } = await servingCode({ code: own, terms: run.terms }, run, deployments);
  if (code === own) return run;
  return withCode({ ...run, terms }, new Map(run.skills).set(codeKeyOf(run), code));
}
