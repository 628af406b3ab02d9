/** The changes with which a version starts or stops serving. Each edits a draft of the catalog, and throws DEPLOYMENT_REFUSED. */
import {
  type DeploymentImpact,
  type DeploymentVersion,
  formatDeployment,
  valueIn,
} from '../../contracts/index.ts';
import type { DefinedNames } from '../../skills/index.ts';
import {
  type Catalog,
  type DeploymentRecord,
  existingDeployment,
  refuse,
  refused,
  refuseSharedNames,
  storedVersion,
  wantedVersion,
} from './catalog.ts';

/** A stored version with the names that it defines. */
export interface NamedVersion extends DeploymentVersion {
  readonly defines: DefinedNames;
}

/** Ends a ramp, if there is one. */
export function makeCurrent(catalog: Catalog, { defines, ...id }: NamedVersion): void {
  const deployment = offer(catalog, { ...id, defines });
  if (deployment.current !== id.version) deployment.previous = deployment.current;
  delete deployment.ramp;
  Object.assign(deployment, { current: id.version, defines });
}

/** Makes a version current, and pins it if a replica, connected or restarting, would otherwise replace it. */
export function promote(catalog: Catalog, named: NamedVersion, running: readonly string[]): void {
  makeCurrent(catalog, named);
  const deployment = existingDeployment(catalog, named.name);
  const isNewest = deployment.versions.find((each) => !each.isWithdrawn)?.version === named.version;
  const unpinned = { ...deployment, isPinned: false };
  deployment.isPinned = !isNewest || wantedVersion(unpinned, running) !== named.version;
}

/** Gives a version a share of the new work. It replaces any other ramp. */
export function ramp(catalog: Catalog, named: NamedVersion, share: number): void {
  const { version, defines } = named;
  if (existingDeployment(catalog, named.name).current === version)
    refuse(refused(named, 'it is the current version, which gets all work that no ramp takes'));
  offer(catalog, named).ramp = { version, share, defines };
}

/** Returns the version that is current once one has been withdrawn. */
export function successorOf(deployment: DeploymentRecord, withdrawn: string): string {
  const { name, current, previous, ramp, versions } = deployment;
  if (current !== withdrawn) return current;
  const left = versions
    .filter(({ version, isWithdrawn }) => !isWithdrawn && version !== withdrawn)
    .map(({ version }) => version)
    .filter((version) => version !== ramp?.version);
  const reason = 'no other version could take its place. Deploy or promote one first';
  return (
    left.find((version) => version === previous) ??
    left[0] ??
    valueIn<never>(refused({ name, version: withdrawn }, reason))
  );
}

/** Takes all new work from a version. `successor` is the result of `successorOf`. */
export function withdraw(
  catalog: Catalog,
  id: DeploymentVersion,
  successor: NamedVersion,
  running: readonly string[],
): void {
  const deployment = existingDeployment(catalog, id.name);
  storedVersion(catalog, id).isWithdrawn = true;
  if (deployment.ramp?.version === id.version) delete deployment.ramp;
  if (deployment.current === id.version) promote(catalog, successor, running);
}

/** Tells a replica that an operator's choice keeps its version from serving. Starting it again does not undo that. */
export function whyOverruled(catalog: Catalog, id: DeploymentVersion): readonly DeploymentImpact[] {
  const { current, isPinned, ramp, versions } = existingDeployment(catalog, id.name);
  const positionOf = (wanted: string): number =>
    versions.findIndex(({ version }) => version === wanted);
  const { isWithdrawn } = storedVersion(catalog, id);
  const isHeldBack =
    isPinned && ramp?.version !== id.version && positionOf(id.version) < positionOf(current);
  if (!isWithdrawn && !isHeldBack) return [];
  const name = formatDeployment(id);
  const reason = isWithdrawn
    ? 'has been withdrawn and gets no new work'
    : `is not current, because ${current} is pinned`;
  const message = `${name} ${reason}. To make it current: skein workflows deployments ${id.name} --promote ${id.version}`;
  return [{ kind: 'version', name, severity: 'warning', count: 0, message }];
}

function offer(catalog: Catalog, named: NamedVersion): DeploymentRecord {
  refuse(refuseSharedNames(catalog, named, named.defines));
  const record = storedVersion(catalog, named);
  delete record.retiredAtMs;
  delete record.isWithdrawn;
  return existingDeployment(catalog, named.name);
}
