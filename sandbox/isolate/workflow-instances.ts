/**
 * Keeps the live instances of a tenant's workflow package or deployment. Each has its own context, so
 * runs share no variables and no globals. They share one isolate and its memory limit. An instance is
 * only a cache, which the node rebuilds from the run's history when it is missing.
 */
import type ivm from 'isolated-vm';
import type { Activation, ActivationBatch } from '../../contracts/index.ts';
import { addon } from '../addon.ts';
import { WORKFLOW_PRELUDE } from '../guest/workflow-prelude.ts';
import type { Ending, RunFrame } from '../protocol/frames.ts';
import type { SplitJson } from '../protocol/long-texts.ts';
import type { RunEnd } from './guest-run.ts';
import { SKILL_FILE, type Skill, scriptOf } from './module-as-script.ts';
import type { Realm } from './realm.ts';
import type { RealmPool } from './realm-pool.ts';
import { type HostMeters, watchLimits } from './run-limits.ts';
import { type Instance, WorkflowBatch } from './workflow-batch.ts';

export interface WorkflowInstancesOptions extends HostMeters {
  readonly realms: RealmPool;
}

interface Program {
  readonly realm: Realm;
  readonly source: string;
  readonly prelude: ivm.Script;
  /** The compiled modules. That of `source` has the key `OWN`. */
  readonly scripts: Map<string, ivm.Script>;
}

export interface BatchEnd extends RunEnd {
  readonly ending: Ending;
  /** The long strings of `outputJson`. */
  readonly texts: string;
  /** An activation has exceeded a limit and may still be running, so the process must be killed. */
  readonly isBroken: boolean;
}

const OWN = '';

export class WorkflowInstances {
  readonly #options: WorkflowInstancesOptions;
  /** The instances, least recently used first. */
  readonly #instances = new Map<string, Instance>();
  #program: Program | undefined;
  /** A context that no code of the package has run in yet. */
  #spare: GuestContext | undefined;
  #isBusy = false;
  /** The size of the process before its first batch. */
  #freshBytes: number | undefined;

  constructor(options: WorkflowInstancesOptions) {
    this.#options = options;
  }

  async run(frame: RunFrame & Skill): Promise<BatchEnd> {
    const { timers, processCpuMs, residentBytes } = this.#options;
    this.#isBusy = true;
    const program = await this.#programFor(frame);
    const startMs = processCpuMs();
    const freshBytes = this.#freshBytes ?? residentBytes();
    this.#freshBytes = freshBytes;
    const endWith = (ending: Ending, output?: SplitJson, isBroken = false): BatchEnd => {
      const limitTouched = isBroken || ending.kind === 'limit';
      const cpuMs = processCpuMs() - startMs;
      // The statistics of an isolate cannot be read while its code runs.
      const heapBytes = limitTouched ? Math.max(0, residentBytes() - freshBytes) : 0;
      const { json: outputJson, texts = '' } = output ?? {};
      return { ending, outputJson, texts, cpuMs, heapBytes, limitTouched, isBroken };
    };
    if ('kind' in program) return endWith(program);
    const { batch, limit } = await this.#execute(program, frame);
    const json = limit ? batch.jsonAtLimit(limit) : batch.json();
    if (!limit) {
      this.#isBusy = false;
      // The node now commits the commands, so this process would otherwise be idle.
      if (!this.#spare) timers.immediate(() => this.#prepareSpare(program));
    }
    if (json !== undefined)
      return endWith({ kind: 'value', value: null }, json, limit !== undefined);
    return endWith(limit ? { kind: 'limit', limit } : { kind: 'output-too-large', unit: 'bytes' });
  }

  /** Frees the isolate, because a process has room for only one. */
  discard(): void {
    if (!this.#program) return;
    const { isolate } = this.#program.realm;
    if (!isolate.isDisposed) isolate.dispose();
    this.#instances.clear();
    this.#program = this.#spare = undefined;
  }

  async #programFor(frame: RunFrame & Skill): Promise<Program | Ending> {
    const { source, resources, members = [{ module: OWN, source }] } = frame;
    const known = this.#program;
    const isFit = known?.source === source && known.realm.memoryMiB === resources.memoryMiB;
    const program = isFit ? known : await this.#newProgram(frame);
    try {
      for (const { module, source: text } of members)
        if (text !== undefined && !program.scripts.has(module))
          program.scripts.set(module, await compile(text, program.realm.isolate));
      return program;
    } catch (thrown) {
      this.discard();
      return { kind: 'refused', reason: String(Object(thrown).message).slice(0, 1_000) };
    }
  }

  async #newProgram(frame: RunFrame & Skill): Promise<Program> {
    this.discard();
    const realm = await this.#options.realms.take(frame.resources.memoryMiB, frame);
    const prelude = realm.isolate.compileScriptSync(WORKFLOW_PRELUDE, {
      filename: 'skein:prelude',
    });
    this.#program = { realm, source: frame.source, prelude, scripts: new Map() };
    return this.#program;
  }

  async #execute(
    program: Program,
    frame: RunFrame,
  ): Promise<{ readonly batch: WorkflowBatch; readonly limit: 'cpu' | 'heap' | undefined }> {
    const { clock, timers, residentBytes, processCpuMs } = this.#options;
    const given = frame.input as unknown as ActivationBatch;
    const end = Promise.withResolvers<'cpu' | 'heap' | undefined>();
    const outOfMemory = (): void => end.resolve('heap');
    program.realm.onFatalError = outOfMemory;
    const batch = new WorkflowBatch(frame, given.activations, outOfMemory);
    const cpuMs = inputMeter(batch, processCpuMs);
    const watch = watchLimits(
      { clock, timers, residentBytes, resources: frame.resources, cpuMs },
      (limit) => end.resolve(limit === 'heap' ? limit : 'cpu'),
    );
    Promise.try(() => batch.execute(this.#instancesFor(frame, program), clock.wallMs())).then(
      () => end.resolve(program.realm.isolate.isDisposed ? 'heap' : undefined),
      outOfMemory,
    );
    return { batch, limit: await end.promise.finally(watch.stop) };
  }

  /** Creating a context waits for the isolate, so all are created before any code is queued. */
  #instancesFor({ input, members }: RunFrame, program: Program): readonly (Instance | undefined)[] {
    const { activations, released, instancesMax = Infinity } = input as unknown as ActivationBatch;
    for (const id of released) this.#release(id);
    const instances = activations.map((each) => {
      const script = program.scripts.get(members?.[each.member ?? 0]?.module ?? OWN);
      return script && this.#instanceFor(each, program, script);
    });
    for (const id of this.#instances.keys())
      if (this.#instances.size > Math.max(instancesMax, activations.length)) this.#release(id);
      else break;
    return instances;
  }

  #instanceFor(
    { instance: id, from }: Activation,
    program: Program,
    script: ivm.Script,
  ): Instance | undefined {
    let instance = this.#instances.get(id);
    // The context of a deferred start is still unused.
    if (from === 0 && instance?.isLoaded !== false) {
      this.#release(id);
      instance = createInstance(this.#spare ?? createContext(program), script);
      this.#spare = undefined;
    }
    if (instance?.inputs !== from) return undefined;
    this.#instances.delete(id);
    this.#instances.set(id, instance);
    return instance;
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
      this.#spare = createContext(program);
    } catch {
      // The isolate has no memory left, which the next batch reports.
    }
  }
}

/** @throws Error if the source is not a bundled workflow */
async function compile(source: string, isolate: ivm.Isolate): Promise<ivm.Script> {
  // Source that parses as a module cannot break out of the script's wrapper function.
  (await isolate.compileModule(source, SKILL_FILE)).release();
  const wrapped = scriptOf({ source, entry: 'workflow' });
  if (!wrapped) throw new Error('its source is not a bundled workflow');
  return isolate.compileScript(wrapped.text, wrapped.origin);
}

/** A context that has run only the prelude. */
type GuestContext = Pick<Instance, 'isolate' | 'context' | 'enter' | 'post'>;

function createContext({ realm: { isolate }, prelude }: Program): GuestContext {
  const context = isolate.createContextSync();
  const post = new addon.Callback((kind: string, text: string) => created.post(kind, text), {
    ignored: true,
  });
  const enclose = prelude.runSync(context, { reference: true }) as ivm.Reference;
  const created: GuestContext = {
    isolate,
    context,
    enter: enclose.applySync(undefined, [post], { result: { reference: true } }) as ivm.Reference,
    post: () => undefined,
  };
  enclose.release();
  return created;
}

/** Extends the object itself, because the guest posts to that. */
const createInstance = (created: GuestContext, script: ivm.Script): Instance =>
  Object.assign(created, {
    load: script.runSync(created.context, { reference: true }) as ivm.Reference,
    isLoaded: false,
    inputs: 0,
    commands: 0,
  });

/**
 * Returns a function that reads the CPU time of the batch's current input. It lags by one reading,
 * because this thread may not have noticed yet that the input has ended.
 */
function inputMeter(batch: WorkflowBatch, processCpuMs: () => number): () => number {
  let [progress, sinceMs, usedMs] = [-1, 0, 0];
  return () => {
    const nowMs = processCpuMs();
    if (progress !== batch.progress) [progress, sinceMs, usedMs] = [batch.progress, nowMs, 0];
    const earlierMs = usedMs;
    usedMs = nowMs - sinceMs;
    return earlierMs;
  };
}
