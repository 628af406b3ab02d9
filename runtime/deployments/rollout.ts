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
  isAbandoned,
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
  const { current, versions } = deployment;
  const [from, to] = [positionOf(deployment, current), positionOf(deployment, id.version)];
  for (const skipped of versions.slice(from, to)) skipped.isRolledBack = true;
  if (current !== id.version) deployment.previous = current;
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

/** Gives a version a share of the new work. Any other ramped version is withdrawn. */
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
  const left = versions.filter(
    ({ version, isWithdrawn }) =>
      !isWithdrawn && version !== withdrawn && version !== ramp?.version,
  );
  const trusted = left.filter((each) => !isAbandoned(each));
  const reason = 'no other version could take its place. Deploy or promote one first';
  return (
    (trusted.find(({ version }) => version === previous) ?? trusted[0] ?? left[0])?.version ??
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
  if (deployment.current !== id.version) return;
  const { ramp: kept } = deployment;
  delete deployment.ramp;
  promote(catalog, successor, running);
  if (!kept) return;
  // The ramp goes on, beside the version that has returned.
  deployment.ramp = kept;
  delete storedVersion(catalog, { ...id, version: kept.version }).isRolledBack;
}

/** Tells a replica that an operator's choice keeps its version from serving. Starting it again does not undo that. */
export function whyOverruled(catalog: Catalog, id: DeploymentVersion): readonly DeploymentImpact[] {
  const deployment = existingDeployment(catalog, id.name);
  const { current, isPinned, ramp } = deployment;
  const { isWithdrawn } = storedVersion(catalog, id);
  const isHeldBack =
    isPinned && ramp?.version !== id.version && isNewerThanCurrent(deployment, id.version);
  if (!isWithdrawn && !isHeldBack) return [];
  const name = formatDeployment(id);
  const reason = isWithdrawn
    ? 'has been withdrawn and gets no new work'
    : `is not current, because ${current} is pinned`;
  const message = `${name} ${reason}. To make it current: skein workflows deployments ${id.name} --promote ${id.version}`;
  return [{ kind: 'version', name, severity: 'warning', count: 0, message }];
}

/** A replica that asks for a share gets it, unless an operator has decided on its version or on another ramp. */
export function mayStartRamp(catalog: Catalog, id: DeploymentVersion): boolean {
  const deployment = existingDeployment(catalog, id.name);
  const isDecided =
    deployment.isPinned || deployment.ramp || storedVersion(catalog, id).isWithdrawn;
  return !isDecided && isNewerThanCurrent(deployment, id.version);
}

/** A build that is only repeated must not undo a withdrawal. */
export function refuseWithdrawn(catalog: Catalog, id: DeploymentVersion): void {
  if (!storedVersion(catalog, id).isWithdrawn) return;
  const command = `skein workflows deployments ${id.name} --promote ${id.version}`;
  refuse(refused(id, `it has been withdrawn. To use it again, ramp or promote it: ${command}`));
}

const positionOf = ({ versions }: DeploymentRecord, wanted: string): number =>
  versions.findIndex(({ version }) => version === wanted);

const isNewerThanCurrent = (deployment: DeploymentRecord, version: string): boolean =>
  positionOf(deployment, version) < positionOf(deployment, deployment.current);

/** A version whose ramp another one ends is withdrawn, because its replicas would otherwise get more than their share. */
function offer(catalog: Catalog, named: NamedVersion): DeploymentRecord {
  refuse(refuseSharedNames(catalog, named, named.defines));
  const record = storedVersion(catalog, named);
  delete record.retiredAtMs;
  delete record.isWithdrawn;
  delete record.isRolledBack;
  const deployment = existingDeployment(catalog, named.name);
  const { version: ramped = named.version } = deployment.ramp ?? {};
  if (ramped !== named.version)
    storedVersion(catalog, { ...named, version: ramped }).isWithdrawn = true;
  return deployment;
}
