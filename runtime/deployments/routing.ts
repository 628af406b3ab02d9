/** Decides which version serves what. These are pure functions of the stored versions, the operator's choices and the work. */
import { hash } from 'node:crypto';
import { gt, satisfies } from 'semver';
import type { ActorCaller } from '../../actors/index.ts';
import type { ActorShape } from '../../contracts/index.ts';
import type { StartRouting } from '../../runs/index.ts';
import type { DeploymentRecord } from './catalog.ts';

const HASH_RANGE = 2 ** 32;

/**
 * Returns the version for a new run, an event or an actor key. A key that a share includes is also in every larger share,
 * so raising the share moves no actor back.
 */
export function versionForKey(
  { current, ramp }: DeploymentRecord,
  key: string | undefined,
): string {
  if (!ramp || key === undefined) return current;
  const position = hash('sha256', `${ramp.version} ${key}`, 'buffer').readUInt32BE() / HASH_RANGE;
  return position < ramp.share ? ramp.version : current;
}

/** Returns the versions that may start a run, in order. The first that defines the workflow does. */
export function versionsForStart(
  deployment: DeploymentRecord,
  named: string | undefined,
  { key, isAccepted }: StartRouting,
): readonly string[] {
  const { current, ramp, versions } = deployment;
  const serving = [versionForKey(deployment, key), current, ...(ramp ? [ramp.version] : [])];
  if (named === undefined) {
    const stored = versions.filter((each) => !each.isWithdrawn && each.retiredAtMs === undefined);
    return isAccepted ? [...serving, ...stored.map(({ version }) => version)] : serving;
  }
  if (versions.some(({ version, isWithdrawn }) => version === named && isWithdrawn))
    return isAccepted ? [...serving, named] : serving;
  // Replicas name their own version, so the ramp would otherwise follow their number and not its share.
  return ramp && key !== undefined && serving.includes(named)
    ? [...serving.slice(0, 1), named]
    : [named];
}

/** A stored version of an actor. */
export interface ActorVersion {
  /** The `NAME@VERSION` of its deployment or package. */
  readonly id: string;
  readonly shape: ActorShape;
  /** It has been withdrawn or yanked. */
  readonly isWithdrawn: boolean;
  readonly hasReplicas: boolean;
}

/** What a turn needs from its code. */
export interface TurnNeeds {
  readonly handler: { readonly kind: 'method' | 'reminder'; readonly name: string };
  /** Undefined for a reminder or a durable message. */
  readonly caller?: ActorCaller | undefined;
  /** Undefined if the actor has stored no state. */
  readonly state?: StateOrigin | undefined;
  /** The preferred version's schema has refused the input, which the caller's own version may accept. */
  readonly isInputRefused?: boolean;
  /** The state versions to which this state has failed to migrate, or to migrate back. */
  readonly unreachable?: readonly number[];
}

/** The state version that the writer of a state declared, if any, and the version of its package. */
export interface StateOrigin {
  readonly stateVersion: number | undefined;
  readonly writtenBy?: string | null;
}

/** One conversion of a state to an earlier state version. */
export interface DownMigration<Version> {
  readonly by: Version;
  readonly to: number;
}

export type TurnRoute<Version> =
  | {
      readonly kind: 'execute';
      readonly version: Version;
      readonly downMigrations: readonly DownMigration<Version>[];
      /**
       * Set if the state goes down only for this turn, because the handler exists only there. That is allowed if this
       * version's migration brings the state back as it was.
       */
      readonly restoredBy?: Version;
    }
  /** A version has the handler, but none of those can read the state. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'refuse' };

export const handles = (shape: ActorShape, { kind, name }: TurnNeeds['handler']): boolean =>
  kind === 'method'
    ? shape.methods.includes(name)
    : shape.reminders.includes(name) ||
      (shape.isOneFile && shape.reminders.includes(name.split('.')[0] ?? ''));

/**
 * Returns the version for a turn. `stored` has all versions of the actor, newest first. `preferred` is the one of them
 * that `versionForKey` has chosen, unless that version has no such actor.
 */
export function routeTurn<Version extends ActorVersion>(
  preferred: Version | undefined,
  stored: readonly Version[],
  needs: TurnNeeds,
): TurnRoute<Version> {
  const { handler, state, unreachable = [] } = needs;
  const isOffered = preferred && !needs.isInputRefused && handles(preferred.shape, handler);
  const from = state?.stateVersion ?? 1;
  // An actor that cannot use the preferred version should not migrate any further than it must.
  const distanceOf = ({ shape }: Version): number => Math.abs(shape.stateVersion - from);
  const own = isOffered ? undefined : versionOfCaller(stored, needs);
  const others = stored
    .filter((each) => each !== preferred && handles(each.shape, handler))
    .filter((each) => isOffered || mayServeRemovedMethod(each, own, needs))
    .sort(
      (a, b) =>
        Number(b === own) - Number(a === own) ||
        Number(a.isWithdrawn) - Number(b.isWithdrawn) ||
        distanceOf(a) - distanceOf(b),
    );
  const candidates = isOffered ? [preferred, ...others] : others;
  for (const version of candidates) {
    const to = version.shape.stateVersion;
    if (unreachable.includes(to)) continue;
    if (!state || canRead(version.shape, state, stored))
      return { kind: 'execute', version, downMigrations: [] };
    const downMigrations = to < from ? wayBack(stored, from, to) : undefined;
    if (!downMigrations) continue;
    // A down migration may drop data, which only a rollback accepts.
    if (preferred && to >= preferred.shape.stateVersion)
      return { kind: 'execute', version, downMigrations };
    const restoredBy = [preferred, ...stored].find((each) => each?.shape.stateVersion === from);
    if (restoredBy) return { kind: 'execute', version, downMigrations, restoredBy };
  }
  return { kind: candidates.length > 0 ? 'wait' : 'refuse' };
}

const versionOfCaller = <Version extends ActorVersion>(
  stored: readonly Version[],
  { caller }: TurnNeeds,
): Version | undefined => stored.find(({ id }) => caller?.kind === 'code' && id === caller.version);

/** A method may have been removed so that it cannot be called. It stays available only to what was written for it. */
function mayServeRemovedMethod(
  version: ActorVersion,
  own: ActorVersion | undefined,
  { caller, handler, isInputRefused }: TurnNeeds,
): boolean {
  if (caller === undefined) return true;
  if (caller.kind === 'client') return version.hasReplicas && !version.isWithdrawn;
  if (version === own) return true;
  return !version.isWithdrawn && !isInputRefused && (!own || handles(own.shape, handler));
}

function canRead(shape: ActorShape, state: StateOrigin, stored: readonly ActorVersion[]): boolean {
  const { stateVersion: from = 1, writtenBy } = state;
  if (from > shape.stateVersion) return false;
  for (let to = from + 1; to <= shape.stateVersion; to++)
    if (!shape.migrations.includes(to)) return false;
  const isUnversioned = state.stateVersion === undefined && !shape.isOneFile;
  if (!isUnversioned || !writtenBy || !gt(writtenBy, shape.packageVersion)) return true;
  // Such a package may change its state with any release but a patch that converts nothing.
  return (
    satisfies(writtenBy, `~${shape.packageVersion}`) &&
    stored.some((each) => each.shape.packageVersion === writtenBy && !each.shape.hasMigrate)
  );
}

/** Returns the conversions from one state version down to another, or undefined if one is missing. */
export function wayBack<Version extends ActorVersion>(
  stored: readonly Version[],
  from: number,
  to: number,
): readonly DownMigration<Version>[] | undefined {
  const steps: DownMigration<Version>[] = [];
  for (let at = from; at > to; at--) {
    const able = stored.filter(({ shape }) => shape.downMigrations.includes(at));
    const by = able.find(({ isWithdrawn }) => !isWithdrawn) ?? able[0];
    if (!by) return undefined;
    steps.push({ by, to: at - 1 });
  }
  return steps;
}
