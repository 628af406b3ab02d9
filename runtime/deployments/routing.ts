/** Decides which version serves what. These are pure functions of the stored versions, the operator's choices and the work. */
import { hash } from 'node:crypto';
import { gt, satisfies } from 'semver';
import type { ActorCaller } from '../../actors/index.ts';
import type { ActorShape } from '../../contracts/index.ts';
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

/** A stored version of an actor. */
export interface ActorVersion {
  /** The `NAME@VERSION` of its deployment or package. */
  readonly id: string;
  readonly shape: ActorShape;
  /** It has been withdrawn or yanked. */
  readonly isWithdrawn: boolean;
  /** It has been withdrawn, yanked or rolled back. */
  readonly isAbandoned: boolean;
  /** It is current or ramped, or a replica runs it. */
  readonly hasClients: boolean;
}

/** What a turn needs from its code. */
export interface TurnNeeds {
  readonly handler: { readonly kind: 'method' | 'reminder' | 'connection'; readonly name: string };
  /** Undefined for a reminder or a durable message. */
  readonly caller?: ActorCaller | undefined;
  /** Undefined if the actor has stored no state. */
  readonly state?: StateOrigin | undefined;
  /** The `NAME@VERSION` that has sent a durable message. */
  readonly sender?: string | undefined;
  /** The preferred version's schema has refused the input, which the version that has sent it may accept. */
  readonly isInputRefused?: boolean;
  /** The state versions to which this state has failed to migrate, or to migrate back. */
  readonly unreachable?: readonly number[];
}

/** The state version that the writer of a state declared, if any, and the version of its package. */
export interface StateOrigin {
  readonly stateVersion: number | undefined;
  readonly writtenBy?: string | null;
  /** The `writerId` of the code that has written it. */
  readonly writerId?: string | undefined;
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
      /**
       * Set if the state goes up only for this turn, beyond what the preferred version reads. That is allowed if these
       * down migrations bring the state back as it was.
       */
      readonly undoneBy?: readonly DownMigration<Version>[];
    }
  /** A version has the handler, but none of those can read the state. */
  | { readonly kind: 'wait' }
  | { readonly kind: 'refuse' };

/** The handlers of connections are optional, so every version handles them. */
export function handles(shape: ActorShape, { kind, name }: TurnNeeds['handler']): boolean {
  if (kind === 'connection') return true;
  if (kind === 'method') return shape.methods.includes(name);
  return (
    shape.reminders.includes(name) ||
    (shape.isOneFile && shape.reminders.includes(name.split('.')[0] ?? ''))
  );
}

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
    if (!state || canRead(version.shape, state, stored)) {
      const readable = Math.max(from, preferred?.shape.stateVersion ?? to);
      if (!state || to <= readable) return { kind: 'execute', version, downMigrations: [] };
      // A ramped or withdrawn version must not take an actor away from the version that serves it.
      const undoneBy = wayBack(stored, to, readable, version.shape.writerId);
      if (undoneBy) return { kind: 'execute', version, downMigrations: [], undoneBy };
      continue;
    }
    const downMigrations = to < from ? wayBack(stored, from, to, state.writerId) : undefined;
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
  { caller, sender }: TurnNeeds,
): Version | undefined =>
  stored.find(({ id }) => id === (caller?.kind === 'code' ? caller.version : sender));

/** A method may have been removed so that it cannot be called. It stays available only to what was written for it. */
function mayServeRemovedMethod(
  version: ActorVersion,
  own: ActorVersion | undefined,
  { caller, handler, isInputRefused }: TurnNeeds,
): boolean {
  if (caller === undefined) return !isInputRefused || version === own;
  if (caller.kind === 'client') return version.hasClients && !version.isWithdrawn;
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

/**
 * Returns the conversions from one state version down to another, or undefined if one is missing. The code that has
 * written a state knows best how to undo its own migration.
 */
export function wayBack<Version extends ActorVersion>(
  stored: readonly Version[],
  from: number,
  to: number,
  writerId?: string,
): readonly DownMigration<Version>[] | undefined {
  const steps: DownMigration<Version>[] = [];
  for (let at = from; at > to; at--) {
    const able = stored.filter(({ shape }) => shape.downMigrations.includes(at));
    const by =
      able.find(({ shape }) => writerId && shape.writerId === writerId) ??
      able.find(({ isWithdrawn }) => !isWithdrawn) ??
      able[0];
    if (!by) return undefined;
    steps.push({ by, to: at - 1 });
  }
  return steps;
}

/** A migration that a rollback has not undone, because its actor has had no turn since. */
export interface AbandonedMigration<Version> {
  readonly writer: Version;
  /** The version that the writer had replaced. */
  readonly base: Version;
  /** Undefined if the writer has no way back. */
  readonly downMigrations: readonly DownMigration<Version>[] | undefined;
}

/**
 * A corrected version usually declares the same state version as the one that was rolled back, so the number does not
 * show that a state still has the wrong migration's result.
 */
export function abandonedMigration<Version extends ActorVersion>(
  preferred: Version,
  stored: readonly Version[],
  { stateVersion = 1, writerId }: StateOrigin,
): AbandonedMigration<Version> | undefined {
  const writers = stored.filter(({ shape }) => writerId && shape.writerId === writerId);
  const writer = writers.at(-1);
  if (!writer || !writers.every(({ isAbandoned }) => isAbandoned)) return undefined;
  const base = stored.slice(stored.indexOf(writer)).find(({ isAbandoned }) => !isAbandoned);
  if (!base || base.shape.stateVersion >= stateVersion) return undefined;
  if (preferred.shape.stateVersion < stateVersion) return undefined;
  const abandoned = stored.filter(({ isAbandoned }) => isAbandoned);
  const downMigrations = wayBack(abandoned, stateVersion, base.shape.stateVersion, writerId);
  return { writer, base, downMigrations };
}
