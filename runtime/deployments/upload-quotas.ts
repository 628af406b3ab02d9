/** Bounds what the uploads of a tenant take from the cluster: storage, and actor kinds. */
import { SHARED_TYPE } from '../../actors/index.ts';
import { type DeploymentVersion, type Failure, LIMITS } from '../../contracts/index.ts';
import type { DefinedNames, DeployedCode } from '../../skills/index.ts';
import { type Catalog, refused, type Upload } from './catalog.ts';
import type { DeployedKinds } from './deployment-store.ts';

/** The rest of a value stays free for the marks with which versions are deleted. */
const CATALOG_LENGTH_MAX = LIMITS.kvValueBytes * 0.75;

export function refuseFull(
  catalog: Catalog,
  id: DeploymentVersion,
  defines: DefinedNames,
  upload: Upload,
): Failure | undefined {
  const versions = catalog.deployments.flatMap((each) => each.versions);
  const chunks = [upload, ...versions].reduce((sum, each) => sum + each.chunks, 0);
  const hasRoom =
    chunks * LIMITS.kvValueBytes <= LIMITS.tenantDeploymentBytes &&
    JSON.stringify([catalog, defines]).length <= CATALOG_LENGTH_MAX;
  const reason = `the tenant's ${versions.length} versions fill its storage for deployments. Finish or upgrade the runs of old versions, or remove a deployment`;
  return hasRoom ? undefined : refused(id, reason);
}

/** Adds the types that an upload needs, given its kinds in the shared type. Returns the limit that they exceed, if any. */
export function addKinds(
  kinds: DeployedKinds,
  { definitions }: DeployedCode,
  tenant: string,
  deployedAtMs: number,
  shared: readonly string[],
): string | undefined {
  for (const { name, actor } of definitions.map(({ manifest }) => manifest)) {
    if (!actor) continue;
    if (shared.includes(name)) {
      kinds[SHARED_TYPE] ??= { onlyTenant: null, deployedAtMs };
      continue;
    }
    const isShared = Object.hasOwn(kinds, name) && kinds[name]?.onlyTenant !== tenant;
    const { passivateAfterIdleMs } = actor;
    kinds[name] = isShared
      ? { ...kinds[name], onlyTenant: null, deployedAtMs }
      : { ...(passivateAfterIdleMs && { passivateAfterIdleMs }), onlyTenant: tenant, deployedAtMs };
  }
  const all = Object.values(kinds).filter((each) => each !== kinds[SHARED_TYPE]);
  const { deployedActorKinds, tenantActorKinds } = LIMITS;
  if (all.filter(({ onlyTenant }) => onlyTenant === tenant).length > tenantActorKinds)
    return `the stored versions of a tenant can have at most ${tenantActorKinds} actor kinds`;
  if (all.length > deployedActorKinds)
    return `a cluster hosts at most ${deployedActorKinds} deployed actor kinds`;
  return undefined;
}
