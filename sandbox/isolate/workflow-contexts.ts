/** Creates the instances of workflows in an isolate: each in a context of its own, or all in a shared one. */
import type ivm from 'isolated-vm';
import { addon } from '../addon.ts';
import { SHARED_PRELUDE } from '../guest/shared-prelude.ts';
import { WORKFLOW_PRELUDE } from '../guest/workflow-prelude.ts';
import { SKILL_FILE, scriptOf } from './module-as-script.ts';
import { RUNTIME_FILE, runtimeFunction, runtimeIn } from './shared-runtime.ts';
import type { Instance } from './workflow-batch.ts';

/** Returns a new instance of a module. None of its code has run yet. */
export type Instantiate = () => Instance;

export interface WorkflowContexts {
  /** @throws Error if the source is not a bundled workflow */
  readonly compile: (source: string) => Promise<Instantiate>;
  /** Does work ahead while the host is idle. Throws if the isolate has no memory left. */
  readonly prepare?: () => void;
  /** Is called before the entries of a batch are queued. */
  readonly beforeBatch?: () => void;
}

const PRELUDE_FILE = { filename: 'skein:prelude' } as const;
const AS_REFERENCE = { result: { reference: true } } as const;

/** Source that parses as a module cannot break out of a function around it. */
async function checkSyntax(source: string, isolate: ivm.Isolate): Promise<void> {
  (await isolate.compileModule(source, SKILL_FILE)).release();
}

async function compileBundle(source: string, isolate: ivm.Isolate): Promise<ivm.Script> {
  await checkSyntax(source, isolate);
  const wrapped = scriptOf({ source, entry: 'workflow' });
  if (!wrapped) throw new Error('its source is not a bundled workflow');
  return isolate.compileScript(wrapped.text, wrapped.origin);
}

const functionOf = (script: ivm.Script, context: ivm.Context): ivm.Reference =>
  script.runSync(context, { reference: true }) as ivm.Reference;

const newInstance = (
  parts: Pick<Instance, 'isolate' | 'enter' | 'load' | 'release' | 'leave'>,
): Instance => ({ ...parts, post: () => undefined, isLoaded: false, inputs: 0, commands: 0 });

/** A context that has run only the prelude. It posts to its instance, once it has one. */
interface UnusedContext {
  readonly context: ivm.Context;
  readonly entry: ivm.Reference;
  instance?: Instance;
}

/** Gives each instance a context of its own. */
export class FreshContexts implements WorkflowContexts {
  readonly #isolate: ivm.Isolate;
  readonly #prelude: ivm.Script;
  #spare: UnusedContext | undefined;

  constructor(isolate: ivm.Isolate) {
    this.#isolate = isolate;
    this.#prelude = isolate.compileScriptSync(WORKFLOW_PRELUDE, PRELUDE_FILE);
  }

  async compile(source: string): Promise<Instantiate> {
    const script = await compileBundle(source, this.#isolate);
    return () => this.#instantiate(script);
  }

  prepare(): void {
    this.#spare ??= this.#createContext();
  }

  #instantiate(script: ivm.Script): Instance {
    const unused = this.#spare ?? this.#createContext();
    this.#spare = undefined;
    const { context, entry } = unused;
    const load = functionOf(script, context);
    unused.instance = newInstance({
      isolate: this.#isolate,
      enter: (args) => entry.apply(undefined, args as never[]),
      load,
      release: () => {
        for (const handle of [entry, load, context]) handle.release();
      },
    });
    return unused.instance;
  }

  #createContext(): UnusedContext {
    const context = this.#isolate.createContextSync();
    const post = new addon.Callback(
      (kind: string, text: string) => unused.instance?.post(kind, text),
      { ignored: true },
    );
    const enclose = functionOf(this.#prelude, context);
    const entry = enclose.applySync(undefined, [post], AS_REFERENCE) as ivm.Reference;
    const unused: UnusedContext = { context, entry };
    enclose.release();
    return unused;
  }
}

/** Gives all instances one frozen context. The bundles of a deployment have the same runtime, which it evaluates once. */
export class SharedContext implements WorkflowContexts {
  readonly #isolate: ivm.Isolate;
  readonly #instances = new Map<number, Instance>();
  readonly #released: number[] = [];
  #shared: (UnusedContext & { readonly runtime: string }) | undefined;
  #lastId = 0;

  constructor(isolate: ivm.Isolate) {
    this.#isolate = isolate;
  }

  async compile(source: string): Promise<Instantiate> {
    const script = await compileBundle(source, this.#isolate);
    const runtime = runtimeIn(source);
    if (runtime === undefined) throw new Error('it was not built with reuseContext');
    this.#shared ??= { ...(await this.#createContext(runtime)), runtime };
    const { context, entry } = this.#shared;
    if (runtime !== this.#shared.runtime)
      throw new Error('its runtime differs from that of the other workflows in its deployment');
    const load = functionOf(script, context);
    return () => this.#instantiate(entry, load);
  }

  beforeBatch(): void {
    if (this.#released.length === 0) return;
    const args = [0, 'release', this.#released.splice(0)];
    this.#shared?.entry.applyIgnored(undefined, args, { arguments: { copy: true } });
  }

  #instantiate(entry: ivm.Reference, load: ivm.Reference): Instance {
    const id = ++this.#lastId;
    const instance = newInstance({
      isolate: this.#isolate,
      enter: (args) => entry.apply(undefined, [id, ...args] as never[]),
      leave: () => entry.apply(undefined, [id, 'leave']),
      load,
      release: () => {
        this.#instances.delete(id);
        this.#released.push(id);
      },
    });
    this.#instances.set(id, instance);
    return instance;
  }

  async #createContext(runtime: string): Promise<UnusedContext> {
    const isolate = this.#isolate;
    await checkSyntax(runtime, isolate);
    const script = await isolate.compileScript(runtimeFunction(runtime), RUNTIME_FILE);
    const context = isolate.createContextSync();
    const post = new addon.Callback(
      (id: number, kind: string, text: string) => this.#instances.get(id)?.post(kind, text),
      { ignored: true },
    );
    const enclose = functionOf(isolate.compileScriptSync(SHARED_PRELUDE, PRELUDE_FILE), context);
    const args = [post, functionOf(script, context).derefInto()];
    return { context, entry: enclose.applySync(undefined, args, AS_REFERENCE) as ivm.Reference };
  }
}
