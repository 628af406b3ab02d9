/** The record of one tenant's deployments, and the rules that decide which version is current. */
import {
  type DeploymentVersion,
  type Failure,
  failure,
  formatDeployment,
  TOOL_ACCESS,
  type ToolAccess,
  valueIn,
} from '../../contracts/index.ts';
import { type DefinedNames, type DeployedCode, namesIn } from '../../skills/index.ts';

/** The place of one upload's code. Its ID is random, so deleting it never touches a later upload of the same code. */
export interface Upload {
  readonly id: string;
  readonly chunks: number;
}

export interface VersionRecord extends Upload {
  readonly version: string;
  readonly deployedAtMs: number;
  readonly access: ToolAccess;
  /** The platform has uploaded it as code that the tenant's keys cannot change. */
  isLocked?: true;
  /** It was built with that setting. */
  readonly reuseContext?: true;
  /** No run can start from a retired version. It is deleted unless it turns out to be in use. */
  retiredAtMs?: number;
  /** The version only finishes the work that it has. */
  isWithdrawn?: true;
  /** An earlier version has replaced it as the current one. */
  isRolledBack?: true;
  /** The folder that it was built from, if the deployment is named after a package.json above that. */
  readonly folder?: string;
}

export interface DeploymentRecord {
  readonly name: string;
  current: string;
  /** The names that the current version defines. */
  defines: DefinedNames;
  /** An operator has chosen the current version. */
  isPinned: boolean;
  /** The version that was current before. */
  previous?: string;
  /** Another version that gets a share of the new work, from 0 to 1. */
  ramp?: { readonly version: string; readonly share: number; readonly defines: DefinedNames };
  /** The newest comes first. */
  versions: VersionRecord[];
}

export interface Catalog {
  deployments: DeploymentRecord[];
  /** The code of deleted versions, and of uploads that may never finish. */
  garbage: (Upload & { readonly dueAtMs: number })[];
}

export const deploymentIn = (catalog: Catalog, name: string): DeploymentRecord | undefined =>
  catalog.deployments.find((each) => each.name === name);

export const versionIn = (catalog: Catalog, id: DeploymentVersion): VersionRecord | undefined =>
  deploymentIn(catalog, id.name)?.versions.find(({ version }) => version === id.version);

/** Throws DEPLOYMENT_NOT_FOUND. */
export const existingDeployment = (catalog: Catalog, name: string): DeploymentRecord =>
  deploymentIn(catalog, name) ?? valueIn<never>(notDeployed({ name, version: '' }));

/** Throws DEPLOYMENT_NOT_FOUND. */
export const storedVersion = (catalog: Catalog, id: DeploymentVersion): VersionRecord =>
  versionIn(catalog, id) ?? valueIn<never>(notDeployed(id));

/** Whether a version was given up, rather than followed by a later one. */
export const isAbandoned = ({ isWithdrawn, isRolledBack }: VersionRecord): boolean =>
  Boolean(isWithdrawn ?? isRolledBack);

export const allNames = ({ workflows, actors }: DefinedNames): string[] => [
  ...workflows,
  ...actors,
];

/** Returns the deployment whose current or ramped version has a workflow or an actor. */
export const ownerOf = (catalog: Catalog, name: string): DeploymentRecord | undefined =>
  catalog.deployments.find(({ defines, ramp }) =>
    [defines, ramp?.defines].some((names) => names && allNames(names).includes(name)),
  );

/**
 * Returns the version that should be current: the newest one that a replica runs. An old replica that
 * restarts during a rollout then changes nothing, and a rollback applies once the newer replicas have left.
 * A ramp lasts until it is promoted or withdrawn.
 */
export function wantedVersion(
  { name, current, isPinned, ramp, versions }: DeploymentRecord,
  running: readonly string[],
): string {
  const newest = versions.find(
    ({ version, isWithdrawn }) =>
      !isWithdrawn && running.includes(formatDeployment({ name, version })),
  );
  return isPinned || ramp || !newest ? current : newest.version;
}

export const notDeployed = (id: DeploymentVersion): Failure =>
  failure('DEPLOYMENT_NOT_FOUND', { deployment: id.version ? formatDeployment(id) : id.name });

/** A request with source files has no version until they have been built. */
export const refused = (id: DeploymentVersion, reason: string): Failure =>
  failure('DEPLOYMENT_REFUSED', {
    deployment: id.version ? formatDeployment(id) : id.name,
    reason,
  });

export function refuse(refusal: Failure | undefined): void {
  if (refusal) valueIn(refusal);
}

/** Business keys, limits and stored data belong to a tenant and a name, so two deployments cannot share a name. */
export function refuseSharedNames(
  catalog: Catalog,
  id: DeploymentVersion,
  defines: DefinedNames,
): Failure | undefined {
  for (const name of allNames(defines)) {
    const owner = ownerOf(catalog, name)?.name ?? id.name;
    if (owner === id.name) continue;
    if (isLocked(deploymentIn(catalog, owner)))
      return refused(
        id,
        `${name} belongs to the deployment ${owner}, which the platform has locked. Rename it`,
      );
    const remedy = `Rename it, deploy under the name ${owner}, or run \`skein workflows deployments ${owner} --remove\``;
    return refused(id, `${name} belongs to the deployment ${owner}. ${remedy}`);
  }
  return undefined;
}

/**
 * Two services below one package.json get the same default name. Code from another folder is a new version only if it
 * keeps most workflows and actors of the current one, as a moved folder does. Two services may share a few.
 */
export function refuseOtherService(
  catalog: Catalog,
  id: DeploymentVersion,
  code: DeployedCode,
): Failure | undefined {
  const { origin } = code;
  const deployment = deploymentIn(catalog, id.name);
  if (!deployment || origin?.name !== id.name) return undefined;
  const { folder = origin.folder } =
    versionIn(catalog, { ...id, version: deployment.current }) ?? {};
  const names = allNames(deployment.defines);
  const offered = allNames(namesIn(code));
  const dropped = names.filter((name) => !offered.includes(name));
  if (folder === origin.folder || dropped.length < names.length / 2) return undefined;
  const reason = `it would replace the code of the folder ${folder} with that of ${origin.folder}, which lacks ${dropped.length} of its ${names.length} workflows and actors, such as ${dropped[0]}. Give each service its own \`name\` in connect(). If the folder has only moved, keep those definitions for one deploy`;
  return refused(id, reason);
}

/** What the sender of a request may do. */
export interface Rights {
  readonly access: ToolAccess;
  /** The sender is an admin who acts for a customer, so `access` is that of the customer's code. */
  readonly isPlatform?: boolean | undefined;
  /** The sender has the role `operator`, which may choose among the stored versions of an application. */
  readonly isOperator?: boolean | undefined;
}

/** Returns whether only the platform may change a deployment. */
export const isLocked = (deployment: DeploymentRecord | undefined): boolean =>
  deployment?.versions.some((each) => each.isLocked) ?? false;

/** Returns whether a version has a name that belongs to locked code, without being that code. */
export function shadowsLockedCode(catalog: Catalog, id: DeploymentVersion, name: string): boolean {
  const owner = ownerOf(catalog, name);
  if (!owner || !isLocked(owner)) return false;
  return (
    owner.name !== id.name || !(owner.current === id.version || versionIn(catalog, id)?.isLocked)
  );
}

/** A key does not rely on the upload of a weaker key, whose bundles the version does not vouch for. */
export function isStoredFor(
  catalog: Catalog,
  id: DeploymentVersion,
  wanted: Rights & { readonly isLocked?: boolean | undefined },
): boolean {
  const stored = versionIn(catalog, id);
  if (!stored || (wanted.isLocked && !stored.isLocked)) return false;
  return TOOL_ACCESS.indexOf(stored.access) >= TOOL_ACCESS.indexOf(wanted.access);
}

export const mayLock = ({ access, isPlatform }: Rights): boolean =>
  access === 'all' || isPlatform === true;

/** A tenant's key must not change or read the code that the platform has locked. */
export const refuseLocked = (
  catalog: Catalog,
  id: DeploymentVersion,
  rights: Rights,
): Failure | undefined =>
  isLocked(deploymentIn(catalog, id.name)) && !mayLock(rights)
    ? refused(
        id,
        'the platform has locked this deployment, so only an admin key can change it or read its files',
      )
    : undefined;

/** A key that only starts runs must not replace the code of an application. */
export function refuseWeakerKey(
  catalog: Catalog,
  id: DeploymentVersion,
  rights: Rights,
): Failure | undefined {
  const locked = refuseLocked(catalog, id, rights);
  if (locked) return locked;
  const { access } = rights;
  const { versions = [] } = deploymentIn(catalog, id.name) ?? {};
  if (access !== 'public' || versions.every((each) => each.access === 'public')) return undefined;
  return refused(
    id,
    "its code can call the application's tools, so only a key that serves tools or an admin key can deploy, check or remove it. The role operator can also withdraw, promote, ramp and pin its stored versions",
  );
}

/** The person on call must be able to roll back, which adds no code and so needs no access to tools. */
export const refuseRollout = (
  catalog: Catalog,
  id: DeploymentVersion,
  rights: Rights,
): Failure | undefined => (rights.isOperator ? refuseLocked : refuseWeakerKey)(catalog, id, rights);
