/** `skein chaos`: faults on the nodes that run, undone by themselves, with a report of what they did to answers and runs. */

import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import {
  carryOut,
  faultProfiles,
  type ReadyExperiment,
  readyExperiment,
  reportName,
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
import { realPorts } from '../../host/index.ts';
import { nodeDirsIn } from '../../runtime/index.ts';
import {
  bold,
  dim,
  folded,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { onStopSignal } from '../shared/stop-signals.ts';
import { userName } from '../shared/user-name.ts';
import { figures, showReport } from './reports.ts';

export interface ChaosOptions extends GlobalOptions {
  readonly seed?: number;
  /** Milliseconds with faults. */
  readonly for: number;
  /** Of a plan that is a single fault, as the cluster names its nodes: `n2`, `n2/t1`, `n1>n2`. */
  readonly target?: string;
  /** Its figures: `status=429`. */
  readonly with?: readonly string[];
  /** What runs meanwhile: as `skein run` takes it. */
  readonly run: string;
  readonly input?: string;
  readonly rate: number;
  /** JSON: any other value of a run is a failure. */
  readonly expect?: string;
  readonly yes?: boolean;
}

/** What runs when nothing else is said. */
const GREETING = '{"name":"you"}';

// --- which there are ------------------------------------------------------------------------------------------------

export async function chaosListCommand({ json }: GlobalOptions): Promise<number> {
  const profiles = await faultProfiles();
  if (json) printJson(profiles);
  else
    for (const { name, title, isLive } of profiles)
      printLine(
        `${bold(name.padEnd(22))} ${folded(isLive ? title : `${title} (in \`skein sim\` alone)`, 23)}`,
      );
  if (!json) printNote('or a single fault for all of the time, as disk-full: skein sim --list');
  return 0;
}

// --- an experiment --------------------------------------------------------------------------------------------------

export async function chaosRunCommand(profile: string, options: ChaosOptions): Promise<number> {
  const { json, for: forMs, rate } = options;
  const wanted = { ...options, profile, forMs, figures: options.with };
  const ready = await readyExperiment(options.data, wanted);
  if (!ready.ok) return reportError(ready.error, json);
  const { readInput, requestOf } = await import('../runs/run.ts');
  const { input = options.run === 'hello' ? GREETING : undefined } = options;
  const request = await requestOf(options.run, [], input, options.data);
  if (!request.ok) return reportError(request.error, json);
  const expected = await readInput(options.expect, '--expect');
  if (!expected.ok) return reportError(expected.error, json);
  if (!json) showReady(ready.value);
  const agreed = await agree(ready.value.nodes, options);
  if (!agreed.ok) return reportError(agreed.error, json);
  const [name = 'plan'] = /[A-Za-z0-9][\w-]{0,60}/.exec(basename(profile)) ?? [];
  const run = { ...request.value, labels: { experiment: name } };
  const stop = new AbortController();
  onStopSignal((_, isAgain) => {
    if (isAgain) process.exit(130);
    printNote(
      'stopping: all faults are undone first; Ctrl-C again leaves them to end by themselves',
    );
    stop.abort(userName());
  });
  const startedMs = realPorts.clock.monotonicMs();
  const tell = (what: string): void => {
    const at = `${((realPorts.clock.monotonicMs() - startedMs) / 1_000).toFixed(1)} s`;
    printNote(`${dim(at.padStart(8))}  ${folded(what, 10)}`);
  };
  const { report, folder } = await carryOut({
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
      runs: figures(report, 'run'),
      asks: figures(report, 'ask'),
    });
  else showReport(report);
  if (folder.ok) printNote(`report: ${join(folder.value, 'report.md')}, picture beside it`);
  else printNote(`no report: ${folder.error.message}`);
  return report.verdict === 'passed' ? 0 : 1;
}

/** What would be done to whom, and whether the cluster bears it now; nothing is done. */
export async function chaosCheckCommand(profile: string, options: ChaosOptions): Promise<number> {
  const wanted = { ...options, profile, forMs: options.for, figures: options.with };
  const ready = await readyExperiment(options.data, wanted);
  if (!ready.ok) return reportError(ready.error, options.json);
  const { seed, nodes, isBarred } = ready.value;
  const schedule = liveSchedule(ready.value, nodes);
  if (options.json)
    printJson({ seed, nodes: nodes.map(({ name, id }) => ({ name, id })), schedule });
  else {
    showReady(ready.value);
    if (isBarred) printNote('these nodes take no faults until `skein chaos stop --lift`');
  }
  return 0;
}

/** The flags that make the load what it was. */
function asTyped({ run, input, expect, rate, typed = [] }: ChaosOptions): string {
  const given = { run, input, expect, rate };
  return Object.entries(given)
    .filter(([name]) => typed.includes(name))
    .map(
      ([name, value]) => ` --${name} ${/^[\w./@:-]+$/.test(String(value)) ? value : `'${value}'`}`,
    )
    .join('');
}

async function agree(
  nodes: readonly LiveNode[],
  { yes, data }: Pick<ChaosOptions, 'yes' | 'data'>,
): Promise<Result<void>> {
  if (yes) return success(undefined);
  const what = `faults on ${nodes.map(({ name }) => name).join(', ')} of ${data}`;
  if (process.stdin.isTTY !== true)
    return failure('ARGUMENT_INVALID', {
      argument: '--yes',
      found: 'no terminal to ask you on',
      expected: `--yes, which says that you want ${what}`,
    });
  const { askUser } = await import('../runs/plan-consent.ts');
  if (await askUser([], 'Break them? [y/N] ')) return success(undefined);
  return failure('RUN_CANCELLED', { reason: `you said no: ${what}` });
}

// --- what people see ------------------------------------------------------------------------------------------------

const SHOWN_MAX = 20;

function showReady(ready: ReadyExperiment): void {
  const { plan, seed, nodes } = ready;
  const schedule = liveSchedule(ready, nodes);
  const names = Object.fromEntries(nodes.map(({ name }, at) => [plannedId(at), name]));
  printLine(`${bold(plan.title)}, seed ${seed}, on ${nodes.map(({ name }) => name).join(', ')}`);
  for (const event of schedule.slice(0, SHOWN_MAX)) {
    const target = targetIn({ nodes: names }, event.target);
    printLine(`  ${folded(describeEvent({ ...event, target }), 4)}`);
  }
  if (schedule.length > SHOWN_MAX) printLine(`  and ${schedule.length - SHOWN_MAX} more`);
}

// --- the switch -----------------------------------------------------------------------------------------------------

export interface ChaosStopOptions extends GlobalOptions {
  readonly lift?: boolean;
}

/** Ends all faults on these nodes and bars new ones, without NATS and without the supervisor. */
export async function chaosStopCommand({ data, json, lift }: ChaosStopOptions): Promise<number> {
  if (!existsSync(nodeDirsIn(data)[0] ?? data)) {
    const reason = 'there is no such folder; --data DIR names that of your nodes';
    return reportError(failure('NODE_UNREACHABLE', { endpoint: data, reason }).error, json);
  }
  const told = await stopFaults(data, { by: userName(), isLifted: lift === true });
  const isDone = told.every(({ isSilent }) => !isSilent);
  if (json) printJson(told);
  else {
    for (const { folder, state, isSilent } of told)
      printLine(`${folder}: ${isSilent ? red(state) : green(state)}`);
    if (!lift) printNote('new faults are refused until `skein chaos stop --lift`');
  }
  return isDone ? 0 : 1;
}
