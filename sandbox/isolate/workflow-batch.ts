/**
 * Delivers one batch of activations. All entries are queued on the isolate's thread at once, and each
 * ends when the microtask queue is empty. Those that would begin after the batch's quantum are skipped,
 * and the node sends them again. A backlog therefore holds the host for one quantum and one input.
 * An instance that still has tasks after its entries, such as timer callbacks, then gets further entries.
 */
import type ivm from 'isolated-vm';
import type { Activation, ActivationReport, BatchReport } from '../../contracts/index.ts';
import { inputOfItem } from '../guest/workflow-prelude.ts';
import { commandDigest } from '../protocol/command-digest.ts';
import type { RunFrame } from '../protocol/frames.ts';
import { type SplitJson, splitBytesOf, splitJson } from '../protocol/long-texts.ts';
import { QUANTUM_MS } from './run-limits.ts';

/** The state of one run in the isolate. */
export interface Instance {
  readonly isolate: ivm.Isolate;
  /** Queues a call of the prelude's entry function. */
  readonly enter: (args: readonly unknown[]) => Promise<unknown>;
  /** Runs the top level of the module. */
  readonly load: ivm.Reference;
  readonly release: () => void;
  /** Set in a shared context. It follows the instance's entries, and rejects if its code has not stopped. */
  readonly leave?: () => Promise<unknown>;
  post: (kind: string, text: string) => void;
  isLoaded: boolean;
  inputs: number;
  commands: number;
}

/** What an instance has posted during its activation. */
interface Output {
  readonly commands: string[];
  readonly logs: string[];
  readonly items: [input: number, list: string][];
  status: string;
  /** `busy`: it needs further entries. `late`: the quantum has ended. */
  state: 'idle' | 'busy' | 'late';
  /** The number of inputs that it has accepted, but not given to its code. */
  backlog: number;
  hasExceededLimit: boolean;
}

export type Limit = 'cpu' | 'heap';

const TASKS_AT_ONCE = 256;

export class WorkflowBatch {
  /** The number of inputs and queries that have ended. */
  progress = 0;
  readonly #frame: RunFrame;
  readonly #activations: readonly Activation[];
  readonly #onLimit: (limit: Limit) => void;
  readonly #reports: (ActivationReport | undefined)[];
  /** The activations that have entries queued, in the order of those. */
  readonly #executing = new Set<number>();
  /** Settles when the instances that have asked for further entries so far are done. */
  #lastTurn: Promise<unknown> = Promise.resolve();
  #outputBytes = 0;
  #logBytes = 0;

  constructor(
    frame: RunFrame,
    activations: readonly Activation[],
    onLimit: (limit: Limit) => void,
  ) {
    this.#frame = frame;
    this.#activations = activations;
    this.#onLimit = onLimit;
    this.#reports = activations.map(() => undefined);
  }

  /** Takes the instance of each activation, if the host has it. */
  async execute(instances: readonly (Instance | undefined)[], wallMs: number): Promise<void> {
    const first = instances.find((each) => each !== undefined);
    await Promise.all(
      this.#activations.map(async (_, at) => {
        const instance = instances[at];
        this.#reports[at] = instance
          ? await this.#activate(instance, at, wallMs + QUANTUM_MS, instance === first)
          : null;
      }),
    );
  }

  /** Returns the JSON of the reports, or undefined if it exceeds the output limit. */
  json(): SplitJson | undefined {
    return this.#serialize(this.#reports.map((report) => report ?? null));
  }

  /**
   * Returns the same for a batch that was cut off at a limit. It names the activation that was
   * executing, so that the others do not fail with it.
   */
  jsonAtLimit(limit: Limit): SplitJson | undefined {
    const [culprit] = this.#executing;
    if (culprit === undefined || this.#activations.length === 1) return undefined;
    return this.#serialize(
      this.#activations.map(({ inputs }, at) => {
        if (at === culprit) return limit;
        if (at < culprit && this.#reports[at] !== undefined) return this.#reports[at];
        // The node does not accept that the first activation is deferred whole.
        if (at === 0) return null;
        return { commands: [], logs: [], status: '', deferred: inputs.length };
      }),
    );
  }

  /** Resolves to undefined if the isolate has run out of memory. */
  async #activate(
    instance: Instance,
    at: number,
    untilMs: number,
    isFirst: boolean,
  ): Promise<ActivationReport | undefined> {
    const activation = this.#activations[at] as Activation;
    const { from, inputs, seed, recorded, query } = activation;
    const output = this.#collect(instance, activation);
    const enter = async (...args: unknown[]): Promise<boolean> => {
      const isSkipped = await enterInstance(instance, args);
      if (args[0] !== 'load') this.progress++;
      return isSkipped === true;
    };
    const { outputBytes: bytes, logBytes } = this.#frame.resources;
    const settings = () =>
      JSON.stringify({ seed, atMs: inputs[0]?.[0], bytes, logBytes, recorded });
    // Every batch makes progress, and a module is loaded together with its first input.
    const beginByMs = isFirst ? undefined : untilMs;
    const firstInputByMs = from === 0 ? undefined : beginByMs;
    const queryByMs = inputs.length === 0 ? firstInputByMs : untilMs;
    const askStatus = ['status', query, query === undefined ? undefined : queryByMs, untilMs];
    this.#executing.add(at);
    const [isUnloaded, skipped] = await Promise.all([
      from === 0 && enter('load', instance.load.derefInto(), settings(), beginByMs),
      Promise.all(
        inputs.map(([atMs, json], index) =>
          enter('deliver', atMs, json, index === 0 ? firstInputByMs : untilMs),
        ),
      ),
      enter(...askStatus),
      this.#leave(instance, output),
    ]);
    const isBroken = (): boolean =>
      output.hasExceededLimit ||
      (output.state === 'idle' && output.status === '' && instance.isolate.isDisposed);
    if (output.state === 'busy' && !isBroken()) {
      this.#executing.delete(at);
      this.#lastTurn = this.#lastTurn.then(() => {
        this.#executing.add(at);
        return this.#runTasks(instance, output, askStatus);
      });
      await this.#lastTurn;
    }
    if (isBroken()) return undefined;
    this.#executing.delete(at);
    const { commands, logs, items, status, state, backlog } = output;
    const deferred = skipped.filter(Boolean).length + (state === 'late' ? backlog : 0);
    instance.isLoaded = !isUnloaded;
    instance.inputs += inputs.length - deferred;
    return {
      commands,
      logs,
      status,
      ...(items.length > 0 && { items }),
      ...(state === 'late' && { deferred }),
    };
  }

  /** The tasks of one input share its CPU time, so they do not count as progress. */
  async #runTasks(
    instance: Instance,
    output: Output,
    askStatus: readonly unknown[],
  ): Promise<void> {
    for (let tasks = 0; output.state === 'busy';) {
      const { backlog } = output;
      output.state = 'idle';
      const entries = [...Array.from({ length: tasks }, () => ['task']), askStatus];
      await Promise.all([
        ...entries.map((args) => enterInstance(instance, args)),
        this.#leave(instance, output),
      ]);
      if (output.backlog < backlog) this.progress++;
      tasks = output.backlog < backlog ? 2 : Math.min(2 * tasks + 1, TASKS_AT_ONCE);
    }
    this.progress++;
  }

  /** Code that goes on after its entries would execute as the next instance, so it ends the batch as an endless loop does. */
  #leave({ leave, isolate }: Instance, output: Output): Promise<unknown> | undefined {
    return leave?.().catch(() => this.#exceed(output, isolate.isDisposed ? 'heap' : 'cpu'));
  }

  #exceed(output: Output, limit: Limit): void {
    output.hasExceededLimit = true;
    this.#onLimit(limit);
  }

  /** Returns an object that fills with what the instance posts from now on. */
  #collect(instance: Instance, { recorded, isReplay, member, emitsFrom = Infinity }: Activation) {
    const { resources, members } = this.#frame;
    const { log } = members?.[member ?? 0] ?? this.#frame;
    const output: Output = {
      commands: [],
      logs: [],
      items: [],
      status: '',
      state: 'idle',
      backlog: 0,
      hasExceededLimit: false,
    };
    instance.post = (kind, text) => {
      if (kind === 'limit') return this.#exceed(output, 'heap');
      if (kind === 'busy' || kind === 'late')
        return void Object.assign(output, { state: kind, backlog: Number(text) });
      if (kind === 'log') {
        if (isReplay || !log) return;
        this.#logBytes += text.length;
        if (this.#logBytes <= resources.outputBytes) output.logs.push(text);
        return;
      }
      const input = inputOfItem(kind);
      if (input >= 0) return input < emitsFrom ? undefined : this.#addItem(output, input, text);
      const kept =
        kind === 'command' && ++instance.commands <= recorded ? commandDigest(text) : text;
      this.#outputBytes += kept.length + 4;
      if (this.#outputBytes > resources.outputBytes) return;
      if (kind === 'status') output.status = kept;
      else output.commands.push(kept);
    };
    return output;
  }

  #addItem({ items }: Output, input: number, json: string): void {
    this.#outputBytes += json.length + 1;
    if (this.#outputBytes > this.#frame.resources.outputBytes) return;
    const last = items.at(-1);
    if (last?.[0] === input) last[1] += `,${json}`;
    else items.push([input, json]);
  }

  /** Log lines that do not fit beside the commands are dropped, so that they fail no workflow. */
  #serialize(reports: readonly BatchReport[]): SplitJson | undefined {
    const { outputBytes } = this.#frame.resources;
    const fitting = (each: readonly BatchReport[]): SplitJson | undefined => {
      const json = splitJson(each);
      return splitBytesOf(json) <= outputBytes ? json : undefined;
    };
    if (this.#outputBytes > outputBytes) return undefined;
    return fitting(reports) ?? fitting(reports.map(withoutLogs));
  }
}

const enterInstance = (instance: Instance, args: readonly unknown[]): Promise<unknown> =>
  instance.enter(args).catch((thrown: unknown) => instance.post('log', unhandledLine(thrown)));

const LINES_DROPPED = '["warn","log lines were dropped: they exceed the output limit",null]';

const withoutLogs = (report: BatchReport): BatchReport =>
  typeof report !== 'string' && report?.logs.length ? { ...report, logs: [LINES_DROPPED] } : report;

/** The code may await a rejected promise after a later input, so this is only a warning. */
function unhandledLine(thrown: unknown): string {
  const reason = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : String(thrown);
  const message = `a promise was rejected before anything awaited it: ${reason.slice(0, 500)}`;
  return JSON.stringify(['warn', message.toWellFormed(), null]);
}
