/**
 * Runs a chaos experiment on live nodes under load, and stores its report in the data directory.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { stringify } from 'yaml';
import {
  chartOf,
  Experiment,
  type ExperimentReport,
  type FaultPlan,
  type LiveNode,
  type LiveScenario,
  markdownOf,
  type RunEnd,
} from '../../chaos/index.ts';
import {
  canonicalJson,
  failure,
  type Json,
  type Result,
  type RunId,
  reasonOf,
  type StructuredOutcome,
  success,
  within,
} from '../../contracts/index.ts';
import { makeFolder, realPorts } from '../../host/index.ts';
import type { StandingAlert } from '../../runtime/index.ts';
import type { ControlRun } from '../control/client.ts';
import { clientWithFallback } from '../control/fallback-client.ts';

import type { ExperimentRequest, PreparedExperiment } from './prepare-experiment.ts';

const FIND_MS = 20_000;

/** The load that runs while faults are injected. */
export interface ExperimentLoad {
  readonly run: ControlRun;
  /** Runs started per second. */
  readonly rate: number;
  /** If set, a run with any other output counts as failed. */
  readonly expected?: Json | undefined;
}

/** The inputs of `runExperiment`. */
export interface ExperimentOptions {
  /** The name of the report folder. */
  readonly name: string;
  readonly dataDir: string;
  readonly wanted: ExperimentRequest;
  readonly ready: PreparedExperiment;
  readonly load: ExperimentLoad;
  /** Supplies the load and invariants. `load.rate` is then 0, and `load.run` only checks the cluster's health. */
  readonly scenario?: LiveScenario | undefined;
  /** The load's command-line flags, for the commands that reproduce the experiment. */
  readonly typed?: string;
  readonly by: string;
  /** Stops the experiment. The abort reason names who stopped it. */
  readonly stop: AbortSignal;
  readonly tell: (what: string) => void;
}

const SAVE_INTERVAL_MS = 1_000;
/** The pause between report writes is at least this multiple of the time that a write took. */
const SAVE_BACKOFF = 20;

/**
 * Injects the faults and reverts them. The report is saved periodically, so it shows progress and
 * survives if this process is killed.
 */
export async function runExperiment(options: ExperimentOptions): Promise<{
  readonly report: ExperimentReport;
  /** The report folder. */
  readonly folder: Result<string>;
}> {
  const { name, dataDir, wanted, ready, typed, load, scenario, by, stop, tell } = options;
  const { nodes, natsPid, ...prepared } = ready;
  const { clock, timers } = realPorts;
  const experiment = new Experiment(
    { ...prepared, rate: load.rate },
    {
      clock,
      timers,
      random: realPorts.random,
      nodes,
      natsPid,
      by,
      stop,
      tell,
      run: (runId) => runOnce(dataDir, { ...load.run, runId }, load.expected),
      find: (runId) => findRun(dataDir, runId, load.expected),
      scenario,
      searchRuns: (filter) =>
        clientWithFallback(dataDir).post('/v1/queries', {
          kind: 'runs',
          ...filter,
        }),
      alerts: () => alertsOn(dataDir, nodes),
    },
  );
  const reproduce = reproduceCommands(wanted, ready, typed);
  const save = (report: ExperimentReport) =>
    saveReport(dataDir, { name, report, plan: ready.plan }, reproduce);
  // A corrupt older report must not block the experiment.
  await deleteUnstarted(dataDir).catch(() => undefined);
  const ended = experiment.run();
  let isDone = false;
  const saveUntilDone = async (): Promise<void> => {
    while (!isDone) {
      const sinceMs = clock.monotonicMs();
      await save(experiment.soFar());
      const tookMs = clock.monotonicMs() - sinceMs;
      await within(timers, Math.max(SAVE_INTERVAL_MS, SAVE_BACKOFF * tookMs), ended);
    }
  };
  const saving = saveUntilDone();
  const report = await ended.finally(() => {
    isDone = true;
  });
  await saving;
  return { report, folder: await save(report) };
}

/**
 * Classifies an outcome. A successful run whose output differs from `expected` counts as failed.
 */
function endOf(outcome: StructuredOutcome, expected?: Json): RunEnd {
  if (!outcome.ok) {
    const { code, message } = outcome.error;
    // The node that was asked has lost the run's owner. The run goes on, and is looked up later.
    return { answer: code === 'RUN_INTERRUPTED' ? 'unknown' : 'failed', code, why: message };
  }
  const isRight =
    expected === undefined || canonicalJson(outcome.value) === canonicalJson(expected);
  if (isRight) return { answer: 'answered' };
  const why = `the run returned ${JSON.stringify(outcome.value).slice(0, 200)}`;
  return { answer: 'failed', code: 'another value', why };
}

async function runOnce(dataDir: string, run: ControlRun, expected?: Json): Promise<RunEnd> {
  const client = clientWithFallback(dataDir);
  const ended = await client.run(run, () => undefined);
  if (ended.ok) return endOf(ended.value.outcome, expected);
  const { code, message: why } = ended.error;
  // An interrupted run has an unknown outcome. A run that never started has failed.
  return code === 'RUN_INTERRUPTED'
    ? { answer: 'unknown', code, why }
    : { answer: 'failed', code, why, isRefused: true };
}

async function alertsOn(dataDir: string, nodes: readonly LiveNode[]): Promise<readonly string[]> {
  const client = clientWithFallback(dataDir);
  const found = await client.get<readonly StandingAlert[]>('/v1/alerts');
  const named = (text: string): string =>
    nodes.reduce((result, { id, name }) => result.replaceAll(id, name), text);
  return found.ok ? found.value.map(({ summary }) => named(summary)) : [];
}

/** Returns a run's outcome, even if it failed over to another node. */
async function findRun(dataDir: string, runId: RunId, expected?: Json): Promise<RunEnd> {
  const client = clientWithFallback(dataDir);
  const found = await within(
    realPorts.timers,
    FIND_MS,
    client.follow(runId, () => undefined),
  );
  if (found === 'late') return { answer: 'unknown', code: 'DEADLINE_EXCEEDED' };
  return found.ok
    ? endOf(found.value.outcome, expected)
    : { answer: 'unknown', code: found.error.code };
}

const FOLDER = 'chaos';
const REPORTS_MAX = 20;

/** Returns the name of an experiment's report folder. */
export function reportName(profile: string, startedAtMs: number): string {
  const time = new Date(startedAtMs).toISOString().slice(0, 19).replaceAll(':', '-');
  const name = (profile.split('/').at(-1) ?? '').replace(/\.ya?ml$|(\.scenario)?\.[cm]?[jt]s$/, '');
  return `${time}-${name}`;
}

/** What is stored for an experiment. */
export interface StoredExperiment {
  readonly name: string;
  readonly report: ExperimentReport;
  readonly plan: FaultPlan;
}

/** Builds the commands that reproduce an experiment. `typed` holds the load's flags. */
const reproduceCommands =
  (
    { profile, definition, target, figures, hasScenario }: ExperimentRequest,
    { seed, forMs, nodes }: PreparedExperiment,
    typed = '',
  ) =>
  (planFile: string): readonly string[] => {
    const plan = (definition ?? target ?? figures) === undefined ? profile : planFile;
    // The stored plan names the tenants of this one experiment, so `typed` has the whole request.
    if (hasScenario) return [`npx skein chaos run --seed ${seed} --for ${forMs}ms${typed}`];
    const threads = (nodes[0]?.threads.length ?? 1) - 1;
    const live = `npx skein chaos run ${plan} --seed ${seed} --for ${forMs}ms${typed}`;
    // The simulator spares no node, so it would choose other targets.
    if (nodes.some(({ isEntryPoint }) => isEntryPoint)) return [live];
    return [
      live,
      `npx skein sim replay ${seed} --profile ${plan} --nodes ${nodes.length} --threads ${threads} --for ${forMs}ms`,
    ];
  };

/**
 * Saves a report in the data directory and returns its folder. Only the newest 20 reports are kept.
 */
export async function saveReport(
  dataDir: string,
  { name, report, plan }: StoredExperiment,
  reproduce: ReturnType<typeof reproduceCommands>,
): Promise<Result<string>> {
  const all = join(dataDir, FOLDER);
  const folder = join(all, name);
  try {
    makeFolder(folder);
    await writeFile(join(folder, 'report.svg'), chartOf(report));
    const planFile = join(folder, 'plan.yaml');
    await writeFile(planFile, stringify(plan));
    await writeFile(join(folder, 'report.md'), markdownOf(report, reproduce(planFile)));
    // The report is replaced atomically, because the disk may be full right now.
    await writeFile(join(folder, 'report.new'), `${JSON.stringify(report)}\n`);
    await rename(join(folder, 'report.new'), join(folder, 'report.json'));
    for (const old of reportsIn(dataDir).slice(REPORTS_MAX))
      await rm(join(all, old), { recursive: true });
    return success(relative('.', folder) || folder);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
  }
}

/** Deletes the reports of experiments that never started. */
async function deleteUnstarted(dataDir: string): Promise<void> {
  for (const name of reportsIn(dataDir))
    if (readReport(dataDir, name).verdict === 'not started')
      await rm(join(dataDir, FOLDER, name), { recursive: true, force: true });
}

/** Lists the names of the stored reports, newest first. */
export const reportsIn = (dataDir: string): readonly string[] => {
  const folder = join(dataDir, FOLDER);
  const names = existsSync(folder) ? readdirSync(folder).sort().reverse() : [];
  return names.filter((name) => existsSync(join(folder, name, 'report.json')));
};

/** A running experiment saves its report more often than this. */
const ABANDONED_MS = 10_000;

/** Reads a report, which may be incomplete. An abandoned experiment is returned as stopped. */
export function readReport(dataDir: string, name: string): ExperimentReport {
  const file = join(dataDir, FOLDER, name, 'report.json');
  const report = JSON.parse(readFileSync(file, 'utf8')) as ExperimentReport;
  const isAbandoned = realPorts.clock.wallMs() - statSync(file).mtimeMs > ABANDONED_MS;
  if (report.verdict !== 'under way' || !isAbandoned) return report;
  const reason = 'the process that ran the experiment has exited; its faults expired within 5 s';
  return { ...report, verdict: 'stopped', reasons: [reason] };
}
