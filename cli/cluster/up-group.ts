/** `skein up --nodes N` and `skein up -f cluster.yaml`: runs node processes under a supervisor. */

import { join, resolve } from 'node:path';
import { ControlClient, startGroupServer } from '../../api/index.ts';
import {
  counted,
  ERROR_TABLE,
  failure,
  type Result,
  type Settings,
  sleep,
  success,
} from '../../contracts/index.ts';
import { NODE_FEATURES } from '../../features/index.ts';
import {
  endNoted,
  isProcessAlive,
  notedIn,
  realPorts,
  SUPERVISOR_FILE,
  signalProcess,
  trimHeapWhenIdle,
} from '../../host/index.ts';
import { VERSION } from '../../host/package-file.ts';
import {
  equalNodes,
  GroupOperator,
  type GroupStatus,
  type RunningGroup,
  readClusterFile,
  type StartGroupOptions,
  startGroupWith,
} from '../../ops/index.ts';
import { StartAttempt } from '../../runtime/data-directory/index.ts';
import type { GroupEvent } from '../../supervisor/index.ts';
import { checkHttpPort, gatewayDefaults, startGatewayProcess } from '../gateway/gateway-process.ts';
import { settingsAmong } from '../shared/flags.ts';
import { TERM_DRAIN_MS } from '../shared/local-node.ts';
import {
  bold,
  formatDuration,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { asJson } from '../shared/report.ts';
import { onStopSignal } from '../shared/stop-signals.ts';
import { printTable } from '../shared/table.ts';
import { Timeline } from '../shared/timeline.ts';
import { startFeatureMonitors } from './feature-monitors.ts';
import { startChecks } from './startup-checks.ts';
import { warnOfJoinSettings } from './unused-settings.ts';
import type { UpOptions } from './up-options.ts';

type GroupPlan = Pick<StartGroupOptions, 'settings' | 'nodes' | 'file'>;

/**
 * `kept` are the rules carried over from the last start, and `before` are the nodes of that start.
 */
export async function upGroupCommand(
  options: UpOptions,
  kept: Settings,
  before: readonly string[],
): Promise<number> {
  const plan = await planOf(options, kept, VERSION);
  if (!plan.ok) return reportError(plan.error, options.json);
  warnOfJoinSettings(options, plan.value.settings ?? {});
  const taken = await new ControlClient(options.data).get<{ readonly pid: number }>('/v1/status');
  const pidFile = join(options.data, SUPERVISOR_FILE);
  if (taken.ok) {
    const { pid } = taken.value;
    const left = options.takeOver
      ? await requestHandover(pid, options.data)
      : failure('NODE_RUNNING', { dataDir: options.data, pid });
    if (!left.ok) return reportError(left.error, options.json);
  } else if (taken.error.code === 'NODE_UNRESPONSIVE') {
    // The supervisor hangs, while its nodes keep working.
    if (!options.takeOver || !endNoted(pidFile)) return reportError(taken.error, options.json);
    const ended = await waitForExit(() => notedIn(pidFile) === undefined, options.data);
    if (!ended.ok) return reportError(ended.error, options.json);
    printNote('Killed the unresponsive supervisor.');
  } else {
    // A supervisor that takes over does not check the port: failing would abandon running nodes.
    const port = await checkHttpPort(options);
    if (!port.ok) {
      new StartAttempt(options.data, realPorts.clock).failed(port.error.code);
      return reportError(port.error, options.json);
    }
  }
  const names = plan.value.nodes.map(({ name }) => name);
  const dropped = before.filter((name) => !names.includes(name));
  if (dropped.length > 0)
    printNote(
      `warning: ${dropped.join(', ')} ran last time but will not start, so runs and skills stored only there are unavailable`,
    );
  const timeline = new Timeline('up', options);
  const group = await start(plan.value, options, timeline);
  if (!group.ok) {
    await timeline.report('failed', asJson({ error: group.error }));
    return reportError(group.error, options.json);
  }
  const operator = new GroupOperator(group.value, VERSION);
  let isLeft = false;
  const left = operator.left.then(() => {
    isLeft = true;
  });
  const interrupted = Promise.race([interruption(group.value), left]);
  const code = await serve(group.value, operator, { options, timeline, interrupted });
  if (isLeft) {
    printNote('Another supervisor is taking over. The nodes keep running.');
    await group.value.leave();
    const release = await operator.left;
    if (release !== undefined) execRelease(release);
    return 0;
  }
  await group.value.stop();
  return code;
}

/**
 * Replaces this process with the same command from another release, so that the terminal or systemd
 * sees no exit.
 */
function execRelease(release: string): void {
  const { execPath, execArgv, argv, env } = process;
  const args = [execPath, ...execArgv, join(release, 'bin/skein.js'), ...argv.slice(2)];
  process.execve?.(execPath, args, env);
}

const HANDOVER_MS = 20_000;
const POLL_MS = 50;

/**
 * Asks the supervisor to hand over its nodes, and waits for it to exit. Fails with
 * NODE_UNREACHABLE, or OVERLOADED during a redeploy.
 */
async function requestHandover(pid: number, dataDir: string): Promise<Result<void>> {
  const left = await new ControlClient(dataDir).post<void>('/v1/leave', {});
  return left.ok ? waitForExit(() => !isProcessAlive(pid), dataDir) : left;
}

/** Polls until the supervisor has exited. Fails with NODE_UNREACHABLE on timeout. */
async function waitForExit(isOver: () => boolean, endpoint: string): Promise<Result<void>> {
  const { clock, timers } = realPorts;
  const untilMs = clock.monotonicMs() + HANDOVER_MS;
  while (!isOver()) {
    if (clock.monotonicMs() > untilMs)
      return failure('NODE_UNREACHABLE', { endpoint, reason: 'the supervisor did not exit' });
    await sleep(timers, POLL_MS);
  }
  return success(undefined);
}

/**
 * Plans the nodes from a cluster file, or as identical nodes. Flags and variables override the
 * file.
 */
async function planOf(
  options: UpOptions,
  kept: Settings,
  version: string,
): Promise<Result<GroupPlan>> {
  const { file, nodes } = options;
  const given = settingsAmong(options);
  const defaults = gatewayDefaults(options);
  if (file === undefined)
    return success({ settings: { ...defaults, ...kept, ...given }, nodes: equalNodes(nodes ?? 1) });
  if (nodes !== undefined) {
    const argument = '--nodes';
    const found = 'both --nodes and --file';
    return failure('ARGUMENT_INVALID', { argument, found, expected: 'only one of them' });
  }
  const plan = await readClusterFile(file, version);
  if (!plan.ok) return plan;
  const settings = { ...defaults, ...plan.value.settings, ...given };
  return success({ ...plan.value, settings, file: resolve(file) });
}

async function start(
  plan: GroupPlan,
  options: UpOptions,
  timeline: Timeline,
): Promise<Result<RunningGroup>> {
  const isPlain = !options.json && process.stderr.isTTY === true;
  const group = await startGroupWith(NODE_FEATURES, {
    ...plan,
    dataDir: options.data,
    logFormat: isPlain ? 'plain' : 'json',
    onEvent: (event) => noteEvent(timeline, event),
    takeOver: (dataDir) => new ControlClient(dataDir).takeOver(),
  });
  if (group.ok) timeline.note('nats', { detail: group.value.nats });
  return group;
}

function noteEvent(timeline: Timeline, event: GroupEvent): void {
  const { name } = event;
  if (event.kind === 'phase') {
    const detail = `${event.phase} (${Math.round(event.phaseMs)} ms)`;
    return timeline.note(`${name} phase`, { detail });
  }
  const isBad = event.state === 'failed' || event.state === 'waiting';
  const detail = event.detail ?? (event.state === 'ready' ? (event.node ?? undefined) : undefined);
  timeline.note(`${name} ${event.state}`, {
    ok: !isBad,
    detail,
  });
}

/**
 * Ctrl-C stops the group gracefully, and SIGTERM drains it first. A second signal kills all nodes.
 */
function interruption(group: RunningGroup): Promise<void> {
  const { promise, resolve: interrupted } = Promise.withResolvers<void>();
  onStopSignal(async (signal, isAgain) => {
    const { supervisor } = group;
    if (isAgain) {
      // The nodes would otherwise wait for NATS, which exits too. Their runs resume at the next
      // start.
      for (const { pid } of supervisor.nodes()) if (pid !== null) signalProcess(pid, 'SIGKILL');
      process.exit(signal === 'SIGINT' ? 130 : 143);
    }
    const isDrained = signal === 'SIGTERM';
    printNote(`${isDrained ? 'Draining' : 'Stopping'}. Press Ctrl-C again to stop immediately.`);
    const working = supervisor.nodes().filter(({ state }) => isDrained && state === 'ready');
    const drained = working.map(({ name }) => supervisor.drain(name, TERM_DRAIN_MS));
    for (const result of await Promise.all(drained))
      if (!result.ok) printNote(`${result.error.message}`);
    void group.stop();
    interrupted();
  });
  return promise;
}

interface Serving {
  readonly options: UpOptions;
  readonly timeline: Timeline;
  readonly interrupted: Promise<void>;
}

async function serve(
  group: RunningGroup,
  operator: GroupOperator,
  { options, timeline, interrupted }: Serving,
): Promise<number> {
  const control = await startGroupServer(operator, options.data, realPorts, NODE_FEATURES);
  if (!control.ok) return reportError(control.error, options.json);
  const opening = startGatewayProcess(options);
  const isOver = await Promise.race([
    group.supervisor.settled().then(() => false),
    interrupted.then(() => true),
  ]);
  const gateway = await opening;
  const status = operator.status();
  const down = status.nodes.filter(({ state }) => state !== 'ready');
  const isWhole = down.length === 0;
  const readyMs = isWhole ? timeline.elapsedMs() : null;
  const report = await timeline.report(
    isWhole ? 'done' : 'failed',
    asJson({ ...status, readyMs, error: down[0]?.error ?? null }),
  );
  let code = 0;
  // The group keeps running as long as at least one node has started.
  if (isOver) code = 130;
  else if (down.length < status.nodes.length) {
    printReady(status, { options, elapsedMs: timeline.elapsedMs(), report, url: gateway?.url });
    if (group.nodeBefore !== undefined)
      printNote(`The single node that used ${options.data} is now ${group.nodeBefore}.`);
    if (group.takenOver.length > 0)
      printNote(
        `Adopted ${group.takenOver.join(', ')}, still running with their old settings. To apply the new ones: skein redeploy`,
      );
    const stopMonitors = startFeatureMonitors(options.data);
    const stopTrimming = trimHeapWhenIdle();
    const stopChecks = startChecks(options, timeline);
    await interrupted;
    stopChecks();
    stopTrimming();
    stopMonitors();
  } else if (down[0]?.error) code = reportError(down[0].error, options.json);
  await gateway?.close();
  await control.value.close();
  return code;
}

function printReady(
  status: GroupStatus,
  details: {
    options: UpOptions;
    elapsedMs: number;
    report: string | undefined;
    url: string | undefined;
  },
): void {
  const { options, elapsedMs, report, url } = details;
  const { cluster, nats, pid, nodes: all } = status;
  const nodes = all.filter(({ state }) => state === 'ready');
  const down = all.filter(({ state }) => state !== 'ready');
  if (options.json) {
    const ids = nodes.map(({ name, node, pid: nodePid, dataDir }) => ({
      name,
      node,
      pid: nodePid,
      dataDir,
    }));
    const ready = { cluster, nats, pid, dataDir: options.data, nodes: ids, report: report ?? null };
    const failed = down.map(({ name, error }) => ({ name, error }));
    return printJson({ ready: { ...ready, ...(down.length > 0 ? { down: failed } : {}) } });
  }
  printLine();
  printLine(
    bold(
      `cluster ${cluster}: ${down.length > 0 ? `${nodes.length} of ${all.length} nodes are` : counted(nodes.length, 'node is', 'nodes are')} ready after ${formatDuration(elapsedMs)}`,
    ),
  );
  printTable(
    nodes.map((each) => [each.name, `${each.node}`, `process ${each.pid}`, each.dataDir]),
    { indent: 2 },
  );
  for (const { name, state, error } of down) {
    printLine(`  ${red(`${name} is down`)}: ${error?.message ?? state}`);
    if (error) printLine(`    ${ERROR_TABLE[error.code].advice}`);
  }
  if (url !== undefined) printLine(`  HTTP API: ${url}`);
  if (report !== undefined) printLine(`  Report: ${report}`);
  const data = options.data === '.skein' ? '' : ` --data ${options.data}`;
  printLine('Next, in another terminal:');
  printLine(`  skein${data} status --watch`);
  printLine(`  skein${data} run hello --input '{"name":"you"}'`);
  printLine(`  skein${data} redeploy`);
  printLine('Press Ctrl-C to stop all nodes.');
}
