/**
 * Keeps the live instances of a tenant's workflow package or deployment. They share no variables and
 * no globals, but one isolate and its memory limit. An instance is only
 * a cache, which the node rebuilds from the run's history when it is missing.
 */
import type ivm from 'isolated-vm';
import type { Activation, ActivationBatch } from '../../contracts/index.ts';
import type { Ending, RunFrame } from '../protocol/frames.ts';
import type { SplitJson } from '../protocol/long-texts.ts';
import type { RunEnd } from './guest-run.ts';
import type { Skill } from './module-as-script.ts';
import type { RealmPool } from './realm-pool.ts';
import { type HostMeters, watchLimits } from './run-limits.ts';
import { type Instance, type Limit, WorkflowBatch } from './workflow-batch.ts';
import {
  FreshContexts,
  type Instantiate,
  SharedContext,
  type WorkflowContexts,
} from './workflow-contexts.ts';

export interface WorkflowInstancesOptions extends HostMeters {
  readonly realms: RealmPool;
}

interface Program {
  readonly isolate: ivm.Isolate;
  readonly memoryMiB: number;
  readonly source: string;
  readonly reusesContext: boolean;
  readonly contexts: WorkflowContexts;
  /** The compiled modules. That of `source` has the key `OWN`. */
  readonly modules: Map<string, Instantiate>;
}

export interface BatchEnd extends RunEnd {
  readonly ending: Ending;
  /** The long strings of `outputJson`. */
  readonly texts: readonly string[];
  /** An activation has exceeded a limit and may still be running, so the process must be killed. */
  readonly isBroken: boolean;
}

const OWN = '';

export class WorkflowInstances {
  readonly #options: WorkflowInstancesOptions;
  /** The instances, least recently used first. */
  readonly #instances = new Map<string, Instance>();
  #program: Program | undefined;
  #onFatalError: (() => void) | undefined;
  #isBusy = false;
  /** The size of the process before its first batch. */
  #freshBytes: number | undefined;

  constructor(options: WorkflowInstancesOptions) {
    this.#options = options;
  }

  get isolate(): ivm.Isolate | undefined {
    return this.#program?.isolate;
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
      const { json: outputJson, texts = [] } = output ?? {};
      return { ending, outputJson, texts, cpuMs, heapBytes, limitTouched, isBroken };
    };
    if ('kind' in program) return endWith(program);
    const { batch, limit } = await this.#execute(program, frame);
    const json = limit ? batch.jsonAtLimit(limit) : batch.json();
    if (!limit) {
      this.#isBusy = false;
      // The node now commits the commands, so this process would otherwise be idle.
      if (program.contexts.prepare) timers.immediate(() => this.#prepare(program));
    }
    if (json !== undefined)
      return endWith({ kind: 'value', value: null }, json, limit !== undefined);
    return endWith(limit ? { kind: 'limit', limit } : { kind: 'output-too-large', unit: 'bytes' });
  }

  /** Frees the isolate, because a compartment has room for only one. */
  discard(): void {
    if (!this.#program) return;
    const { isolate } = this.#program;
    if (!isolate.isDisposed) isolate.dispose();
    this.#instances.clear();
    this.#program = undefined;
  }

  async #programFor(frame: RunFrame & Skill): Promise<Program | Ending> {
    const { source, resources, members = [{ module: OWN, source }] } = frame;
    const known = this.#program;
    const isFit =
      known?.source === source &&
      known.memoryMiB === resources.memoryMiB &&
      known.reusesContext === reusesContextIn(frame);
    const program = isFit ? known : await this.#newProgram(frame);
    try {
      for (const { module, source: text } of members)
        if (text !== undefined && !program.modules.has(module))
          program.modules.set(module, await program.contexts.compile(text));
      return program;
    } catch (thrown) {
      this.discard();
      return { kind: 'refused', reason: String(Object(thrown).message).slice(0, 1_000) };
    }
  }

  async #newProgram(frame: RunFrame & Skill): Promise<Program> {
    this.discard();
    const {
      source,
      resources: { memoryMiB },
    } = frame;
    const isolate = await this.#options.realms.takeIsolate(memoryMiB, () => this.#onFatalError?.());
    const reusesContext = reusesContextIn(frame);
    const contexts = new (reusesContext ? SharedContext : FreshContexts)(isolate);
    this.#program = { isolate, memoryMiB, source, reusesContext, contexts, modules: new Map() };
    return this.#program;
  }

  async #execute(
    program: Program,
    frame: RunFrame,
  ): Promise<{ readonly batch: WorkflowBatch; readonly limit: Limit | undefined }> {
    const { clock, timers, residentBytes, processCpuMs } = this.#options;
    const given = frame.input as unknown as ActivationBatch;
    const end = Promise.withResolvers<Limit | undefined>();
    const outOfMemory = (): void => end.resolve('heap');
    this.#onFatalError = outOfMemory;
    const batch = new WorkflowBatch(frame, given.activations, end.resolve);
    const cpuMs = inputMeter(batch, processCpuMs);
    const watch = watchLimits(
      { clock, timers, residentBytes, resources: frame.resources, cpuMs },
      (limit) => end.resolve(limit === 'heap' ? limit : 'cpu'),
    );
    Promise.try(() => batch.execute(this.#instancesFor(frame, program), clock.wallMs())).then(
      () => end.resolve(program.isolate.isDisposed ? 'heap' : undefined),
      outOfMemory,
    );
    return { batch, limit: await end.promise.finally(watch.stop) };
  }

  /** Creating a context waits for the isolate, so all are created before any code is queued. */
  #instancesFor({ input, members }: RunFrame, program: Program): readonly (Instance | undefined)[] {
    const { activations, released, instancesMax = Infinity } = input as unknown as ActivationBatch;
    for (const id of released) this.#release(id);
    const instances = activations.map((each) => {
      const instantiate = program.modules.get(members?.[each.member ?? 0]?.module ?? OWN);
      return instantiate && this.#instanceFor(each, instantiate);
    });
    for (const id of this.#instances.keys())
      if (this.#instances.size > Math.max(instancesMax, activations.length)) this.#release(id);
      else break;
    program.contexts.beforeBatch?.();
    return instances;
  }

  #instanceFor({ instance: id, from }: Activation, instantiate: Instantiate): Instance | undefined {
    let instance = this.#instances.get(id);
    // The context of a deferred start is still unused.
    if (from === 0 && instance?.isLoaded !== false) {
      this.#release(id);
      instance = instantiate();
    }
    if (instance?.inputs !== from) return undefined;
    this.#instances.delete(id);
    this.#instances.set(id, instance);
    return instance;
  }

  #release(id: string): void {
    this.#instances.get(id)?.release();
    this.#instances.delete(id);
  }

  #prepare(program: Program): void {
    if (this.#isBusy || this.#program !== program) return;
    try {
      program.contexts.prepare?.();
    } catch {
      // The isolate has no memory left, which the next batch reports.
    }
  }
}

const reusesContextIn = ({ input }: RunFrame): boolean =>
  (input as unknown as ActivationBatch).reusesContext === true;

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
