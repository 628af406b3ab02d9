/** An experiment on nodes that run: what runs meanwhile, and what it leaves beside the data. */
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
import { ControlClient, type ControlRun } from '../control/client.ts';

import type { ExperimentWanted, ReadyExperiment } from './prepare-experiment.ts';

const FIND_MS = 20_000;

/** What runs again and again while faults are at work. */
export interface ExperimentLoad {
  readonly run: ControlRun;
  /** Begun each second. */
  readonly rate: number;
  /** Any other value of a run is a failure. */
  readonly expected?: Json | undefined;
}

/** One that is about to begin, and whoever watches it. */
export interface ExperimentBegun {
  /** Of what it leaves beside the data, from its beginning on. */
  readonly name: string;
  readonly dataDir: string;
  readonly wanted: ExperimentWanted;
  readonly ready: ReadyExperiment;
  readonly load: ExperimentLoad;
  /** Flags of its load, for the commands that repeat it. */
  readonly typed?: string;
  readonly by: string;
  /** Its reason says who. */
  readonly stop: AbortSignal;
  readonly tell: (what: string) => void;
}

const KEEP_MS = 1_000;
/** Of the time that writing takes it rests so many times as much. */
const REST = 20;

/** Breaks the nodes, undoes it, and keeps a report while it is under way: whoever looks sees it, and whoever carries it out may be killed. */
export async function carryOut(begun: ExperimentBegun): Promise<{
  readonly report: ExperimentReport;
  /** Where that is kept. */
  readonly folder: Result<string>;
}> {
  const { name, dataDir, wanted, ready, typed, load, by, stop, tell } = begun;
  const { nodes, natsPid, ...wish } = ready;
  const { clock, timers } = realPorts;
  const experiment = new Experiment(
    { ...wish, rate: load.rate },
    {
      ...realPorts,
      nodes,
      natsPid,
      by,
      stop,
      tell,
      run: (runId) => runOnce(dataDir, { ...load.run, runId }, load.expected),
      find: (runId) => findRun(dataDir, runId, load.expected),
      alerts: () => alertsOn(dataDir, nodes),
    },
  );
  const again = commandsAgain(wanted, ready, typed);
  const keep = (report: ExperimentReport) =>
    keepReport(dataDir, { name, report, plan: ready.plan }, again);
  // One that is damaged holds up nothing.
  await forgetUnstarted(dataDir).catch(() => undefined);
  const ended = experiment.run();
  let isOver = false;
  const keepOn = async (): Promise<void> => {
    while (!isOver) {
      const sinceMs = clock.monotonicMs();
      await keep(experiment.soFar());
      const tookMs = clock.monotonicMs() - sinceMs;
      await within(timers, Math.max(KEEP_MS, REST * tookMs), ended);
    }
  };
  const kept = keepOn();
  const report = await ended.finally(() => {
    isOver = true;
  });
  await kept;
  return { report, folder: await keep(report) };
}

/** `expected`: what is no right answer counts as none, however well it looks. */
function endOf(outcome: StructuredOutcome, expected?: Json): RunEnd {
  if (!outcome.ok) {
    const { code, message } = outcome.error;
    return { answer: 'failed', code, why: message };
  }
  const isRight =
    expected === undefined || canonicalJson(outcome.value) === canonicalJson(expected);
  if (isRight) return { answer: 'answered' };
  const why = `it gave ${JSON.stringify(outcome.value).slice(0, 200)}`;
  return { answer: 'failed', code: 'another value', why };
}

async function runOnce(dataDir: string, run: ControlRun, expected?: Json): Promise<RunEnd> {
  const client = new ControlClient(dataDir, () => undefined);
  const ended = await client.run(run, () => undefined);
  if (ended.ok) return endOf(ended.value.outcome, expected);
  const { code, message: why } = ended.error;
  // Who hears no more of a run knows nothing of its end; what never began has failed.
  return code === 'RUN_INTERRUPTED'
    ? { answer: 'unknown', code, why }
    : { answer: 'failed', code, why, isRefused: true };
}

async function alertsOn(dataDir: string, nodes: readonly LiveNode[]): Promise<readonly string[]> {
  const client = new ControlClient(dataDir, () => undefined);
  const found = await client.get<readonly StandingAlert[]>('/v1/alerts');
  const named = (text: string): string =>
    nodes.reduce((said, { id, name }) => said.replaceAll(id, name), text);
  return found.ok ? found.value.map(({ summary }) => named(summary)) : [];
}

/** Its end, also where another node went on with it. */
async function findRun(dataDir: string, runId: RunId, expected?: Json): Promise<RunEnd> {
  const client = new ControlClient(dataDir, () => undefined);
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

/** The name of what an experiment leaves. */
export function reportName(profile: string, startedAtMs: number): string {
  const time = new Date(startedAtMs).toISOString().slice(0, 19).replaceAll(':', '-');
  const name = (profile.split('/').at(-1) ?? '').replace(/\.ya?ml$/, '');
  return `${time}-${name}`;
}

/** What is kept of an experiment. */
export interface KeptExperiment {
  readonly name: string;
  readonly report: ExperimentReport;
  readonly plan: FaultPlan;
}

/** The commands that repeat it. `typed`: the flags of its load. */
const commandsAgain =
  (
    { profile, target, figures }: ExperimentWanted,
    { seed, forMs, nodes }: ReadyExperiment,
    typed = '',
  ) =>
  (planFile: string): readonly string[] => {
    const plan = target === undefined && figures === undefined ? profile : planFile;
    const threads = (nodes[0]?.threads.length ?? 1) - 1;
    return [
      `npx skein chaos run ${plan} --seed ${seed} --for ${forMs}ms${typed}`,
      `npx skein sim replay ${seed} --profile ${plan} --nodes ${nodes.length} --threads ${threads} --for ${forMs}ms`,
    ];
  };

/** Beside the data, the newest 20. @returns its folder */
export async function keepReport(
  dataDir: string,
  { name, report, plan }: KeptExperiment,
  again: ReturnType<typeof commandsAgain>,
): Promise<Result<string>> {
  const all = join(dataDir, FOLDER);
  const folder = join(all, name);
  try {
    makeFolder(folder);
    await writeFile(join(folder, 'report.svg'), chartOf(report));
    const planFile = join(folder, 'plan.yaml');
    await writeFile(planFile, stringify(plan));
    await writeFile(join(folder, 'report.md'), markdownOf(report, again(planFile)));
    // Whole or not at all: a disk may be full just now.
    await writeFile(join(folder, 'report.new'), `${JSON.stringify(report)}\n`);
    await rename(join(folder, 'report.new'), join(folder, 'report.json'));
    for (const old of reportsIn(dataDir).slice(REPORTS_MAX))
      await rm(join(all, old), { recursive: true });
    return success(relative('.', folder) || folder);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
  }
}

/** What never began makes room for what does. */
async function forgetUnstarted(dataDir: string): Promise<void> {
  for (const name of reportsIn(dataDir))
    if (readReport(dataDir, name).verdict === 'not started')
      await rm(join(dataDir, FOLDER, name), { recursive: true, force: true });
}

/** Names of those that are kept, the newest first. */
export const reportsIn = (dataDir: string): readonly string[] => {
  const folder = join(dataDir, FOLDER);
  const names = existsSync(folder) ? readdirSync(folder).sort().reverse() : [];
  return names.filter((name) => existsSync(join(folder, name, 'report.json')));
};

/** Longer than whoever carries it out needs to write the next. */
const SILENT_MS = 10_000;

/** One of them, as far as it has come. */
export function readReport(dataDir: string, name: string): ExperimentReport {
  const file = join(dataDir, FOLDER, name, 'report.json');
  const report = JSON.parse(readFileSync(file, 'utf8')) as ExperimentReport;
  const isAlone = realPorts.clock.wallMs() - statSync(file).mtimeMs > SILENT_MS;
  if (report.verdict !== 'under way' || !isAlone) return report;
  const reason = 'whoever carried it out has ended; its faults ended by themselves within 5 s';
  return { ...report, verdict: 'stopped', reasons: [reason] };
}
