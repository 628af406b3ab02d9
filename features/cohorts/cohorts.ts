/**
 * Grows a cluster in stages. `cohorts.yaml` sets the number of nodes in each stage, and the SLO
 * that must be met, and for how long, before the next stage opens. `cohorts.json` records the
 * progress. The decisions are pure functions, called by the process that issues invitations and by
 * the one that runs the nodes.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import type { Applicant, JoinRefusal } from '../../cluster/index.ts';
import {
  type Checked,
  checker,
  closed,
  failure,
  type Result,
  reasonOf,
  success,
  timeSpan,
} from '../../contracts/index.ts';
import { readConfigSync } from '../../host/config-file.ts';
import { type OutcomeCounts, serviceLevelOf } from '../../ops/index.ts';
import { writeFileDurably } from '../../store/index.ts';
import type { MemberLine } from '../../transport/index.ts';

/** The name of the configuration file in the data directory. */
export const COHORTS_FILE = 'cohorts.yaml';
const PROGRESS_FILE = 'cohorts.json';

const nodes = Type.Integer({ minimum: 1, maximum: 1_000 });
export const CohortsSchema = Type.Object(
  {
    cohorts: Type.Array(
      Type.Object(
        {
          name: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,15}$' }),
          /** The maximum size of the whole cluster while this cohort is open. */
          nodes,
          /** Time counts only while this many nodes are alive. The default is half of `nodes`. */
          aliveMin: Type.Optional(nodes),
        },
        closed,
      ),
      { minItems: 1, maxItems: 20 },
    ),
    keptFor: Type.Unsafe<string>({ ...timeSpan.schema, takes: timeSpan.takes }),
    objective: Type.Optional(Type.Number({ exclusiveMinimum: 0, exclusiveMaximum: 100 })),
    runsMin: Type.Optional(Type.Integer({ minimum: 1 })),
    nodesPerDevice: Type.Optional(nodes),
    nodesPerNetwork: Type.Optional(nodes),
  },
  closed,
);
/** The configuration of a cluster's staged growth. */
export type Cohorts = Static<typeof CohortsSchema>;
const checkSchema = checker(CohortsSchema);

function checkCohorts(value: unknown): Checked<Cohorts> {
  const checked = checkSchema(value);
  const all = checked.ok ? checked.value.cohorts : [];
  for (const [at, { name, nodes: most, aliveMin = 1 }] of all.entries()) {
    const wrong = (field: string, found: unknown, expected: string) =>
      ({
        ok: false,
        mismatch: { pointer: `/cohorts/${at}/${field}`, found: `${found}`, expected },
      }) as const;
    if (all.findIndex((each) => each.name === name) < at)
      return wrong('name', name, 'a unique name');
    if (most <= (all[at - 1]?.nodes ?? 0))
      return wrong(
        'nodes',
        most,
        'more nodes than the previous cohort, because the number covers the whole cluster',
      );
    if (aliveMin > most) return wrong('aliveMin', aliveMin, `at most the cohort's ${most} nodes`);
  }
  return checked;
}

const [text, number] = [Type.String(), Type.Number()];
const ObservationSchema = Type.Object({
  cohort: text,
  sinceMs: number,
  lookedMs: number,
  /** The time during which the cluster was observed with enough nodes alive. */
  keptMs: number,
  runs: number,
  notWell: number,
  aliveMost: number,
  /** How often the observation restarted because too many runs failed. */
  misses: number,
});
const ProgressSchema = Type.Object({
  /** The cohorts that have met their SLO, in order. */
  kept: Type.Array(ObservationSchema),
  watch: Type.Optional(ObservationSchema),
  /** The device and network of each joining node that reported them, by key. */
  places: Type.Record(text, Type.Object({ device: text, network: text })),
  /** The number of refused invitations, by rule. */
  refused: Type.Record(text, number),
});
/** The observations of one cohort. */
export type CohortObservation = Static<typeof ObservationSchema>;
/** The progress of all cohorts, as stored in `cohorts.json`. */
export type CohortProgress = Static<typeof ProgressSchema>;
const checkProgress = checker(ProgressSchema);
/** The progress before the first observation. */
export const NO_PROGRESS: CohortProgress = { kept: [], places: {}, refused: {} };

/** Returns the cohort that is open now, with the conditions for opening the `next`. */
export function openCohort(file: Cohorts, { kept }: CohortProgress) {
  const { cohorts, keptFor, objective: percent = 99, runsMin = 100 } = file;
  const last = cohorts.findLastIndex(({ name }) => kept.some(({ cohort }) => cohort === name));
  const at = Math.min(last + 1, cohorts.length - 1);
  const { name = '', nodes: most = 0, aliveMin = Math.ceil(most / 2) } = cohorts[at] ?? {};
  const keptForMs = timeSpan.read(keptFor) ?? 0;
  return { name, nodes: most, aliveMin, keptForMs, percent, runsMin, next: cohorts[at + 1] };
}

/**
 * Counts the nodes that may be in the cluster: the seats granted to joiners, whether in use or not,
 * and all other nodes on the member lists.
 */
export function seatsTaken(own: readonly MemberLine[], all: readonly MemberLine[]): number {
  const seated = own.filter(({ seats }) => seats !== undefined);
  const names = new Set(seated.map(({ name }) => name));
  const groups = new Set(all.flatMap(({ kind, through }) => (kind === 'node' ? through : [])));
  // A node that has joined without a group is on the list under the key of a group.
  const singles = own.filter(
    ({ kind, name }) => kind === 'group' && !names.has(name) && !groups.has(name),
  );
  const others = [...own, ...all]
    .filter(({ kind, through = '' }) => kind === 'node' && !names.has(through))
    .concat(singles);
  const seats = seated.reduce((sum, line) => sum + (line.seats ?? 0), 0);
  return seats + new Set(others.map(({ key }) => key)).size;
}

/** The reason why a joining node is refused. */
export interface Refusal extends JoinRefusal {
  readonly rule: 'size' | 'device' | 'network' | 'untold';
}

/** Returns whether joining nodes must report their device and network. */
export const asksForDevice = ({ nodesPerDevice, nodesPerNetwork }: Cohorts): boolean =>
  (nodesPerDevice ?? nodesPerNetwork) !== undefined;

/**
 * Returns undefined if the applicant is admitted. `own` is the inviter's member list, and `all` is
 * the union of all lists.
 */
export function judgeApplicant(
  { seats, place }: Applicant,
  { file, seen }: { readonly file: Cohorts; readonly seen: CohortProgress },
  { own, all }: { readonly own: readonly MemberLine[]; readonly all: readonly MemberLine[] },
): Refusal | undefined {
  if (seats === undefined || (asksForDevice(file) && !place))
    return {
      rule: 'untold',
      reason: "the invitation predates the cluster's cohorts; ask for a new one",
    };
  const { name, nodes: most, next } = openCohort(file, seen);
  const left = Math.max(0, most - seatsTaken(own, all));
  if (seats > left) {
    const then = next
      ? `cohort ${next.name} is not open yet`
      : 'the cluster has reached its final size';
    return {
      rule: 'size',
      reason: `cohort ${name} has capacity for ${left} more of its ${most} nodes, but ${seats} were requested; ${then}`,
    };
  }
  const limits = { device: file.nodesPerDevice, network: file.nodesPerNetwork };
  for (const rule of ['device', 'network'] as const) {
    const same = own.filter((line) => place && seen.places[line.key]?.[rule] === place[rule]);
    const count = same.reduce((sum, line) => sum + (line.seats ?? 0), seats);
    if (count > (limits[rule] ?? count))
      return {
        rule,
        reason: `the limit is ${limits[rule]} nodes per ${rule}, and this ${rule} would have ${count}`,
      };
  }
  return undefined;
}

/** Gives the seats that members have left to the workers that came first; see `JoinGuard`. */
export function judgeWorkers(
  places: readonly NonNullable<Applicant['place']>[],
  { file, seen }: { readonly file: Cohorts; readonly seen: CohortProgress },
  memberSeats: number,
): readonly (string | undefined)[] {
  const { name, nodes: most } = openCohort(file, seen);
  const limits = { device: file.nodesPerDevice, network: file.nodesPerNetwork };
  const counts = { device: new Map<string, number>(), network: new Map<string, number>() };
  const rules = ['device', 'network'] as const;
  let taken = memberSeats;
  return places.map((place) => {
    if (taken >= most) return `all ${most} seats of cohort ${name} are taken`;
    const countOf = (rule: (typeof rules)[number]): number => counts[rule].get(place[rule]) ?? 0;
    const full = rules.find((rule) => countOf(rule) >= (limits[rule] ?? most));
    if (full) return `the limit is ${limits[full]} workers per ${full}`;
    for (const rule of rules) counts[rule].set(place[rule], countOf(rule) + 1);
    taken++;
    return undefined;
  });
}

/** The observation interval. A gap of more than three intervals does not count as observed time. */
export const OBSERVE_INTERVAL_MS = 10_000;

/**
 * Returns the progress after one more observation. `ends` counts the runs since the cohort's
 * observation began, and `alive` is the current number of nodes.
 */
export function afterObservation(
  file: Cohorts,
  seen: CohortProgress,
  {
    nowMs,
    alive,
    ends,
  }: { readonly nowMs: number; readonly alive: number; readonly ends: OutcomeCounts },
): CohortProgress {
  const open = openCohort(file, seen);
  const fresh = {
    cohort: open.name,
    sinceMs: nowMs,
    lookedMs: nowMs,
    keptMs: 0,
    runs: 0,
    notWell: 0,
  };
  const before = seen.watch;
  if (before?.cohort !== open.name)
    return { ...seen, watch: { ...fresh, aliveMost: alive, misses: 0 } };
  const { runs, notWell, well } = serviceLevelOf(ends, open);
  const aliveMost = Math.max(before.aliveMost, alive);
  const isEnough = runs >= open.runsMin;
  if (isEnough && 100 * well < open.percent)
    return { ...seen, watch: { ...fresh, aliveMost, misses: before.misses + 1 } };
  const sinceMs = nowMs - before.lookedMs;
  const counts = alive >= open.aliveMin && sinceMs > 0 && sinceMs <= 3 * OBSERVE_INTERVAL_MS;
  const keptMs = before.keptMs + (counts ? sinceMs : 0);
  const watch = { ...before, lookedMs: nowMs, keptMs, runs, notWell, aliveMost };
  if (!open.next || !isEnough || keptMs < open.keptForMs) return { ...seen, watch };
  const next = { ...fresh, cohort: open.next.name, aliveMost: alive, misses: 0 };
  return { ...seen, kept: [...seen.kept, watch], watch: next };
}

/** Returns undefined if no cohorts are configured. Fails with CONFIG_INVALID or FILE_UNREADABLE. */
export function readCohorts(
  dataDir: string,
): Result<{ file: Cohorts; seen: CohortProgress } | undefined> {
  if (!existsSync(join(dataDir, COHORTS_FILE))) return success(undefined);
  const config = readConfigSync(join(dataDir, COHORTS_FILE), checkCohorts);
  if (!config.ok) return config;
  const file = join(dataDir, PROGRESS_FILE);
  try {
    const seen = checkProgress(
      existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : NO_PROGRESS,
    );
    if (!seen.ok) return failure('CONFIG_INVALID', { file, ...seen.mismatch });
    return success({ file: config.value, seen: seen.value });
  } catch (thrown) {
    const damaged = {
      found: 'invalid JSON',
      expected: 'a copy restored from a backup, or no file, which reopens the first cohort',
    };
    return thrown instanceof SyntaxError
      ? failure('CONFIG_INVALID', { file, ...damaged })
      : failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

/**
 * Saves the progress. Only one process writes it, right after reading it. Fails with
 * FILE_UNWRITABLE.
 */
export function saveProgress(dataDir: string, seen: CohortProgress): Result<void> {
  const file = join(dataDir, PROGRESS_FILE);
  try {
    writeFileDurably(file, `${JSON.stringify(seen)}\n`);
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}

/**
 * Returns the progress after an applicant was admitted or refused. Data about nodes that have left
 * the member list is dropped.
 */
export function afterApplicant(
  seen: CohortProgress,
  { key, place }: Applicant,
  {
    refusal,
    own,
  }: { readonly refusal: JoinRefusal | undefined; readonly own: readonly MemberLine[] },
): CohortProgress {
  if (refusal) {
    const { rule } = refusal;
    return { ...seen, refused: { ...seen.refused, [rule]: (seen.refused[rule] ?? 0) + 1 } };
  }
  const keys = new Set(own.map((line) => line.key));
  const kept = Object.entries(seen.places).filter(([each]) => keys.has(each));
  return { ...seen, places: Object.fromEntries(place ? [...kept, [key, place]] : kept) };
}
