/** Compares two versions, and says what a change from one to the other means for the work that exists. These are pure functions. */
import type { Census } from '../../cluster/index.ts';
import { counted, type DeploymentImpact, type SkillManifest } from '../../contracts/index.ts';
import type { DeployedCode } from '../../skills/index.ts';
import { subscribersOf } from './deployed-lookup.ts';
import {
  type AbandonedMigration,
  type ActorVersion,
  abandonedMigration,
  handles,
  routeTurn,
  type TurnNeeds,
  wayBack,
} from './routing.ts';
import type { EventRoute, EventVersion } from './start-routing.ts';

/** The runs that events of one name wait to start for one subscriber. */
export interface WaitingDelivery {
  readonly workflow: string;
  readonly event: string;
  /** The `NAME@VERSION` that has accepted the events, if they record it. */
  readonly deployment: string | undefined;
  readonly count: number;
}

export interface RoutedDelivery extends WaitingDelivery {
  readonly route: EventRoute<EventVersion> | undefined;
}

/** The work of a tenant that names workflows. */
export interface WorkflowUses {
  readonly deliveries: readonly RoutedDelivery[];
  /** The schedules of each workflow. */
  readonly schedules: ReadonlyMap<string, readonly unknown[]>;
}

/** What is known about one actor kind. */
export interface KindFacts<Version extends ActorVersion = ActorVersion> {
  readonly kind: string;
  /** The version that is to serve, unless it has no such actor. */
  readonly target: Version | undefined;
  /** All stored versions, newest first, with the target. */
  readonly stored: readonly Version[];
  readonly census: Census;
}

type Severity = DeploymentImpact['severity'];

const impactOf =
  (kind: DeploymentImpact['kind'], name: string) =>
  (severity: Severity, count: number, message: string): DeploymentImpact => ({
    kind,
    name,
    severity,
    count,
    message,
  });

/** Warns of the definitions in new code that are not deployed under their names. */
export const impactOfLeftOut = (code: DeployedCode | undefined): readonly DeploymentImpact[] =>
  (code?.leftOut ?? []).map(({ kind, name }) => {
    const message = `The ${kind} ${name} cannot be reached by its name, because no file exports it directly. Export it by itself, as in \`export const NAME = …\`.`;
    return impactOf(kind, name)('warning', 0, message);
  });

function fateOfEvents({ workflow, route }: RoutedDelivery): string {
  if (!route) return 'wait for a version that has it';
  const { version, fallback } = route;
  const own = `run on ${version.isWithdrawn ? 'the withdrawn version ' : ''}${version.id}`;
  const first = route.workflow === workflow ? own : `start its replacement ${route.workflow}`;
  return fallback ? `${first}, or run on ${fallback.id} if the schema refuses the payload` : first;
}

export function impactOnWorkflows(
  before: readonly SkillManifest[],
  after: readonly SkillManifest[],
  uses: WorkflowUses,
): readonly DeploymentImpact[] {
  const found: DeploymentImpact[] = [];
  for (const { name } of before.filter((each) => !after.some(({ name }) => name === each.name))) {
    const impact = impactOf('workflow', name);
    const schedules = uses.schedules.get(name)?.length ?? 0;
    const removed = `The workflow ${name} is removed.`;
    const waiting = uses.deliveries.filter(({ workflow }) => workflow === name);
    for (const [fate, all] of Map.groupBy(waiting, fateOfEvents)) {
      const count = all.reduce((sum, each) => sum + each.count, 0);
      const message = `${removed} Its ${counted(count, 'waiting event')} will ${fate}.`;
      found.push(impact(all[0]?.route ? 'warning' : 'error', count, message));
    }
    if (schedules > 0)
      found.push(
        impact(
          'error',
          schedules,
          `${removed} ${counted(schedules, 'schedule')} can no longer start it.`,
        ),
      );
  }
  for (const event of new Set(before.flatMap(({ workflow }) => workflow?.on ?? []))) {
    if (subscribersOf(after, event).length > 0) continue;
    const message = `No workflow of the deployment subscribes to ${event} any more. ${subscribersOf(before, event).join(' and ')} did.`;
    found.push(impactOf('subscriber', event)('warning', 0, message));
  }
  return found;
}

/** Whether a census can show any impact. It reads every actor of the kind, so it is left out otherwise. */
export const needsCensus = ({ target, stored }: Omit<KindFacts, 'census'>): boolean =>
  stored.some(
    ({ shape }) =>
      shape.stateVersion !== target?.shape.stateVersion ||
      shape.methods.some((name) => !target.shape.methods.includes(name)) ||
      shape.reminders.some((name) => !target.shape.reminders.includes(name)),
  );

/** Pending work for a handler that the target lacks. `version` serves it, unless it must wait. */
interface Leftover<Version> {
  readonly handler: TurnNeeds['handler'] & { readonly kind: 'method' | 'reminder' };
  readonly count: number;
  readonly version: Version | undefined;
  readonly converters: readonly Version[];
}

function leftoversOf<Version extends ActorVersion>({
  target,
  stored,
  census,
}: KindFacts<Version>): readonly Leftover<Version>[] {
  return census.flatMap(({ stateVersion, reminders, messages }) =>
    [
      ...reminders.map(([name, count]) => ({
        handler: { kind: 'reminder', name } as const,
        count,
      })),
      ...messages.map(([name, count]) => ({ handler: { kind: 'method', name } as const, count })),
    ]
      .filter(({ handler }) => !target || !handles(target.shape, handler))
      .map(({ handler, count }) => {
        const route = routeTurn(target, stored, { handler, state: { stateVersion } });
        if (route.kind !== 'execute') return { handler, count, version: undefined, converters: [] };
        const converters = [
          ...[...route.downMigrations, ...(route.undoneBy ?? [])].map(({ by }) => by),
          ...(route.restoredBy ? [route.restoredBy] : []),
        ];
        return { handler, count, version: route.version, converters };
      }),
  );
}

/** Returns the migrations that a rollback has left in idle actors, with the number of those. */
const abandonedMigrationsOf = ({
  target,
  stored,
  census,
}: KindFacts): readonly (AbandonedMigration<ActorVersion> & { readonly count: number })[] =>
  census.flatMap(({ stateVersion, writers }) =>
    writers.flatMap(([writerId, count]) => {
      const abandoned = target && abandonedMigration(target, stored, { stateVersion, writerId });
      return abandoned ? { ...abandoned, count } : [];
    }),
  );

/**
 * Returns the IDs of the versions that stored actors, their reminders or their messages still need. `callers` are the
 * versions whose unfinished runs may call a removed method.
 */
export function versionsNeededBy(
  facts: KindFacts,
  callers: readonly string[] = [],
): readonly string[] {
  const { target, stored, census } = facts;
  const needed = leftoversOf(facts).flatMap(({ version, converters }) => [version, ...converters]);
  const wanted = target?.shape.stateVersion;
  for (const { base, writer, downMigrations = [] } of abandonedMigrationsOf(facts))
    needed.push(base, writer, ...downMigrations.map(({ by }) => by));
  for (const { shape } of stored.filter(({ id }) => callers.includes(id))) {
    const both = [shape.stateVersion, wanted ?? shape.stateVersion];
    needed.push(
      ...(wayBack(stored, Math.max(...both), Math.min(...both)) ?? []).map(({ by }) => by),
    );
  }
  for (const { stateVersion, writers } of census) {
    if (wanted === undefined || stateVersion === wanted) continue;
    // An actor stays on such a version if its migration fails, or if it has no way back.
    const readers = stored.filter(({ shape }) => shape.stateVersion === stateVersion);
    needed.push(readers.find(({ isWithdrawn }) => !isWithdrawn) ?? readers[0]);
    for (const writerId of [undefined, ...writers.map(([id]) => id)])
      needed.push(...(wayBack(stored, stateVersion, wanted, writerId) ?? []).map(({ by }) => by));
  }
  return needed.flatMap((version) => version?.id ?? []);
}

/** `openRuns` has the number of unfinished runs of each version that may call the kind. */
export function impactOnActors(
  facts: KindFacts,
  replaced: ActorVersion | undefined,
  openRuns: ReadonlyMap<string, number>,
): readonly DeploymentImpact[] {
  return [
    ...impactOnStates(facts, replaced),
    ...impactOfAbandoned(facts),
    ...impactOnPendingWork(facts),
    ...impactOnCalls(facts, openRuns),
  ];
}

function impactOnStates(
  { kind, target, stored, census }: KindFacts,
  replaced: ActorVersion | undefined,
): readonly DeploymentImpact[] {
  const total = census.reduce((sum, { actors }) => sum + actors, 0);
  if (!target) {
    const message = `The actor ${kind} is removed. ${counted(total, 'stored actor')} can no longer be called.`;
    return replaced && total > 0 ? [impactOf('actor', kind)('warning', total, message)] : [];
  }
  const found: DeploymentImpact[] = [];
  const to = target.shape.stateVersion;
  const from = replaced?.shape.stateVersion ?? to;
  if (to > from && !wayBack(stored, to, from)) {
    const message = `The migration of ${kind} from state version ${from} to ${to} has no way back. After a rollback, migrated actors stay on this code. Add downMigrations to avoid that.`;
    found.push(impactOf('migration', kind)('warning', total, message));
  }
  for (const { stateVersion, actors } of census) {
    if (stateVersion <= to || wayBack(stored, stateVersion, to)) continue;
    const routes = target.shape.methods.map((name) => ({
      name,
      route: routeTurn(target, stored, {
        handler: { kind: 'method', name },
        state: { stateVersion },
      }),
    }));
    const lost = routes.flatMap(({ name, route }) => (route.kind === 'execute' ? [] : name));
    const ids = new Set(
      routes.flatMap(({ route }) => (route.kind === 'execute' ? route.version.id : [])),
    );
    const message = [
      `${counted(actors, `${kind} actor`)} at state version ${stateVersion} cannot migrate back to ${to}.`,
      ...(ids.size > 0 ? [`They stay on ${[...ids].join(' and ')}.`] : []),
      ...(lost.length > 0 ? [`No version can serve their calls of ${lost.join(', ')}.`] : []),
    ].join(' ');
    found.push(impactOf('state', kind)(lost.length > 0 ? 'error' : 'warning', actors, message));
  }
  return found;
}

function impactOfAbandoned(facts: KindFacts): readonly DeploymentImpact[] {
  const { kind } = facts;
  return abandonedMigrationsOf(facts).flatMap(({ writer, downMigrations, count }) => {
    const message = `${writer.id} was rolled back, but its migration of ${counted(count, `${kind} actor`)} has no way back, so the new code reads that result. If it is wrong, raise the state version and correct it in a further migration.`;
    return downMigrations ? [] : impactOf('state', kind)('warning', count, message);
  });
}

/** In a ramp, the runs of both versions call the actors of both. */
export function impactOfRamp(
  { kind, target, stored }: KindFacts,
  other: ActorVersion,
): readonly DeploymentImpact[] {
  if (!target) return [];
  const states = [target.shape.stateVersion, other.shape.stateVersion];
  if (wayBack(stored, Math.max(...states), Math.min(...states))) return [];
  const unshared = [
    ...new Set(target.shape.methods).symmetricDifference(new Set(other.shape.methods)),
  ];
  const message = `Only one of the two versions has ${unshared.join(', ')} of ${kind}, and its migration has no way back. During the ramp, such calls wait or fail if their actor is on the other version. Add downMigrations, or deploy without a ramp.`;
  return unshared.length > 0 ? [impactOf('method', kind)('error', 0, message)] : [];
}

const SEVERITIES = {
  served: 'warning',
  reversible: 'warning',
  waits: 'error',
  waitsForVersion: 'error',
} as const;
const FATES = {
  served: 'A stored version serves that work.',
  reversible:
    'A stored version serves that work, which waits only if the down migration would lose data.',
  waits: 'That work waits once its actor has migrated. Keep the handler until it has finished.',
  waitsForVersion:
    'Unless its actor has migrated already, that work waits until a version with the method is current, because the migration has no way back.',
} as const;

/** Says what becomes of work that needs these versions, once the target has migrated its actors. */
function fateOf(
  versions: readonly (ActorVersion | undefined)[],
  { target, stored }: KindFacts,
): keyof typeof FATES {
  const migrated = target?.shape.stateVersion ?? 0;
  const oldest = Math.min(...versions.map((version) => version?.shape.stateVersion ?? 0));
  if (oldest > 0 && oldest >= migrated) return 'served';
  return oldest > 0 && wayBack(stored, migrated, oldest) ? 'reversible' : 'waits';
}

function impactOnPendingWork(facts: KindFacts): readonly DeploymentImpact[] {
  const { kind } = facts;
  const byHandler = Map.groupBy(
    leftoversOf(facts),
    ({ handler }) => `${handler.kind} ${handler.name}`,
  );
  return [...byHandler.values()].flatMap((all) => {
    const [first] = all;
    if (!first) return [];
    const { handler } = first;
    const count = all.reduce((sum, each) => sum + each.count, 0);
    const work = counted(
      count,
      handler.kind === 'reminder' ? 'pending reminder' : 'waiting message',
    );
    const fate = fateOf(
      all.map(({ version }) => version),
      facts,
    );
    const name = `${kind}.${handler.name}`;
    const message = `The ${handler.kind} ${name} is removed, and has ${work}. ${FATES[fate]}`;
    return impactOf(handler.kind, name)(SEVERITIES[fate], count, message);
  });
}

function impactOnCalls(
  facts: KindFacts,
  openRuns: ReadonlyMap<string, number>,
): readonly DeploymentImpact[] {
  const { kind, target, stored } = facts;
  const removed = stored
    .filter(({ id }) => openRuns.get(id))
    .flatMap((version) => version.shape.methods.map((method) => ({ method, version })))
    .filter(({ method }) => !target?.shape.methods.includes(method));
  return Array.from(
    Map.groupBy(removed, ({ method }) => method),
    ([method, callers]) => {
      const count = callers.reduce((sum, { version }) => sum + (openRuns.get(version.id) ?? 0), 0);
      const newest = Math.max(...callers.map(({ version }) => version.shape.stateVersion));
      const isAhead = target && !wayBack(stored, newest, target.shape.stateVersion);
      const fate = isAhead
        ? 'waitsForVersion'
        : fateOf(
            callers.map(({ version }) => version),
            facts,
          );
      const name = `${kind}.${method}`;
      const message = `The method ${name} is removed, and ${counted(count, 'unfinished run')} may call it. ${FATES[fate]}`;
      return impactOf('method', name)(SEVERITIES[fate], count, message);
    },
  );
}
