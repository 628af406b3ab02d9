/** `skein sim --scenario`: simulates an application over many seeds, and replays or shrinks one. */
import { counted, failure, SkeinException, valueIn } from '../../contracts/index.ts';
import {
  describeFailure,
  explore,
  type Overrides,
  type PreparedScenario,
  planOf,
  prepareScenario,
  runSeed,
  type ScenarioFailure,
  type ScenarioReport,
  type SeedOptions,
  settingsOf,
  shrink,
  untilViolation,
} from '../../entry/test-kit/scenarios/index.ts';
import { moduleBeside, pauseForDebugger, realClock, taskPool } from '../../host/index.ts';
import { showDebuggerAddress } from '../runs/debug-call.ts';
import {
  bold,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { quoted } from './preview.ts';
import { faultPhaseOf, loadScenario, orScenarioError, profileOf } from './scenario-file.ts';
import type runInThread from './scenario-thread.ts';
import type { SeedTask } from './scenario-thread.ts';
import type { ReplayOptions, ShrinkOptions, SimOptions, SimulationFlags } from './sim.ts';

const PROGRESS_MS = 2_000;
const SEEDS_SHOWN = 10;

/** Loads and builds the scenario, and calls `act`. An error in either is reported. */
async function withScenario(
  file: string,
  flags: SimulationFlags,
  act: (prepared: PreparedScenario, overrides: Overrides) => Promise<number>,
): Promise<number> {
  const { nodes, threads, faults, profile, json } = flags;
  const done = await orScenarioError(file, async () => {
    const scenario = valueIn(await loadScenario(file));
    const forMs = faultPhaseOf(scenario, flags);
    const plan = valueIn(faults ? planOf(faults, '--faults') : await profileOf(profile, forMs));
    printNote(`building the workflows of ${file}`);
    return act(await prepareScenario(scenario), { nodes, threads, forMs, plan });
  });
  return done.ok ? done.value : reportError(done.error, json);
}

/** Returns a function that prints a note, unless it has printed one recently. */
function progressNotes(): (text: () => string) => void {
  let shownMs = realClock.monotonicMs();
  return (text) => {
    if (realClock.monotonicMs() - shownMs < PROGRESS_MS) return;
    shownMs = realClock.monotonicMs();
    printNote(text());
  };
}

export const sweepScenario = (file: string, options: SimOptions): Promise<number> =>
  withScenario(file, options, async (prepared, overrides) => {
    const { seeds, jobs, json, twice: isTwice, failFast: isToFirst } = options;
    const [first, last] = seeds;
    const thread = moduleBeside(import.meta.url, 'scenario-thread');
    type Answer = Awaited<ReturnType<typeof runInThread>>;
    const pool = jobs > 1 ? taskPool<SeedTask, Answer>(thread, jobs) : undefined;
    const startedMs = realClock.monotonicMs();
    const note = progressNotes();
    let rate = '';
    const report = await explore(prepared, {
      ...overrides,
      first,
      last,
      jobs,
      isTwice,
      isToFirst,
      ...(pool && { run: async (each) => valueIn(await pool.run({ file, options: each })) }),
      onSeed: (done, failed) => {
        rate = ((done * 1_000) / (realClock.monotonicMs() - startedMs)).toFixed(1);
        note(() => `${done} of ${last - first + 1} seeds, ${rate}/s, ${failed} failed`);
      },
      onShrink: (seed, parts) => note(() => `shrinking seed ${seed}: ${parts} faults and clients`),
    }).finally(() => pool?.close());
    if (json) printJson({ ...report, seedsPerSecond: Number(rate) });
    else showReport(report, rate, { ...options, scenario: file });
    return report.isPassed ? 0 : 1;
  });

export const replayScenario = (
  file: string,
  seed: number,
  options: ReplayOptions,
): Promise<number> =>
  withScenario(file, options, async (prepared, overrides) => {
    const { only, trace, inspect, json } = options;
    const settings = settingsOf(prepared.scenario, overrides, seed);
    const end = inspect ? pauseForDebugger(showDebuggerAddress) : undefined;
    const { violations, timeline, ...facts } = await runSeed(prepared, {
      ...settings,
      seed,
      only,
      timeline: trace ? 'nodes' : 'application',
    }).finally(end);
    const lines = options.untilViolation ? untilViolation(timeline) : timeline;
    if (json) printJson({ ...facts, violations, timeline: lines });
    else {
      for (const line of lines) printLine(line);
      printLine(`${bold(`seed ${seed}`)}  hash ${facts.hash.slice(0, 16)}`);
      for (const { invariant, what } of violations) printLine(`  ${red(invariant)}: ${what}`);
      if (violations.length === 0) printLine(`  ${green('no violation')}`);
    }
    return violations.length === 0 ? 0 : 1;
  });

/** Exits with 0 if the seed violates an invariant. */
export const shrinkScenario = (
  file: string,
  seed: number,
  options: ShrinkOptions,
): Promise<number> =>
  withScenario(file, options, async (prepared, overrides) => {
    const whole = { ...settingsOf(prepared.scenario, overrides, seed), seed };
    const run = (each: SeedOptions) => runSeed(prepared, each);
    const [violation] = (await run(whole)).violations;
    if (!violation) {
      const [found, expected] = [
        `${seed}, which violates none`,
        'a seed that violates an invariant',
      ];
      const { error } = failure('ARGUMENT_INVALID', { argument: 'seed', found, expected });
      throw new SkeinException(error);
    }
    const note = progressNotes();
    const shrunk = await shrink(whole, violation, {
      run,
      onShrink: (_, parts) => note(() => `${parts} faults and clients still fail`),
    });
    if (options.json) printJson(shrunk);
    else showFailure(shrunk, { ...options, scenario: file });
    return 0;
  });

function showReport(report: ScenarioReport, rate: string, flags: SimulationFlags): void {
  const { seeds, failedSeeds, failures, noEffect, unreached, sites, skipped } = report;
  for (const each of failures) showFailure(each, flags);
  if (unreached.length > 0) {
    printLine(`No seed reached ${unreached.length} of ${sites} calls, signals and catch blocks:`);
    printTable(unreached.map(({ at, what }) => [`  ${at}`, what]));
  } else printLine(`The seeds reached all ${sites} calls, signals and catch blocks.`);
  for (const [how, count] of Object.entries(report.failedRuns).sort())
    printLine(`${counted(count, 'run')} failed: ${how}`);
  for (const name of skipped) printLine(`skipped, because a probe needs a live cluster: ${name}`);
  for (const what of noEffect) printLine(red(what));
  const some = failedSeeds.slice(0, SEEDS_SHOWN).join(', ');
  const more = failedSeeds.length > SEEDS_SHOWN ? ', …' : '';
  const failed =
    failedSeeds.length > 0 ? `${failedSeeds.length} failed (${some}${more})` : 'no effect';
  const verdict = report.isPassed ? green('passed') : red(failed);
  printLine(`${bold(counted(seeds, 'seed'))}: ${verdict}, ${rate} seeds per second`);
}

function showFailure(shrunk: ScenarioFailure, flags: SimulationFlags): void {
  const [headline = '', ...details] = describeFailure(shrunk);
  printLine(red(headline));
  for (const line of details) printLine(line);
  const { scenario, nodes, threads, faults, profile, typed = [] } = flags;
  const given = {
    scenario,
    nodes,
    threads,
    for: typed.includes('for') ? `${flags.for}ms` : undefined,
    faults: faults && (faults.join(',') || 'none'),
    profile,
    only: shrunk.only.join(',') || 'none',
  };
  const words = Object.entries(given).flatMap(([name, value]) =>
    value === undefined ? [] : `--${name} ${quoted(String(value))}`,
  );
  printLine(`  npx skein sim replay ${shrunk.seed} ${words.join(' ')}`);
  printLine();
}
