/**
 * `skein chaos`: injects self-expiring faults into running nodes, and reports their effect on
 * requests and runs.
 */

import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { ControlRun } from '../../api/control/client.ts';
import {
  type ExperimentOptions,
  type FaultProfile,
  faultProfiles,
  type PreparedExperiment,
  prepareExperiment,
  reportName,
  runExperiment,
  stopFaults,
} from '../../api/experiments/index.ts';
import { describeEvent, liveSchedule, plannedId, targetIn } from '../../chaos/index.ts';
import { failure, type Result, resultOf, success, valueIn } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { nodeDirsIn } from '../../runtime/data-directory/index.ts';
import { readInput } from '../shared/input.ts';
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
import { remoteOf } from '../shared/remote.ts';
import { printTable, timedLine } from '../shared/table.ts';
import { warnIfTyped } from '../shared/unused-flags.ts';
import { userName } from '../shared/user-name.ts';
import type { ChaosOptions, ChaosStopOptions } from './options.ts';
import {
  BLOCKED_NOTE,
  confirm,
  NOW_BLOCKED_NOTE,
  quoted,
  showSchedule,
  stopOnSignal,
} from './preview.ts';
import { checkRemotely, runRemotely, stopRemotely } from './remote.ts';
import { outcomeOfReport, phaseStatistics, showOutcome } from './reports.ts';

/** The input of the default workload. */
const GREETING = '{"name":"you"}';

/** A remote cluster lists only the profiles that it can run. */
async function listProfiles(): Promise<Result<readonly FaultProfile[]>> {
  const remote = remoteOf();
  if (!remote) return success(await faultProfiles());
  type Plan = {
    readonly name: string;
    readonly title: string;
    readonly isSingle: boolean;
    readonly needsScenario?: boolean;
  };
  const listed = await remote.call<{ readonly plans: readonly Plan[] }>('GET', '/v1/fault-plans');
  if (!listed.ok) return listed;
  const plans = listed.value.plans.filter(({ isSingle }) => !isSingle);
  return success(
    plans.map(({ name, title, needsScenario = false }) => ({
      name,
      title,
      isLive: true,
      needsScenario,
    })),
  );
}

export async function chaosListCommand({ json }: GlobalOptions): Promise<number> {
  const listed = await listProfiles();
  if (!listed.ok) return reportError(listed.error, json);
  const profiles = listed.value;
  if (json) printJson(profiles);
  else
    printTable(
      profiles.map(({ name, title, isLive, needsScenario }) => [
        bold(name),
        `${title}${isLive ? '' : ' (`skein sim` only)'}${needsScenario ? ' (needs a scenario)' : ''}`,
      ]),
      { header: ['profile', 'description'], fit: 'wrap' },
    );
  if (!json)
    printNote(
      'A single fault, such as disk-full, also works as a profile. List them: skein sim --list',
    );
  return 0;
}

export async function chaosRunCommand(
  profile: string | undefined,
  options: ChaosOptions,
): Promise<number> {
  if (profile === undefined) {
    const expected = 'a profile or a fault (see skein chaos ls), or --scenario FILE';
    const { error } = failure('ARGUMENT_INVALID', { argument: 'profile', found: 'none', expected });
    return reportError(error, options.json);
  }
  const workload = { run: '--run', input: '--input', expect: '--expect' };
  if (options.rate === 0) warnIfTyped(options, workload, 'with --rate 0, which starts no runs');
  const remote = remoteOf();
  if (remote) return runRemotely(remote, profile, options);
  const done = await resultOf(async () => {
    const wanted = { ...options, profile, forMs: options.for, figures: options.with };
    const ready = valueIn(await prepareExperiment(options.data, wanted));
    const load = await loadOf(options, profile);
    valueIn(await confirmExperiment(ready, options));
    const stop = stopOnSignal('Press Ctrl-C again to exit now and let them expire.');
    return conduct(options, { wanted, ready, load, stop });
  });
  if (!done.ok) return reportError(done.error, options.json);
  return done.value.report.verdict === 'passed' ? 0 : 1;
}

/** @throws SkeinException if the workload or its input cannot be read. */
export async function loadOf(
  options: ChaosOptions,
  profile: string,
): Promise<ExperimentOptions['load']> {
  const { requestOf } = await import('../runs/run.ts');
  const { rate, input = options.run === 'hello' ? GREETING : undefined } = options;
  const asked = valueIn(await requestOf(options.run, [], input, options.data));
  const request = rate === 0 ? asked : valueIn(await withRequestedGrants(asked, options));
  const expected = valueIn(await readInput(options.expect, '--expect'));
  const [name = 'plan'] = /[A-Za-z0-9][\w-]{0,60}/.exec(basename(profile)) ?? [];
  return { run: { ...request, labels: { experiment: name } }, rate, expected };
}

/** Grants the workload its declared capabilities as `skein run` does. One that declares none stays as it is. */
async function withRequestedGrants(
  request: ControlRun,
  { data, json, yes = false }: ChaosOptions,
): Promise<Result<ControlRun>> {
  if (request.target.kind !== 'skill') return success(request);
  const { findManifest } = await import('../skills/describe.ts');
  const { requestedCapabilities } = await import('../skills/consent.ts');
  const manifest = await findManifest(request.target.skill, data);
  const requested = manifest.ok ? requestedCapabilities(manifest.value, request.input) : {};
  if (Object.keys(requested).length === 0) return success(request);
  return (await import('../runs/run.ts')).withGrants(request, { data, json, yes });
}

/** Shows the schedule, and asks whether to inject it. */
export function confirmExperiment(
  ready: PreparedExperiment,
  options: ChaosOptions,
): Promise<Result<void>> {
  if (options.json) for (const note of ready.notes) printNote(note);
  else showReady(ready);
  return confirm(
    ready.nodes.map(({ name }) => name),
    options,
  );
}

/** Runs an experiment, and prints its progress and its outcome. */
export async function conduct(
  options: ChaosOptions,
  parts: Pick<ExperimentOptions, 'wanted' | 'ready' | 'load' | 'stop' | 'scenario' | 'typed'>,
): ReturnType<typeof runExperiment> {
  const { json } = options;
  const startedMs = realPorts.clock.monotonicMs();
  const { report, folder } = await runExperiment({
    name: reportName(parts.wanted.profile, realPorts.clock.wallMs()),
    dataDir: options.data,
    typed: asTyped(options),
    by: userName(),
    tell: (text) => printNote(timedLine(realPorts.clock.monotonicMs() - startedMs, text)),
    ...parts,
  });
  if (json)
    printJson({
      ...report,
      samples: undefined,
      runs: phaseStatistics(report, 'run'),
      turns: phaseStatistics(report, 'turn'),
      asks: phaseStatistics(report, 'ask'),
    });
  else showOutcome(outcomeOfReport(report));
  if (folder.ok) printNote(`Report: ${join(folder.value, 'report.md')} (with a chart next to it)`);
  else printNote(`warning: the report was not written: ${folder.error.message}`);
  return { report, folder };
}

/**
 * Prints the fault schedule and checks that the cluster can take it, without injecting anything.
 */
export async function chaosCheckCommand(profile: string, options: ChaosOptions): Promise<number> {
  const remote = remoteOf();
  if (remote) return checkRemotely(remote, profile, options);
  const wanted = { ...options, profile, forMs: options.for, figures: options.with };
  const ready = await prepareExperiment(options.data, wanted);
  if (!ready.ok) return reportError(ready.error, options.json);
  const { seed, nodes, isBarred, notes } = ready.value;
  const schedule = liveSchedule(ready.value, nodes);
  if (options.json)
    printJson({ seed, nodes: nodes.map(({ name, id }) => ({ name, id })), schedule, notes });
  else {
    showReady(ready.value);
    if (isBarred) printNote(BLOCKED_NOTE);
  }
  return 0;
}

/** Reconstructs the workload flags as they were typed, for the report. */
function asTyped({ run, input, expect, rate, typed = [] }: ChaosOptions): string {
  const given = { run, input, expect, rate };
  return Object.entries(given)
    .filter(([name]) => typed.includes(name))
    .map(([name, value]) => ` --${name} ${quoted(String(value))}`)
    .join('');
}

function showReady(ready: PreparedExperiment): void {
  const { plan, seed, nodes, notes } = ready;
  const names = Object.fromEntries(nodes.map(({ name }, at) => [plannedId(at), name]));
  const lines = liveSchedule(ready, nodes).map((event) =>
    describeEvent({ ...event, target: targetIn({ nodes: names }, event.target) }),
  );
  showSchedule({ title: plan.title, seed, nodes: Object.values(names), lines, notes });
}

/**
 * Removes all faults from the cluster and blocks new ones. For the local nodes it needs neither NATS
 * nor the supervisor.
 */
export async function chaosStopCommand(options: ChaosStopOptions): Promise<number> {
  const remote = remoteOf();
  if (remote) return stopRemotely(remote, options);
  const { data, json, unblock } = options;
  if (!existsSync(nodeDirsIn(data)[0] ?? data)) {
    const reason = "the directory does not exist; pass the nodes' data directory with --data DIR";
    return reportError(failure('NODE_UNREACHABLE', { endpoint: data, reason }).error, json);
  }
  const results = await stopFaults(data, { by: userName(), isLifted: unblock === true });
  const isDone = results.every(({ isSilent }) => !isSilent);
  if (json) printJson(results);
  else {
    for (const { name, state, isSilent } of results)
      printLine(`${name}: ${isSilent ? red(state) : green(state)}`);
    if (!unblock) printNote(NOW_BLOCKED_NOTE);
  }
  return isDone ? 0 : 1;
}
