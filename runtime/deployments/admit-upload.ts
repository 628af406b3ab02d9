/** Applies the operator's rules to an upload: signing, the kill switch, the tenant's terms and reserved names. */
import { contractOf } from '../../actors/index.ts';
import {
  type BuiltDeployment,
  failure,
  formatDeployment,
  type ResourceLimits,
  type Result,
  type SkeinError,
} from '../../contracts/index.ts';
import { type DefinitionSandbox, type DeployedCode, readUpload } from '../../skills/index.ts';
import { refused } from './catalog.ts';

export interface UploadRules {
  readonly sandbox: Pick<DefinitionSandbox, 'evaluate'>;
  readonly requireSigned: boolean | undefined;
  readonly halted: SkeinError | undefined;
  readonly ceiling: ResourceLimits;
  /** Returns whether the operator has a skill or an actor type of that name. */
  readonly isReserved: (name: string) => boolean;
}

/** The actor types that Skein registers only once it needs them. */
const OWN_KINDS: readonly string[] = ['schedule', 'workflow-gate'];

/** Fails with HALTED, SIGNATURE_REFUSED, CAPABILITY_DENIED, DEPLOYMENT_REFUSED, or as `readUpload` does. */
export async function admitUpload(
  upload: BuiltDeployment,
  { sandbox, requireSigned, halted, ceiling, isReserved }: UploadRules,
): Promise<Result<DeployedCode>> {
  if (halted) return { ok: false, error: halted };
  if (requireSigned)
    return failure('SIGNATURE_REFUSED', {
      package: formatDeployment(upload),
      why: 'unsigned',
      reason: 'a deployment is unsigned, and this node runs only signed skills',
    });
  const code = await readUpload(upload, sandbox);
  if (!code.ok) return code;
  for (const { manifest } of code.value.definitions) {
    const { name, actor } = manifest;
    if (isReserved(name) || (actor && OWN_KINDS.includes(name)))
      return refused(
        upload,
        `${name} is the name of a built-in or registered skill or actor; choose another`,
      );
    const allowed = contractOf(manifest, { grants: {}, ceilings: [ceiling] });
    if (!allowed.ok) return allowed;
  }
  return code;
}
