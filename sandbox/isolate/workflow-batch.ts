/**
 * Delivers one batch of activations. All entries are queued on the isolate's thread at once, and each
 * ends when the microtask queue is empty. Those that would begin after the batch's quantum are skipped,
 * and the node sends them again. A backlog therefore holds the host for one quantum and one input.
 */
import type ivm from 'isolated-vm';
import type { Activation, ActivationReport, BatchReport } from '../../contracts/index.ts';
import { commandDigest } from '../protocol/command-digest.ts';
import type { RunFrame } from '../protocol/frames.ts';
import { QUANTUM_MS } from './run-limits.ts';

/** The context of one run. */
export interface Instance {
  readonly isolate: ivm.Isolate;
  readonly context: ivm.Context;
  readonly enter: ivm.Reference;
  /** Runs the top level of the module. */
  readonly load: ivm.Reference;
  post: (kind: string, text: string) => void;
  isLoaded: boolean;
  inputs: number;
  commands: number;
}

export class WorkflowBatch {
  /** The number of inputs and queries that have ended. */
  progress = 0;
  readonly #frame: RunFrame;
  readonly #activations: readonly Activation[];
  readonly #onOutOfMemory: () => void;
  readonly #reports: (ActivationReport | undefined)[];
  #outputBytes = 0;
  #logBytes = 0;

  constructor(frame: RunFrame, activations: readonly Activation[], onOutOfMemory: () => void) {
    this.#frame = frame;
    this.#activations = activations;
    this.#onOutOfMemory = onOutOfMemory;
    this.#reports = activations.map(() => undefined);
  }

  /** Takes the instance of each activation, if the host has it. */
  async execute(instances: readonly (Instance | undefined)[], wallMs: number): Promise<void> {
    const first = instances.find((each) => each !== undefined);
    await Promise.all(
      this.#activations.map(async (activation, at) => {
        const instance = instances[at];
        this.#reports[at] = instance
          ? await this.#activate(instance, activation, wallMs + QUANTUM_MS, instance === first)
          : null;
      }),
    );
  }

  /** Returns the JSON of the reports, or undefined if it exceeds the output limit. */
  json(): string | undefined {
    return this.#serialize(this.#reports.map((report) => report ?? null));
  }

  /**
   * Returns the same for a batch that was cut off at a limit. It names the activation that was
   * executing, so that the others do not fail with it.
   */
  jsonAtLimit(limit: 'cpu' | 'heap'): string | undefined {
    const culprit = this.#reports.indexOf(undefined);
    if (culprit < 0 || this.#activations.length === 1) return undefined;
    return this.#serialize(
      this.#activations.map(({ inputs }, at) => {
        if (at < culprit) return this.#reports[at] ?? null;
        if (at === culprit) return limit;
        return { commands: [], logs: [], status: '', deferred: inputs.length };
      }),
    );
  }

  /** Resolves to undefined if the isolate has run out of memory. */
  async #activate(
    instance: Instance,
    activation: Activation,
    untilMs: number,
    isFirst: boolean,
  ): Promise<ActivationReport | undefined> {
    const { from, inputs, seed, recorded, query } = activation;
    const output = this.#collect(instance, activation);
    const enter = async (...args: unknown[]): Promise<boolean> => {
      const isSkipped = await instance.enter
        .apply(undefined, args as never[])
        .catch((thrown: unknown) => instance.post('log', unhandledLine(thrown)));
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
    const [isUnloaded, skipped, isUnfinished] = await Promise.all([
      from === 0 && enter('load', instance.load.derefInto(), settings(), beginByMs),
      Promise.all(
        inputs.map(([atMs, json], at) =>
          enter('deliver', atMs, json, at === 0 ? firstInputByMs : untilMs),
        ),
      ),
      enter('status', query, undefined, query === undefined ? undefined : queryByMs),
    ]);
    const { isOutOfMemory, ...report } = output;
    if (isOutOfMemory) return undefined;
    const deferred = skipped.filter(Boolean).length;
    instance.isLoaded = !isUnloaded;
    instance.inputs += inputs.length - deferred;
    if (isUnfinished) return { ...report, deferred };
    return report.status === '' && instance.isolate.isDisposed ? undefined : report;
  }

  /** Returns an object that fills with what the instance posts from now on. */
  #collect(instance: Instance, { recorded, isReplay }: Activation) {
    const { resources, log } = this.#frame;
    const output = {
      commands: [] as string[],
      logs: [] as string[],
      status: '',
      isOutOfMemory: false,
    };
    instance.post = (kind, text) => {
      if (kind === 'limit') {
        output.isOutOfMemory = true;
        return this.#onOutOfMemory();
      }
      if (kind === 'log') {
        if (isReplay || !log) return;
        this.#logBytes += text.length;
        if (this.#logBytes <= resources.outputBytes) output.logs.push(text);
        return;
      }
      const kept =
        kind === 'command' && ++instance.commands <= recorded ? commandDigest(text) : text;
      this.#outputBytes += kept.length + 4;
      if (this.#outputBytes > resources.outputBytes) return;
      if (kind === 'status') output.status = kept;
      else output.commands.push(kept);
    };
    return output;
  }

  /** Log lines that do not fit beside the commands are dropped, so that they fail no workflow. */
  #serialize(reports: readonly BatchReport[]): string | undefined {
    const { outputBytes } = this.#frame.resources;
    const fitting = (each: readonly BatchReport[]): string | undefined => {
      const json = JSON.stringify(each);
      return Buffer.byteLength(json) <= outputBytes ? json : undefined;
    };
    if (this.#outputBytes > outputBytes) return undefined;
    return fitting(reports) ?? fitting(reports.map(withoutLogs));
  }
}

const LINES_DROPPED = '["warn","log lines were dropped: they exceed the output limit",null]';

const withoutLogs = (report: BatchReport): BatchReport =>
  typeof report !== 'string' && report?.logs.length ? { ...report, logs: [LINES_DROPPED] } : report;

/** The code may await a rejected promise after a later input, so this is only a warning. */
function unhandledLine(thrown: unknown): string {
  const reason = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : String(thrown);
  const message = `a promise was rejected before anything awaited it: ${reason.slice(0, 500)}`;
  return JSON.stringify(['warn', message.toWellFormed(), null]);
}
