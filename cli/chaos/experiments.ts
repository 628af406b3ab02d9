/**
 * `skein chaos`: injects self-expiring faults into running nodes, and reports their effect on
 * requests and runs.
 */

import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import {
  faultProfiles,
  type PreparedExperiment,
  prepareExperiment,
  reportName,
  runExperiment,
  stopFaults,
} from '../../api/experiments/index.ts';
import {
  describeEvent,
  type LiveNode,
  liveSchedule,
  plannedId,
  targetIn,
} from '../../chaos/index.ts';
import { failure, type Result, success } from '../../contracts/index.ts';
import { nodeDirsIn } from '../../data-directory/index.ts';
import { realPorts } from '../../host/index.ts';
import { askUser } from '../shared/confirm.ts';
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
  wrap,
} from '../shared/output.ts';
import { onStopSignal } from '../shared/stop-signals.ts';
import { printTable, timedLine } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';
import { phaseStatistics, showReport } from './reports.ts';

export interface ChaosOptions extends GlobalOptions {
  readonly seed?: number;
  /** How long faults are injected, in milliseconds. */
  readonly for: number;
  /** The target of a single fault: `n2`, `n2/t1` or `n1>n2`. */
  readonly target?: string;
  /** The parameters of a single fault, such as `status=429`. */
  readonly with?: readonly string[];
  /** The workload, in any form that `skein run` accepts. */
  readonly run: string;
  readonly input?: string;
  readonly rate: number;
  /** The expected result as JSON. A run with any other result counts as failed. */
  readonly expect?: string;
  readonly yes?: boolean;
}

/** The input of the default workload. */
const GREETING = '{"name":"you"}';

export async function chaosListCommand({ json }: GlobalOptions): Promise<number> {
  const profiles = await faultProfiles();
  if (json) printJson(profiles);
  else
    printTable(
      profiles.map(({ name, title, isLive }) => [
        bold(name),
        isLive ? title : `${title} (\`skein sim\` only)`,
      ]),
      { header: ['profile', 'description'], fit: 'wrap' },
    );
  if (!json)
    printNote(
      'A single fault, such as disk-full, also works as a profile. List them: skein sim --list',
    );
  return 0;
}

export async function chaosRunCommand(profile: string, options: ChaosOptions): Promise<number> {
  const { json, for: forMs, rate } = options;
  const wanted = { ...options, profile, forMs, figures: options.with };
  const ready = await prepareExperiment(options.data, wanted);
  if (!ready.ok) return reportError(ready.error, json);
  const { requestOf } = await import('../runs/run.ts');
  const { input = options.run === 'hello' ? GREETING : undefined } = options;
  const request = await requestOf(options.run, [], input, options.data);
  if (!request.ok) return reportError(request.error, json);
  const expected = await readInput(options.expect, '--expect');
  if (!expected.ok) return reportError(expected.error, json);
  if (!json) showReady(ready.value);
  const agreed = await confirm(ready.value.nodes, options);
  if (!agreed.ok) return reportError(agreed.error, json);
  const [name = 'plan'] = /[A-Za-z0-9][\w-]{0,60}/.exec(basename(profile)) ?? [];
  const run = { ...request.value, labels: { experiment: name } };
  const stop = new AbortController();
  onStopSignal((_, isAgain) => {
    if (isAgain) process.exit(130);
    printNote(
      'Stopping and removing all faults. Press Ctrl-C again to exit now and let them expire.',
    );
    stop.abort(userName());
  });
  const startedMs = realPorts.clock.monotonicMs();
  const tell = (text: string): void =>
    printNote(timedLine(realPorts.clock.monotonicMs() - startedMs, text));
  const { report, folder } = await runExperiment({
    name: reportName(profile, realPorts.clock.wallMs()),
    dataDir: options.data,
    wanted,
    ready: ready.value,
    load: { run, rate, expected: expected.value },
    typed: asTyped(options),
    by: userName(),
    tell,
    stop: stop.signal,
  });
  if (json)
    printJson({
      ...report,
      samples: undefined,
      runs: phaseStatistics(report, 'run'),
      asks: phaseStatistics(report, 'ask'),
    });
  else showReport(report);
  if (folder.ok) printNote(`Report: ${join(folder.value, 'report.md')} (with a chart next to it)`);
  else printNote(`warning: the report was not written: ${folder.error.message}`);
  return report.verdict === 'passed' ? 0 : 1;
}

/**
 * Prints the fault schedule and checks that the cluster can take it, without injecting anything.
 */
export async function chaosCheckCommand(profile: string, options: ChaosOptions): Promise<number> {
  const wanted = { ...options, profile, forMs: options.for, figures: options.with };
  const ready = await prepareExperiment(options.data, wanted);
  if (!ready.ok) return reportError(ready.error, options.json);
  const { seed, nodes, isBarred } = ready.value;
  const schedule = liveSchedule(ready.value, nodes);
  if (options.json)
    printJson({ seed, nodes: nodes.map(({ name, id }) => ({ name, id })), schedule });
  else {
    showReady(ready.value);
    if (isBarred)
      printNote(
        'Fault injection is blocked on these nodes. To allow it: skein chaos stop --unblock',
      );
  }
  return 0;
}

/** Reconstructs the workload flags as they were typed, for the report. */
function asTyped({ run, input, expect, rate, typed = [] }: ChaosOptions): string {
  const given = { run, input, expect, rate };
  return Object.entries(given)
    .filter(([name]) => typed.includes(name))
    .map(
      ([name, value]) => ` --${name} ${/^[\w./@:-]+$/.test(String(value)) ? value : `'${value}'`}`,
    )
    .join('');
}

async function confirm(
  nodes: readonly LiveNode[],
  { yes, data }: Pick<ChaosOptions, 'yes' | 'data'>,
): Promise<Result<void>> {
  if (yes) return success(undefined);
  const what = `faults on ${nodes.map(({ name }) => name).join(', ')} of ${data}`;
  if (process.stdin.isTTY !== true)
    return failure('ARGUMENT_INVALID', {
      argument: '--yes',
      found: 'no terminal for a confirmation prompt',
      expected: `--yes to confirm ${what}`,
    });

  if (await askUser([], 'Inject these faults? [y/N] ')) return success(undefined);
  return failure('RUN_CANCELLED', { reason: `you declined ${what}` });
}

const SHOWN_MAX = 20;

function showReady(ready: PreparedExperiment): void {
  const { plan, seed, nodes } = ready;
  const schedule = liveSchedule(ready, nodes);
  const names = Object.fromEntries(nodes.map(({ name }, at) => [plannedId(at), name]));
  printLine(`${bold(plan.title)}, seed ${seed}, on ${nodes.map(({ name }) => name).join(', ')}`);
  for (const event of schedule.slice(0, SHOWN_MAX)) {
    const target = targetIn({ nodes: names }, event.target);
    printLine(`  ${wrap(describeEvent({ ...event, target }), 4)}`);
  }
  if (schedule.length > SHOWN_MAX) printLine(`  and ${schedule.length - SHOWN_MAX} more`);
}

export interface ChaosStopOptions extends GlobalOptions {
  readonly unblock?: boolean;
}

/**
 * Removes all faults from these nodes and blocks new ones. It needs neither NATS nor the
 * supervisor.
 */
export async function chaosStopCommand({ data, json, unblock }: ChaosStopOptions): Promise<number> {
  if (!existsSync(nodeDirsIn(data)[0] ?? data)) {
    const reason = "the directory does not exist; pass the nodes' data directory with --data DIR";
    return reportError(failure('NODE_UNREACHABLE', { endpoint: data, reason }).error, json);
  }
  const results = await stopFaults(data, { by: userName(), isLifted: unblock === true });
  const isDone = results.every(({ isSilent }) => !isSilent);
  if (json) printJson(results);
  else {
    for (const { folder, state, isSilent } of results)
      printLine(`${folder}: ${isSilent ? red(state) : green(state)}`);
    if (!unblock) printNote('New faults are blocked. To allow them: skein chaos stop --unblock');
  }
  return isDone ? 0 : 1;
}
