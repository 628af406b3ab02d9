/** Computes the attainment and the remaining error budget of every objective, for `skein slo`. */
import { type Result, success } from '../../contracts/index.ts';
import type { OutcomeCounts, ServiceLevel, Targets } from '../../ops/index.ts';
import type { ClusterIndicators, MissingAnswer } from '../../runtime/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { clientOf } from '../shared/running.ts';

export interface WindowLevel extends ServiceLevel {
  /** The share of the window's error budget that is left. It is negative if the objective is missed. */
  readonly budgetLeft: number;
  /** The part of the window for which there is data. Null if that is unknown. */
  readonly coveredMs: number | null;
}

/** The service level of each window, by its name. */
export type Levels = Record<string, WindowLevel>;

export interface ObjectiveReport {
  readonly name: string;
  readonly percent: number;
  readonly statement: string;
  readonly alerts: readonly string[];
  /** Null if no node has counted its events. */
  readonly levels: Levels | null;
}

export interface SloReport {
  readonly objectives: readonly ObjectiveReport[];
  readonly causes: readonly (readonly [code: string, count: number])[];
  /** Describes the counts that the nodes keep in memory. Null if no node has reported any. */
  readonly counted: {
    readonly completeMs: number;
    readonly longestMs: number;
    readonly missing: readonly MissingAnswer[];
  } | null;
}

const HOUR_MS = 3_600_000;
/** The same windows as those in which the nodes count. */
const WINDOWS = { 'last hour': HOUR_MS, 'last day': 24 * HOUR_MS, 'last 30 days': 720 * HOUR_MS };

export async function sloReport(
  data: string,
  targets: Targets,
  nowMs: number,
): Promise<Result<SloReport>> {
  const { failureCauses, latencyLevelOf, objectivesOf, serviceLevelOf } = await import(
    '../../ops/index.ts'
  );
  const asked = clientOf(data).post<ClusterIndicators & { oldestRunAtMs: number | null }>(
    '/v1/indicators',
    { modelLatencySeconds: targets.modelLatencyThreshold },
  );
  const ends: { readonly codes: OutcomeCounts; readonly times: OutcomeCounts }[] = [];
  for (const spanMs of Object.values(WINDOWS)) {
    const query = { kind: 'ends', sinceMs: nowMs - spanMs, marksMidway: true } as const;
    const codes = await askJournals(data, query);
    if (!codes.ok) return codes;
    const times = await askJournals(data, { ...query, withinMs: targets.latencyThreshold * 1_000 });
    if (!times.ok) return times;
    ends.push({ codes: codes.value, times: times.value });
  }
  const answer = await asked;
  const cluster = answer.ok ? answer.value : undefined;
  const oldestAtMs = cluster ? cluster.oldestRunAtMs : await oldestRunIn(data);
  const retainedMs = oldestAtMs === null ? null : Math.max(0, nowMs - oldestAtMs);

  const levelsOf = (name: string, percent: number): Levels | null => {
    const objective = { percent };
    if (name === 'runs')
      return byWindow(retainedMs, (at) => serviceLevelOf(ends[at]?.codes ?? {}, objective));
    if (name === 'latency')
      return byWindow(retainedMs, (at) => latencyLevelOf(ends[at]?.times ?? {}, objective));
    const windows = cluster?.indicators[name];
    if (!windows) return null;
    return byWindow(cluster.longestMs, (at) =>
      serviceLevelOf({ OK: windows[at]?.succeeded ?? 0, bad: windows[at]?.failed ?? 0 }, objective),
    );
  };
  const objectives = objectivesOf(targets).map(({ name, percent, statement, alert }) => ({
    name,
    percent,
    statement,
    alerts: [`${alert}FastBurn`, `${alert}SlowBurn`],
    levels: levelsOf(name, percent),
  }));
  const counted = cluster
    ? { completeMs: cluster.completeMs, longestMs: cluster.longestMs, missing: cluster.missing }
    : null;
  return success({ objectives, causes: failureCauses(ends.at(-1)?.codes ?? {}), counted });
}

async function oldestRunIn(data: string): Promise<number | null> {
  const found = await askJournals(data, { kind: 'runs', order: 'oldest', isOver: true, limit: 1 });
  return (found.ok && found.value[0]?.startedAtMs) || null;
}

const byWindow = (dataMs: number | null, levelAt: (window: number) => ServiceLevel): Levels =>
  Object.fromEntries(
    Object.entries(WINDOWS).map(([window, spanMs], at) => {
      const level = levelAt(at);
      const coveredMs = dataMs === null ? null : Math.round(Math.min(spanMs, dataMs));
      return [window, { ...level, budgetLeft: 1 - level.burnRate, coveredMs }];
    }),
  );
