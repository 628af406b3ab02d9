/** Decides which version starts a run, and which handles an event. These are pure functions. */
import type { StartRouting } from '../../runs/index.ts';
import type { DeploymentRecord } from './catalog.ts';
import { versionForKey } from './routing.ts';

/** Returns the current and the ramped version. The one that serves the key comes first. */
export function servingVersions(
  deployment: DeploymentRecord,
  key: string | undefined,
): readonly string[] {
  const { current, ramp } = deployment;
  return [...new Set([versionForKey(deployment, key), current, ramp?.version ?? current])];
}

/** Returns the versions that may start a run, in order. The first that defines the workflow does. */
export function versionsForStart(
  deployment: DeploymentRecord,
  named: string | undefined,
  { key, isAccepted, isRouted }: StartRouting,
): readonly string[] {
  const { ramp, versions } = deployment;
  const serving = servingVersions(deployment, key);
  if (named === undefined) {
    const stored = versions.filter((each) => !each.isWithdrawn && each.retiredAtMs === undefined);
    return isAccepted ? [...serving, ...stored.map(({ version }) => version)] : serving;
  }
  if (isRouted) return [named];
  if (versions.some(({ version, isWithdrawn }) => version === named && isWithdrawn))
    return isAccepted ? [...serving, named] : serving;
  // Replicas name their own version, so the ramp would otherwise follow their number and not its share.
  return ramp && key !== undefined && serving.includes(named)
    ? [...serving.slice(0, 1), named]
    : [named];
}

/** A stored version, with its subscribers of one event. */
export interface EventVersion {
  /** Its `NAME@VERSION`. */
  readonly id: string;
  readonly deployment: string;
  readonly isCurrent: boolean;
  readonly isWithdrawn: boolean;
  readonly subscribers: readonly string[];
}

/** Returns the version whose subscribers get a new event. `serving` is in the order of `servingVersions`. */
export const acceptingVersion = (serving: readonly EventVersion[]): EventVersion | undefined =>
  serving.find(({ subscribers }) => subscribers.length > 0);

export interface EventRoute<Version> {
  readonly version: Version;
  readonly workflow: string;
  /** The version that has accepted the event. It takes the event if the schema of `workflow` refuses the payload. */
  readonly fallback?: Version | undefined;
}

/**
 * Returns the code for an event that has been accepted for a subscriber, unless no version has that. In `versions`, the
 * serving ones come first, and then the newest. Release 454d930a does not record `acceptedBy`.
 */
export function routeEvent<Version extends EventVersion>(
  workflow: string,
  acceptedBy: string | undefined,
  versions: readonly Version[],
): EventRoute<Version> | undefined {
  const able = versions.filter(({ subscribers }) => subscribers.includes(workflow));
  const accepting = able.find(({ id }) => id === acceptedBy);
  const version = able.find(({ isWithdrawn }) => !isWithdrawn);
  if (version)
    return { version, workflow, fallback: version === accepting ? undefined : accepting };
  const withdrawn = accepting ?? able[0];
  if (!withdrawn) return undefined;
  const current = versions.find(
    ({ deployment, isCurrent }) => isCurrent && deployment === withdrawn.deployment,
  );
  const successor = current && onlyReplacement(withdrawn.subscribers, current.subscribers);
  return current && successor
    ? { version: current, workflow: successor, fallback: withdrawn }
    : { version: withdrawn, workflow };
}

/** A replacement is unambiguous only if exactly one subscriber is removed and exactly one is added. */
function onlyReplacement(before: readonly string[], after: readonly string[]): string | undefined {
  const removed = before.filter((name) => !after.includes(name));
  const added = after.filter((name) => !before.includes(name));
  return removed.length === 1 && added.length === 1 ? added[0] : undefined;
}
