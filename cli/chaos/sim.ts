/**
 * `skein sim`: simulates clusters in virtual time, one per seed. `replay` shows one seed, and
 * `shrink` minimises a failing one.
 */

import { writeFile } from 'node:fs/promises';
import { stringify } from 'yaml';
import {
  applicationFaultIn,
  describeEvent,
  FAULTS,
  type FailedSeed,
  type FaultPlan,
  loadProfile,
  type SimulationOptions,
  type SweepProgress,
  type SweepReport,
  shrink,
  simulate,
  sweep,
  sweepPool,
} from '../../chaos/index.ts';
import { counted, failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { realClock } from '../../host/index.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { warnIfTyped } from '../shared/unused-flags.ts';

export interface SimulationFlags extends GlobalOptions {
  /** Nodes and threads default to the profile's values, or else to 3 and 1. */
  readonly nodes?: number;
  readonly threads?: number;
  /** How long faults are injected, in virtual milliseconds. */
  readonly for: number;
  readonly faults?: readonly string[];
  /** A fault plan file, or the name of a built-in profile. */
  readonly profile?: string;
  /** The file of a scenario, which replaces the built-in workloads. */
  readonly scenario?: string;
}

export interface SimOptions extends SimulationFlags {
  readonly seeds: readonly [first: number, last: number];
  readonly twice: boolean;
  readonly failFast: boolean;
  readonly jobs: number;
  readonly list: boolean;
}

const PROGRESS_MS = 2_000;
const FAILURES_SHOWN = 5;

export async function simCommand(options: SimOptions): Promise<number> {
  const { seeds, json, twice: isTwice, failFast: isToFirst, jobs } = options;
  if (options.list) return listFaults(json);
  const simulation = await simulationOptionsOf(options);
  if (!simulation.ok) return reportError(simulation.error, json);
  const startedMs = realClock.monotonicMs();
  const elapsedMs = (): number => realClock.monotonicMs() - startedMs;
  let reportedMs = 0;
  const [first, last] = seeds;
  const pool = jobs > 1 ? sweepPool(jobs) : undefined;
  const range = { first, last, isTwice, isToFirst, jobs, ...(pool ? { run: pool.run } : {}) };
  const report = await sweep({ ...simulation.value, ...range }, (soFar) => {
    if (elapsedMs() - reportedMs < PROGRESS_MS) return;
    reportedMs = elapsedMs();
    printNote(`${progressOf(soFar, last - first + 1, reportedMs)}`);
  });
  await pool?.close();
  const ms = elapsedMs();
  const ratio = Math.round((report.virtualHours * 3_600_000) / ms);
  const { failed, neverSeen } = report;
  const isGood = failed.length === 0 && neverSeen.length === 0;
  if (json) printJson({ ...report, elapsedMs: Math.round(ms), simulatedPerReal: ratio });
  else show(report, options, ratio);
  return isGood ? 0 : 1;
}

export interface ReplayOptions extends SimulationFlags {
  readonly trace: boolean;
  readonly untilViolation: boolean;
  /** The faults and clients of a scenario that take part. Default: all. */
  readonly only?: readonly string[];
  readonly inspect?: boolean;
}

export async function replayCommand(seed: number, options: ReplayOptions): Promise<number> {
  if (!options.trace)
    warnIfTyped(options, { untilViolation: '--until-violation' }, 'without --trace');
  const simulation = await simulationOptionsOf(options);
  if (!simulation.ok) return reportError(simulation.error, options.json);
  const { lines, violations, seen, transitions, ...facts } = await simulate({
    ...simulation.value,
    seed,
  });
  const at = lines.findIndex((line) => line.includes('VIOLATION'));
  const shown = options.untilViolation && at >= 0 ? lines.slice(0, at + 1) : lines;
  if (options.json) {
    const sets = { seen: [...seen], transitions: [...transitions] };
    printJson({ ...facts, ...sets, violations, ...(options.trace ? { lines: shown } : {}) });
  } else {
    if (options.trace) for (const line of shown) printLine(line);
    printLine(`${bold(`seed ${seed}`)}  ${facts.events} events, hash ${facts.hash.slice(0, 16)}`);
    for (const event of facts.schedule) printLine(`  ${describeEvent(event)}`);
    for (const { invariant, what } of violations) printLine(`  ${red(invariant)}: ${what}`);
    if (violations.length === 0) printLine(`  ${green('no violation')}`);
  }
  return violations.length === 0 ? 0 : 1;
}

export interface ShrinkOptions extends SimulationFlags {
  readonly out?: string;
}

/** Exits with 0 if the seed violates an invariant and a smaller plan was found. */
export async function shrinkCommand(seed: number, options: ShrinkOptions): Promise<number> {
  const { json, out } = options;
  const simulation = await simulationOptionsOf(options);
  if (!simulation.ok) return reportError(simulation.error, json);
  const shrunk = await shrink({ ...simulation.value, seed }, ({ schedule, forMs, runs }) => {
    printNote(`run ${runs}: ${schedule.length} faults in ${forMs} ms still fail`);
  });
  if (!shrunk) {
    const expected = 'a seed that violates an invariant';
    const found = `${seed}, which violates none`;
    return reportError(
      failure('ARGUMENT_INVALID', { argument: 'seed', found, expected }).error,
      json,
    );
  }
  const { schedule, nodes, threads, forMs, workload, invariant, what, runs, from } = shrunk;
  const { steadyState, rollback, verify } = simulation.value.plan ?? {};
  const plan: FaultPlan = {
    version: 1,
    title: `seed ${seed}: ${invariant}`,
    workload,
    ...(steadyState && { steadyState }),
    ...(rollback && { rollback }),
    ...(verify && { verify }),
    faults: schedule.map(({ fault, atMs, forMs, target, service, attributes }) => ({
      fault,
      atMs,
      ...(forMs > 0 ? { forMs } : {}),
      target: { names: [target] },
      ...(service === undefined ? {} : { service }),
      attributes,
    })),
  };
  const text = stringify(plan);
  try {
    if (out !== undefined) await writeFile(out, text);
  } catch (thrown) {
    const reason = reasonOf(thrown);
    return reportError(failure('FILE_UNWRITABLE', { file: out ?? '', reason }).error, json);
  }
  if (json) {
    printJson(shrunk);
    return 0;
  }
  printLine(
    `${bold(`seed ${seed}`)}: reduced ${from} faults to ${schedule.length} in ${runs} runs`,
  );
  printLine(`  ${red(invariant)}: ${what}`);
  if (out === undefined) printLine(text);
  const file = out ?? 'FILE';
  printLine(
    `  npx skein sim replay ${seed} --profile ${file} --nodes ${nodes} --threads ${threads} --for ${forMs}ms`,
  );
  return 0;
}

function listFaults(json: boolean): number {
  const faults = Object.values(FAULTS).map(({ name, title, target, attributes }) => {
    const { properties = {} } = attributes as { readonly properties?: object };
    return { name, title, target, attributes: Object.keys(properties) };
  });
  if (json) printJson(faults);
  else {
    const rows = faults.map(({ name, title, target, attributes }) => [
      bold(name),
      target,
      attributes.length > 0 ? `${title} (${attributes.join(', ')})` : title,
    ]);
    printTable(rows, { header: ['fault', 'target', 'description'] });
  }
  return 0;
}

async function simulationOptionsOf({
  nodes,
  threads,
  for: forMs,
  faults,
  profile,
}: SimulationFlags): Promise<Result<Omit<SimulationOptions, 'seed'>>> {
  const unknown = faults?.find((name) => !Object.hasOwn(FAULTS, name));
  if (unknown !== undefined) {
    const expected = Object.keys(FAULTS).join(', ');
    return failure('ARGUMENT_INVALID', { argument: 'faults', found: unknown, expected });
  }
  const plan = profile === undefined ? success(undefined) : await loadProfile(profile, forMs);
  if (!plan.ok) return plan;
  // The built-in workloads have no tools, replicas or clients.
  const found = applicationFaultIn(faults ? { draw: { faults: [...faults] } } : (plan.value ?? {}));
  if (found !== undefined) {
    const expected = `--scenario FILE, because ${found} acts on an application`;
    return failure('ARGUMENT_INVALID', {
      argument: faults ? 'faults' : 'profile',
      found,
      expected,
    });
  }
  return success({
    forMs,
    nodes,
    threads,
    faults,
    ...(plan.value ? { plan: plan.value } : {}),
  });
}

function progressOf(report: SweepProgress, seeds: number, elapsedMs: number): string {
  const rate = ((report.seeds * 1_000) / elapsedMs).toFixed(1);
  const hours = report.virtualHours.toFixed(1);
  const first = report.failed.slice(0, FAILURES_SHOWN).map(({ seed }) => `seed ${seed}`);
  const which = first.length > 0 ? ` (${first.join(', ')})` : '';
  return `${report.seeds} of ${seeds} seeds, ${rate}/s, ${hours} virtual hours, ${report.failed.length} failed${which}`;
}

function show(report: SweepReport, options: SimOptions, ratio: number): void {
  const { failed, seeds, virtualHours, events, equalHashes, neverSeen, transitions } = report;
  for (const each of failed.slice(0, FAILURES_SHOWN)) showFailure(each, options);
  const words =
    failed.length === 0 ? green('0 violations') : red(`${counted(failed.length, 'seed')} failed`);
  printLine(
    `${bold(counted(seeds, 'seed'))}: ${words}, ${virtualHours.toFixed(1)} virtual hours (${ratio} : 1), ${events} events`,
  );
  if (options.twice) printLine(`  ${equalHashes} of ${seeds} seeds were deterministic`);
  const { taken, all, never } = transitions;
  const missing = never.length > 0 ? `; never: ${never.join(', ')}` : '';
  printLine(`  ${taken} of ${all} actor lifecycle transitions covered${missing}`);
  for (const what of neverSeen) printLine(`  ${red('never seen')}: ${what}`);
}

function showFailure(failed: FailedSeed, options: SimOptions): void {
  const { seed, invariant, what, lines, schedule } = failed;
  printLine(red(`seed ${seed}: ${invariant}: ${what}`));
  for (const event of schedule) printLine(`  ${event}`);
  for (const line of lines) printLine(`  ${line}`);
  const { nodes, threads, for: forMs, faults, profile } = options;
  const count = (name: string, given: number | undefined): string =>
    given === undefined ? '' : `--${name} ${given} `;
  const same = `${count('nodes', nodes)}${count('threads', threads)}--for ${forMs}ms`;
  const only = faults === undefined ? '' : ` --faults ${faults.join(',') || 'none'}`;
  const plan = profile === undefined ? '' : ` --profile ${profile}`;
  printLine(`  npx skein sim replay ${seed} ${same}${only}${plan} --until-violation --trace`);
  printLine(`  npx skein sim shrink ${seed} ${same}${only}${plan}`);
}
