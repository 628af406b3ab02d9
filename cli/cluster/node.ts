/** `skein node`: runs one cluster node, standalone or under a group supervisor. */

import { ControlClient, startControlServer } from '../../api/index.ts';
import {
  type ByteStream,
  errorOf,
  type Result,
  type Settings,
  type SkeinError,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import { isContained, limitHeapGrowth, openParentPipe, realPorts } from '../../host/index.ts';
import { groupDirOf } from '../../runtime/data-directory/index.ts';
import type { NodeEndpoints, SkeinNode } from '../../runtime/index.ts';
import { type FromNode, lineOf, readToNode, type ToNode } from '../../supervisor/index.ts';
import {
  checkHttpFlags,
  checkHttpPort,
  gatewayDefaults,
  startGatewayProcess,
} from '../gateway/gateway-process.ts';
import type { HttpFlags } from '../gateway/http-flags.ts';
import { settingFlags, settingsAmong } from '../shared/flags.ts';
import { SHORT_GRACE, startLocalNode } from '../shared/local-node.ts';
import {
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { warnIfTyped } from '../shared/unused-flags.ts';
import { warnOfJoinSettings } from './unused-settings.ts';

export interface NodeCommandOptions extends GlobalOptions, Settings, HttpFlags {
  readonly supervised?: boolean;
}

/**
 * How often status changes are reported. An unchanged status is sent less often, as a heartbeat.
 */
const FACTS_MS = 250;
const UNCHANGED_MS = 1_000;
/** How long a node without a supervisor gets to shut down gracefully. */
const ORPHAN_MS = 10_000;
const UNSUPERVISED_MS = 600_000;

export async function nodeCommand(options: NodeCommandOptions): Promise<number> {
  const parent = options.supervised ? openParentPipe() : undefined;
  if (parent && !parent.ok) return reportError(parent.error, options.json);
  const link = parent && new SupervisorLink(parent.value, options.unsupervised ?? UNSUPERVISED_MS);
  const fail = (error: SkeinError): number => {
    link?.send({ kind: 'failed', error });
    return reportError(error, options.json);
  };
  // A node of a group inherits the supervisor's variables, but the supervisor serves the API.
  const http: HttpFlags = link ? {} : options;
  const checked = checkHttpFlags(http);
  if (!checked.ok) return fail(checked.error);
  if (!link) {
    warnOfJoinSettings(options, options);
    warnIfTyped(options, settingFlags('unsupervised'), 'outside a node group');
  }
  // The supervisor gets the cause. The node's log has the details.
  process.on('uncaughtExceptionMonitor', (thrown) => {
    if (!isContained()) link?.send({ kind: 'failed', error: errorOf(thrown) });
  });
  const started = await start(options, http, link).catch((thrown: unknown) => ({
    ok: false as const,
    error: errorOf(thrown),
  }));
  if (!started.ok) return fail(started.error);
  const node = started.value;
  for (const note of node.recovered) printNote(`recovered: ${note}`);
  if (link) link.begin(node);
  else await printReady(node, options);
  limitHeapGrowth();
  await node.ended;
  await node.close();
  return 0;
}

async function openEndpoints(
  node: SkeinNode,
  data: string,
  http: HttpFlags,
  link: SupervisorLink | undefined,
): Promise<Result<NodeEndpoints>> {
  const control = await startControlServer(node, data, () => link?.next());
  if (!control.ok) return control;
  if (link) node.faults.holdRestartsWith((forMs) => holdRestart(data, node.id, forMs));
  const gateway = await startGatewayProcess({ ...http, data }, node);
  const close = async (): Promise<void> => {
    await gateway?.close();
    await control.value.close();
  };
  return success({ httpUrl: gateway?.url, hasLogin: http.loginFile !== undefined, close });
}

/** Asks the supervisor to keep this node down for the duration of an injected fault. */
async function holdRestart(dataDir: string, node: string, forMs: number): Promise<void> {
  const group = groupDirOf(dataDir);
  if (group) await new ControlClient(group).post(`/v1/nodes/${node}/hold`, { forMs });
}

function start(
  options: NodeCommandOptions,
  http: HttpFlags,
  link: SupervisorLink | undefined,
): Promise<Result<SkeinNode>> {
  const isPlain = !options.json && process.stderr.isTTY === true;
  return startLocalNode({
    dataDir: options.data,
    settings: { ...(!link && gatewayDefaults(options)), ...settingsAmong(options) },
    isMember: true,
    endsByInterrupt: true,
    isSupervised: link !== undefined,
    keepsRules: true,
    precondition: () => checkHttpPort(http),
    openEndpoints: (node) => openEndpoints(node, options.data, http, link),
    log: { level: options.log ?? 'info', format: isPlain ? 'plain' : 'json' },
    onPhase: (phase) => {
      if (link) link.send({ kind: 'phase', ...phase });
      else if (options.json) printJson({ phase });
      else printLine(`${green('up')} ${phase.name} (${Math.round(phase.elapsedMs)} ms)`);
    },
  });
}

async function printReady(node: SkeinNode, options: NodeCommandOptions): Promise<void> {
  const { json, data } = options;
  const status = await node.status();
  const { key = '', name: cluster = '' } = status.cluster ?? {};
  const { id, httpUrl, metricsUrl } = node;
  if (json)
    return printJson({
      ready: { node: id, pid: process.pid, dataDir: data, cluster, key, httpUrl, metricsUrl },
    });
  if (metricsUrl) printLine(`Metrics: ${metricsUrl}`);
  if (httpUrl) printLine(`HTTP API and console: ${httpUrl}`);
  const { isReady, reasons } = status.readiness;
  const state = isReady ? 'is ready' : 'is running';
  printLine(
    `Node ${node.id} ${state} in cluster ${cluster}, with data in ${data}. Press Ctrl-C to stop.`,
  );
  if (!isReady) printNote(`warning: the node is not ready: ${reasons.join('; ')}`);
}

/**
 * The node's side of the supervisor protocol. If the supervisor disappears, the node keeps working
 * for a while and waits for a new one.
 */
class SupervisorLink {
  readonly #unsupervisedMs: number;
  readonly #startedMs = realPorts.clock.monotonicMs();
  /** Undefined while there is no supervisor. */
  #supervisor: ByteStream | undefined;
  #orphanTimer: TimerHandle | undefined;
  #node: SkeinNode | undefined;
  #isStopping = false;
  #lastFacts = '';
  #lastFactsMs = 0;

  constructor(pipe: ByteStream, unsupervisedMs: number) {
    this.#unsupervisedMs = unsupervisedMs;
    this.#listenTo(pipe);
  }

  send(message: FromNode): void {
    this.#supervisor?.write(lineOf(message));
  }

  begin(node: SkeinNode): void {
    this.#node = node;
    this.#sendReady(node);
    this.#sendFacts(node);
  }

  /**
   * Returns a handler that attaches a new supervisor, or undefined if the node cannot accept one.
   */
  next(): ((supervisor: ByteStream) => void) | undefined {
    const node = this.#node;
    if (!node || this.#supervisor || this.#isStopping) return undefined;
    return (supervisor) => {
      this.#orphanTimer?.cancel();
      node.system.log.info('supervisor reconnected');
      this.#listenTo(supervisor);
      this.#sendReady(node);
      this.#lastFacts = '';
    };
  }

  #listenTo(supervisor: ByteStream): void {
    this.#supervisor = supervisor;
    const read = readToNode((message) => this.#receive(message));
    supervisor.onData((bytes) => {
      if (!read(bytes)) supervisor.close();
    });
    supervisor.onClose(() => {
      this.#supervisor = undefined;
      if (this.#isStopping) this.#scheduleForcedExit();
      else this.#awaitSupervisor();
    });
  }

  #awaitSupervisor(): void {
    const forMs = this.#unsupervisedMs;
    if (!this.#node || forMs === 0) return this.#endAlone();
    this.#node.system.log.warn('supervisor lost, waiting for a new one', {
      forMs,
    });
    this.#orphanTimer = realPorts.timers.after(forMs, () => this.#endAlone());
  }

  #endAlone(): void {
    this.#scheduleForcedExit();
    this.#end();
  }

  /** Forces an exit if the shutdown hangs, because no supervisor is left to do that. */
  #scheduleForcedExit(): void {
    realPorts.timers.after(ORPHAN_MS, () => process.exit(1));
  }

  #sendReady(node: SkeinNode): void {
    const upMs = realPorts.clock.monotonicMs() - this.#startedMs;
    this.send({ kind: 'ready', node: node.id, upMs });
  }

  #receive(message: ToNode): void {
    if (message.kind === 'stop') this.#end();
    else if (message.kind === 'resume') this.#node?.resume();
    else if (message.kind === 'down') this.#node?.alerts.hear(message.nodes);
    else void this.#drain(message.timeoutMs);
  }

  async #drain(timeoutMs: number): Promise<void> {
    const drained = await this.#node?.drain({ timeoutMs });
    if (drained?.ok) this.send({ kind: 'drained', report: drained.value });
    else if (drained) this.send({ kind: 'not-drained', error: drained.error });
  }

  /** A node that is still starting exits immediately. Sandbox hosts exit when their pipe closes. */
  #end(): void {
    this.#isStopping = true;
    if (!this.#node) process.exit(0);
    void this.#node.close(SHORT_GRACE);
  }

  #sendFacts(node: SkeinNode): void {
    if (this.#isStopping) return;
    const facts = node.facts();
    const text = JSON.stringify(facts);
    const nowMs = realPorts.clock.monotonicMs();
    if (text !== this.#lastFacts || nowMs - this.#lastFactsMs >= UNCHANGED_MS) {
      this.send({ kind: 'facts', facts });
      this.#lastFactsMs = nowMs;
    }
    this.#lastFacts = text;
    realPorts.timers.after(FACTS_MS, () => this.#sendFacts(node));
  }
}
