/**
 * Keeps the live instances of one workflow package and tenant. Each has its own context, so runs share
 * no variables and no globals. They share one isolate and its memory limit. An instance is only a
 * cache, which the node rebuilds from the run's history when it is missing.
 */
import type ivm from 'isolated-vm';
import type { Activation, ActivationBatch, ActivationReport } from '../../contracts/index.ts';
import { addon } from '../addon.ts';
import { WORKFLOW_PRELUDE } from '../guest/workflow-prelude.ts';
import { commandDigest } from '../protocol/command-digest.ts';
import type { Ending, RunFrame } from '../protocol/frames.ts';
import type { RunEnd } from './guest-run.ts';
import { SKILL_FILE, type Skill, scriptOf } from './module-as-script.ts';
import type { Realm } from './realm.ts';
import type { RealmPool } from './realm-pool.ts';
import { type HostMeters, watchLimits } from './run-limits.ts';

export interface WorkflowInstancesOptions extends HostMeters {
  readonly realms: RealmPool;
}

interface Program {
  readonly realm: Realm;
  readonly source: string;
  readonly prelude: ivm.Script;
  readonly script: ivm.Script;
}

interface Instance {
  readonly context: ivm.Context;
  readonly enter: ivm.Reference;
  /** Runs the top level of the module. */
  readonly load: ivm.Reference;
  post: (kind: string, text: string) => void;
  inputs: number;
  commands: number;
}

const INSTANCES_MAX = 256;
const IDLE_MS = 2;

export class WorkflowInstances {
  readonly #options: WorkflowInstancesOptions;
  /** The instances, least recently used first. */
  readonly #instances = new Map<string, Instance>();
  #program: Program | undefined;
  /** A context that no code of the package has run in yet. */
  #spare: Instance | undefined;
  #isBusy = false;
  #wasRefusedMemory = false;
  #outputBytes = 0;
  #logBytes = 0;

  constructor(options: WorkflowInstancesOptions) {
    this.#options = options;
  }

  /** Executes a batch. After a `limit` ending, guest code may still be running. */
  async run(frame: RunFrame & Skill): Promise<RunEnd> {
    const { clock, timers, residentBytes, processCpuMs } = this.#options;
    const batch = frame.input as unknown as ActivationBatch;
    this.#isBusy = true;
    const program = await this.#programFor(frame);
    const startMs = processCpuMs();
    const cpuMs = (): number => processCpuMs() - startMs;
    const endWith = (ending: Ending, outputJson?: string): RunEnd => {
      const limitTouched = ending.kind === 'limit';
      return { ending, outputJson, cpuMs: cpuMs(), heapBytes: 0, limitTouched };
    };
    if ('kind' in program) return endWith(program);
    const limit = Promise.withResolvers<'cpu' | 'wall' | 'heap'>();
    program.realm.onFatalError = () => limit.resolve('heap');
    const { resources } = frame;
    const watch = watchLimits({ clock, timers, residentBytes, resources, cpuMs }, limit.resolve);
    const executed = this.#execute(program, batch, frame).catch((): 'heap' => 'heap');
    const reports = await Promise.race([executed, limit.promise]).finally(watch.stop);
    if (typeof reports === 'string') return endWith({ kind: 'limit', limit: reports });
    if (program.realm.isolate.isDisposed || this.#wasRefusedMemory)
      return endWith({ kind: 'limit', limit: 'heap' });
    this.#isBusy = false;
    timers.after(IDLE_MS, () => this.#prepareSpare(program));
    const json =
      this.#outputBytes > resources.outputBytes
        ? undefined
        : jsonOf(reports, resources.outputBytes);
    if (json === undefined || Buffer.byteLength(json) > resources.outputBytes)
      return endWith({ kind: 'output-too-large', unit: 'bytes' });
    return endWith({ kind: 'value', value: null }, json);
  }

  async #programFor(frame: RunFrame & Skill): Promise<Program | Ending> {
    const { memoryMiB } = frame.resources;
    const known = this.#program;
    const isFit = known?.source === frame.source && known.realm.memoryMiB === memoryMiB;
    if (isFit) return known;
    known?.realm.isolate.dispose();
    this.#instances.clear();
    this.#program = this.#spare = undefined;
    const realm = await this.#options.realms.take(memoryMiB, frame);
    const { isolate } = realm;
    try {
      // Source that parses as a module cannot break out of the script's wrapper function.
      await isolate.compileModule(frame.source, SKILL_FILE);
      const wrapped = scriptOf(frame);
      if (!wrapped) throw new Error('its source is not a bundled workflow');
      const script = await isolate.compileScript(wrapped.text, wrapped.origin);
      const prelude = isolate.compileScriptSync(WORKFLOW_PRELUDE, { filename: 'skein:prelude' });
      this.#program = { realm, source: frame.source, prelude, script };
      return this.#program;
    } catch (thrown) {
      if (!isolate.isDisposed) isolate.dispose();
      return { kind: 'refused', reason: String(Object(thrown).message).slice(0, 1_000) };
    }
  }

  /** Rejects if the isolate has run out of memory. */
  async #execute(program: Program, batch: ActivationBatch, frame: RunFrame) {
    for (const id of batch.released) this.#release(id);
    this.#outputBytes = this.#logBytes = 0;
    this.#wasRefusedMemory = false;
    // Creating a context waits for the isolate, so all are created before any code is queued.
    const instances = batch.activations.map((each) => this.#instanceFor(each, program));
    const reports = await Promise.all(
      batch.activations.map((activation, at) => {
        const instance = instances[at];
        return instance ? this.#activate(instance, activation, frame) : null;
      }),
    );
    for (const id of this.#instances.keys())
      if (this.#instances.size > INSTANCES_MAX) this.#release(id);
      else break;
    return reports;
  }

  #instanceFor({ instance: id, from }: Activation, program: Program): Instance | undefined {
    let instance = this.#instances.get(id);
    if (from === 0) {
      this.#release(id);
      instance = this.#spare ?? createInstance(program);
      this.#spare = undefined;
    }
    if (instance?.inputs !== from) return undefined;
    this.#instances.delete(id);
    this.#instances.set(id, instance);
    return instance;
  }

  /** Queues all entries on the isolate's thread. Each ends when the microtask queue is empty. */
  async #activate(
    instance: Instance,
    { from, inputs, seed, recorded, isReplay, query }: Activation,
    { resources, log }: RunFrame,
  ): Promise<ActivationReport> {
    const report = { commands: [] as string[], logs: [] as string[], status: '' };
    instance.post = (kind, text) => {
      this.#wasRefusedMemory ||= kind === 'limit';
      if (kind === 'limit' || (kind === 'log' && (isReplay || !log))) return;
      if (kind === 'log') {
        this.#logBytes += text.length;
        if (this.#logBytes <= resources.outputBytes) report.logs.push(text);
        return;
      }
      const kept =
        kind === 'command' && ++instance.commands <= recorded ? commandDigest(text) : text;
      this.#outputBytes += kept.length + 4;
      if (this.#outputBytes > resources.outputBytes) return;
      if (kind === 'status') report.status = kept;
      else report.commands.push(kept);
    };
    const enter = (...args: unknown[]): Promise<unknown> =>
      instance.enter
        .apply(undefined, args as never[])
        .catch((thrown: unknown) => instance.post('log', unhandledLine(thrown)));
    const { outputBytes: bytes, logBytes } = resources;
    const settings = JSON.stringify({ seed, atMs: inputs[0]?.[0], bytes, logBytes, recorded });
    instance.inputs += inputs.length;
    await Promise.all([
      from === 0 && enter('load', instance.load.derefInto(), settings),
      ...inputs.map(([atMs, json]) => enter('deliver', atMs, json)),
      enter('status', query),
    ]);
    return report;
  }

  #release(id: string): void {
    const instance = this.#instances.get(id);
    if (!instance) return;
    this.#instances.delete(id);
    for (const handle of [instance.enter, instance.load, instance.context]) handle.release();
  }

  #prepareSpare(program: Program): void {
    if (this.#isBusy || this.#spare || this.#program !== program) return;
    try {
      this.#spare = createInstance(program);
    } catch {
      // The isolate has no memory left, which the next batch reports.
    }
  }
}

function createInstance({ realm: { isolate }, prelude, script }: Program): Instance {
  const context = isolate.createContextSync();
  const post = new addon.Callback((kind: string, text: string) => instance.post(kind, text), {
    ignored: true,
  });
  const enclose = prelude.runSync(context, { reference: true }) as ivm.Reference;
  const instance: Instance = {
    context,
    enter: enclose.applySync(undefined, [post], { result: { reference: true } }) as ivm.Reference,
    load: script.runSync(context, { reference: true }) as ivm.Reference,
    post: () => undefined,
    inputs: 0,
    commands: 0,
  };
  enclose.release();
  return instance;
}

/** Log lines that do not fit beside the commands are dropped, so that they fail no workflow. */
function jsonOf(reports: readonly ActivationReport[], bytes: number): string {
  const json = JSON.stringify(reports);
  if (Buffer.byteLength(json) <= bytes) return json;
  return JSON.stringify(
    reports.map((each) => (each?.logs.length ? { ...each, logs: [LINES_DROPPED] } : each)),
  );
}
const LINES_DROPPED = '["warn","log lines were dropped: they exceed the output limit",null]';

/** The code may await a rejected promise after a later input, so this is only a warning. */
function unhandledLine(thrown: unknown): string {
  const reason = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : String(thrown);
  const message = `a promise was rejected before anything awaited it: ${reason.slice(0, 500)}`;
  return JSON.stringify(['warn', message.toWellFormed(), null]);
}
