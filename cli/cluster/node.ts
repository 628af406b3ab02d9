/** `skein node`: one node that joins a cluster; by itself, or as a process of a group whose supervisor it answers to. */
import { startControlServer } from '../../api/index.ts';
import {
  type ByteStream,
  errorOf,
  type Result,
  type Settings,
  type SkeinError,
  type TimerHandle,
} from '../../contracts/index.ts';
import { openParentPipe, realPorts } from '../../host/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { type FromNode, lineOf, readToNode, type ToNode } from '../../supervisor/index.ts';
import { settingsAmong } from '../shared/flags.ts';
import { startLocalNode } from '../shared/local-node.ts';
import {
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';

export interface NodeCommandOptions extends GlobalOptions, Settings {
  readonly supervised?: boolean;
}

/** Changes are told so soon; without any it says once in a while that it lives. */
const FACTS_MS = 250;
const UNCHANGED_MS = 1_000;
/** A node that ends because its supervisor is gone has so long to do it in order. */
const ORPHAN_MS = 10_000;
const UNSUPERVISED_MS = 600_000;

export async function nodeCommand(options: NodeCommandOptions): Promise<number> {
  const parent = options.supervised ? openParentPipe() : undefined;
  if (parent && !parent.ok) return reportError(parent.error, options.json);
  const supervision =
    parent && new Supervision(parent.value, options.unsupervised ?? UNSUPERVISED_MS);
  const fail = (error: SkeinError): number => {
    supervision?.say({ kind: 'failed', error });
    return reportError(error, options.json);
  };
  // Whoever reads its log sees more; the supervisor is told why at least.
  process.once('uncaughtExceptionMonitor', (thrown) =>
    supervision?.say({ kind: 'failed', error: errorOf(thrown) }),
  );
  const started = await start(options, supervision).catch((thrown: unknown) => ({
    ok: false as const,
    error: errorOf(thrown),
  }));
  if (!started.ok) return fail(started.error);
  const node = started.value;
  for (const note of node.recovered) printNote(`recovered: ${note}`);
  const control = await startControlServer(node, options.data, () => supervision?.next());
  if (!control.ok) {
    await node.close();
    return fail(control.error);
  }
  if (supervision) supervision.begin(node);
  else await sayReady(node, options);
  await node.ended;
  await control.value.close();
  await node.close();
  return 0;
}

function start(
  options: NodeCommandOptions,
  supervision: Supervision | undefined,
): Promise<Result<SkeinNode>> {
  const isPlain = !options.json && process.stderr.isTTY === true;
  return startLocalNode({
    dataDir: options.data,
    settings: settingsAmong(options),
    isMember: true,
    endsByInterrupt: true,
    isSupervised: supervision !== undefined,
    keepsRules: true,
    log: { level: options.log ?? 'info', format: isPlain ? 'plain' : 'json' },
    onPhase: (phase) => {
      if (supervision) supervision.say({ kind: 'phase', ...phase });
      else if (options.json) printJson({ phase });
      else printLine(`${green('up')} ${phase.name} (${Math.round(phase.elapsedMs)} ms)`);
    },
  });
}

async function sayReady(node: SkeinNode, options: NodeCommandOptions): Promise<void> {
  const { json, data } = options;
  const { key = '', name: cluster = '' } = (await node.status()).cluster ?? {};
  if (json)
    return printJson({ ready: { node: node.id, pid: process.pid, dataDir: data, cluster, key } });
  printLine(`node ${node.id} is up for cluster ${cluster}; data in ${data}. Ctrl-C ends it.`);
}

/** Tells the supervisor how the node is, and does what it orders. When it is gone the node works on for a while, and waits for the next. */
class Supervision {
  readonly #unsupervisedMs: number;
  readonly #bornMs = realPorts.clock.monotonicMs();
  /** Undefined: its supervisor is gone. */
  #supervisor: ByteStream | undefined;
  #patience: TimerHandle | undefined;
  #node: SkeinNode | undefined;
  #isOver = false;
  #told = '';
  #toldMs = 0;

  constructor(pipe: ByteStream, unsupervisedMs: number) {
    this.#unsupervisedMs = unsupervisedMs;
    this.#listenTo(pipe);
  }

  say(message: FromNode): void {
    this.#supervisor?.write(lineOf(message));
  }

  begin(node: SkeinNode): void {
    this.#node = node;
    this.#sayReady(node);
    this.#tellFacts(node);
  }

  /** What takes the next supervisor, unless there is one. */
  next(): ((supervisor: ByteStream) => void) | undefined {
    const node = this.#node;
    if (!node || this.#supervisor || this.#isOver) return undefined;
    return (supervisor) => {
      this.#patience?.cancel();
      node.system.log.info('the node has a supervisor again');
      this.#listenTo(supervisor);
      this.#sayReady(node);
      this.#told = '';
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
      if (this.#isOver) this.#endSoon();
      else this.#workOn();
    });
  }

  #workOn(): void {
    const forMs = this.#unsupervisedMs;
    if (!this.#node || forMs === 0) return this.#endAlone();
    this.#node.system.log.warn(
      'the supervisor is gone: the node works on, and waits for the next',
      {
        forMs,
      },
    );
    this.#patience = realPorts.timers.after(forMs, () => this.#endAlone());
  }

  #endAlone(): void {
    this.#endSoon();
    this.#end();
  }

  /** Nobody is there to end it when something holds it up. */
  #endSoon(): void {
    realPorts.timers.after(ORPHAN_MS, () => process.exit(1));
  }

  #sayReady(node: SkeinNode): void {
    const upMs = realPorts.clock.monotonicMs() - this.#bornMs;
    this.say({ kind: 'ready', node: node.id, upMs });
  }

  #receive(message: ToNode): void {
    if (message.kind === 'stop') this.#end();
    else if (message.kind === 'resume') this.#node?.resume();
    else if (message.kind === 'down') this.#node?.alerts.hear(message.nodes);
    else void this.#drain(message.timeoutMs);
  }

  async #drain(timeoutMs: number): Promise<void> {
    const drained = await this.#node?.drain({ timeoutMs });
    if (drained?.ok) this.say({ kind: 'drained', report: drained.value });
    else if (drained) this.say({ kind: 'not-drained', error: drained.error });
  }

  /** Sandbox hosts die with the pipe to this process, so a node that is still starting leaves at once. */
  #end(): void {
    this.#isOver = true;
    if (!this.#node) process.exit(0);
    void this.#node.close();
  }

  #tellFacts(node: SkeinNode): void {
    if (this.#isOver) return;
    const facts = node.facts();
    const text = JSON.stringify(facts);
    const nowMs = realPorts.clock.monotonicMs();
    if (text !== this.#told || nowMs - this.#toldMs >= UNCHANGED_MS) {
      this.say({ kind: 'facts', facts });
      this.#toldMs = nowMs;
    }
    this.#told = text;
    realPorts.timers.after(FACTS_MS, () => this.#tellFacts(node));
  }
}
