/** Compares the versions of a tenant's deployments by how their recent runs and actor turns have ended. */
import {
  type Clock,
  DEPLOYMENT_LABEL,
  formatDeployment,
  limitConcurrency,
  type Outcomes,
  type Result,
  type VersionOutcomes,
  valueIn,
} from '../../contracts/index.ts';
import type { RunStatisticsQuery, RunTotals } from '../../runs/index.ts';
import type { Catalog, DeploymentRecord } from './catalog.ts';

/** Turns that a node has counted for a `NAME@VERSION`. */
export interface VersionTurns extends Outcomes {
  readonly id: string;
}

export interface OutcomeSources {
  readonly runTotals: (query: RunStatisticsQuery) => Promise<Result<readonly RunTotals[]>>;
  /** Collects the counts of every node that answers. */
  readonly turnsOf: (tenant: string) => Promise<readonly VersionTurns[]>;
}

export const OUTCOMES_WINDOW_MS = 3_600_000;
/** Each version takes one query of the whole cluster, so the old ones that serve nothing are left out. */
const NEWEST_COMPARED = 5;
const QUERIES_AT_ONCE = 4;

/** Returns the outcomes by `NAME@VERSION`. Rejects if the runs of some partition cannot be counted. */
export async function outcomesOf(
  sources: OutcomeSources,
  clock: Pick<Clock, 'wallMs'>,
  tenant: string,
  catalog: Catalog,
  running: readonly string[],
): Promise<Readonly<Record<string, VersionOutcomes>>> {
  const turns = await sources.turnsOf(tenant);
  const active = new Set([...running, ...turns.map(({ id }) => id)]);
  const count = versionCounter(sources, clock, tenant, turns);
  const ids = catalog.deployments.flatMap((deployment) => comparedVersions(deployment, active));
  const entries = ids.map(async (id) => [id, await count(id)] as const);
  return Object.fromEntries(await Promise.all(entries));
}

/** A version that gets new work, and the one that it replaces. Both are given as `NAME@VERSION`. */
export interface VersionComparison {
  readonly version: string;
  readonly previous: string;
  readonly outcomes: VersionOutcomes;
  readonly baseline: VersionOutcomes;
}

/** Compares those of `ids` that are current with their predecessors, and those that are ramped with the current ones. */
export async function compareVersions(
  sources: OutcomeSources,
  clock: Pick<Clock, 'wallMs'>,
  tenant: string,
  catalog: Catalog,
  ids: readonly string[],
): Promise<readonly VersionComparison[]> {
  const pairs = catalog.deployments.flatMap(({ name, current, previous, ramp }) =>
    [
      [current, previous],
      [ramp?.version, current],
    ].flatMap(([version, before]) =>
      version && before && ids.includes(formatDeployment({ name, version }))
        ? {
            version: formatDeployment({ name, version }),
            previous: formatDeployment({ name, version: before }),
          }
        : [],
    ),
  );
  if (pairs.length === 0) return [];
  const count = versionCounter(sources, clock, tenant, await sources.turnsOf(tenant));
  return Promise.all(
    pairs.map(async (pair) => {
      const [outcomes, baseline] = await Promise.all([count(pair.version), count(pair.previous)]);
      return { ...pair, outcomes, baseline };
    }),
  );
}

function versionCounter(
  { runTotals }: OutcomeSources,
  clock: Pick<Clock, 'wallMs'>,
  tenant: string,
  turns: readonly VersionTurns[],
): (id: string) => Promise<VersionOutcomes> {
  const sinceMs = Math.floor(clock.wallMs()) - OUTCOMES_WINDOW_MS;
  const inTurn = limitConcurrency(QUERIES_AT_ONCE);
  return async (id) => {
    const label = `${DEPLOYMENT_LABEL}=${id}`;
    const totals = valueIn(await inTurn(() => runTotals({ tenant, label, sinceMs })));
    const runs = sumOf(totals.map(({ states }) => states));
    return { runs, turns: sumOf(turns.filter((each) => each.id === id)) };
  };
}

function comparedVersions(
  { name, current, previous, ramp, versions }: DeploymentRecord,
  active: ReadonlySet<string>,
): readonly string[] {
  return versions.flatMap(({ version }, position) => {
    const id = formatDeployment({ name, version });
    const isChosen = [current, previous, ramp?.version].includes(version);
    return isChosen || position < NEWEST_COMPARED || active.has(id) ? id : [];
  });
}

const sumOf = (parts: readonly Partial<Outcomes>[]): Outcomes => ({
  succeeded: parts.reduce((sum, { succeeded = 0 }) => sum + succeeded, 0),
  failed: parts.reduce((sum, { failed = 0 }) => sum + failed, 0),
});
