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
import {
  type DefinitionSandbox,
  type DeployedCode,
  readUpload,
  type UnpackUpload,
} from '../../skills/index.ts';
import { refused } from './catalog.ts';

export interface UploadRules {
  readonly sandbox: Pick<DefinitionSandbox, 'evaluate' | 'findUnloadable'>;
  readonly unpack: UnpackUpload | undefined;
  readonly requireSigned: boolean | undefined;
  readonly halted: SkeinError | undefined;
  readonly ceiling: ResourceLimits;
  /** Lets `isReserved` tell the kinds that were deployed through other nodes from the operator's. */
  readonly refresh: () => Promise<Result<void> | undefined>;
  /** Returns whether the operator has a skill or an actor type of that name. */
  readonly isReserved: (name: string) => boolean;
  readonly isBuiltIn: (name: string) => boolean;
}

/** The actor types that Skein registers only once it needs them. */
const OWN_KINDS: readonly string[] = ['schedule', 'workflow-gate', 'skein-call-permits'];

/** Fails with HALTED, SIGNATURE_REFUSED, CAPABILITY_DENIED, DEPLOYMENT_REFUSED, or as `readUpload` does. */
export async function admitUpload(
  upload: BuiltDeployment,
  { sandbox, unpack, requireSigned, halted, ceiling, refresh, isReserved, isBuiltIn }: UploadRules,
): Promise<Result<DeployedCode>> {
  if (halted) return { ok: false, error: halted };
  if (requireSigned)
    return failure('SIGNATURE_REFUSED', {
      package: formatDeployment(upload),
      why: 'unsigned',
      reason: 'a deployment is unsigned, and this node runs only signed skills',
    });
  const code = await readUpload(upload, sandbox, unpack);
  if (!code.ok) return code;
  const refreshed = await refresh();
  if (refreshed?.ok === false) return refreshed;
  for (const { manifest } of code.value.definitions) {
    const { name, actor } = manifest;
    // A list of skills that names a built-in one does not allow other code under that name.
    const mayShare = !actor && !ceiling.skills && isBuiltIn(name);
    if ((isReserved(name) && !mayShare) || (actor && OWN_KINDS.includes(name)))
      return refused(
        upload,
        `${name} is the name of a built-in or registered skill or actor; choose another`,
      );
    const allowed = contractOf(manifest, { grants: {}, ceilings: [ceiling] });
    if (!allowed.ok) return allowed;
  }
  return code;
}
