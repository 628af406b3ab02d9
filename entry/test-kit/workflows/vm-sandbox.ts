/**
 * Executes workflow code in `node:vm` contexts, with the sandbox's own prelude. The code sees the same
 * globals and the same order of microtasks as on a node, but it is neither isolated nor limited.
 */
import { promiseHooks } from 'node:v8';
import { type Context, constants, createContext, Script } from 'node:vm';
import type { WorkflowProgram, WorkflowSandbox } from '../../../actors/index.ts';
import {
  type Activation,
  type ActivationReport,
  type EmittedItems,
  failure,
  keepNewest,
  type Result,
  type SkillPackage,
  success,
} from '../../../contracts/index.ts';
import { isInspected, letBreakpointsBind } from '../../../host/index.ts';
import { inputOfItem } from '../../../sandbox/guest/workflow-prelude.ts';
import { commandDigest, runtimeIn, scriptOf, withoutMap } from '../../../sandbox/index.ts';
import { debugMapOf, loadSkillPackage, originOf } from '../../../skills/index.ts';
import { guestIn, guestsIn, type OpenGuest, type VmGuest } from './vm-guests.ts';

/** A context runs its microtasks after each script, even an empty one. */
const DRAIN = new Script('');
const SCRIPTS_MAX = 50;
const scripts = new Map<string, Script>();
const ignore = (): void => undefined;

/** Returns undefined if the package cannot run as a script. */
export function compile(skill: SkillPackage): Script | undefined {
  const { source, contentHash } = skill;
  // Copies of a file share a hash, but each has its own breakpoints.
  const key = `${contentHash}${originOf(skill)?.entry}`;
  const known = scripts.get(key);
  const wrapped = known ? undefined : scriptOf({ source: withoutMap(source), entry: 'workflow' });
  if (!wrapped) return known;
  const script = new Script(`${wrapped.text}\n${debugMapOf(skill)}`, wrapped.origin);
  keepNewest(scripts, key, script, SCRIPTS_MAX);
  return script;
}

const HOST_FRAMES_MAX = 20;
let isIgnoringRejections = false;
const announced = new WeakSet<Script>();

/** Loads a package, and gives an attached debugger time to see a workflow before it runs. */
export async function loadForTest(path: string): Promise<Result<SkillPackage>> {
  const loaded = await loadSkillPackage(path);
  const script =
    isInspected() && loaded.ok && loaded.value.manifest.workflow && compile(loaded.value);
  if (!script || announced.has(script)) return loaded;
  announced.add(script);
  // This only creates the function around the module, which reports the script to the debugger.
  script.runInThisContext();
  await letBreakpointsBind();
  return loaded;
}

/**
 * Workflow code may await a rejected promise after a later input. Node.js would report that as an
 * unhandled rejection of the test, so every promise that `act` settles is marked as handled.
 */
export function withHandledRejections<T>(act: () => T): T {
  if (isIgnoringRejections) return act();
  const settled: Promise<unknown>[] = [];
  const stop = promiseHooks.onSettled((promise) => void settled.push(promise));
  try {
    return act();
  } finally {
    stop();
    settled.forEach(markHandled);
  }
}

/**
 * Keeps Node.js from reporting the rejections in any context but the main one, until the returned object is
 * disposed of. That costs less than `withHandledRejections`, whose hook is installed in every live context.
 */
export function ignoreGuestRejections(): Disposable {
  const { emit } = process;
  process.emit = function (this: unknown, event: string, ...args: unknown[]): boolean {
    const isRejection = event === 'unhandledRejection' || event === 'rejectionHandled';
    const isGuests = isRejection && !(args.at(-1) instanceof Promise);
    return isGuests || Reflect.apply(emit, this, [event, ...args]);
  } as typeof emit;
  isIgnoringRejections = true;
  return {
    [Symbol.dispose]: () => {
      process.emit = emit;
      isIgnoringRejections = false;
    },
  };
}

/** The workflow's runtime takes a read of the inherited `constructor` for a subscription, so it is hidden. */
function markHandled(promise: Promise<unknown>): void {
  if (!Reflect.defineProperty(promise, 'constructor', { configurable: true })) return;
  void Promise.prototype.then.call(promise, ignore, ignore);
  Reflect.deleteProperty(promise, 'constructor');
}

/** Returns a context with its own queue of microtasks, which `drain` runs. */
export function newContext(): Context {
  const context = createContext(constants.DONT_CONTEXTIFY, { microtaskMode: 'afterEvaluate' });
  // Unlike in an isolate, the host's frames count against the limit, and come before the async callers.
  context.Error.stackTraceLimit += HOST_FRAMES_MAX;
  return context;
}

export const drain = (context: Context): void => DRAIN.runInContext(context);

/** A guest that executes one instance at a time. An activation from 0 starts an instance. */
export class VmContext {
  readonly #guest: VmGuest;
  /** Runs the top level of the module. */
  protected load: () => Promise<unknown>;
  #post: (kind: string, text: string) => void = ignore;
  #commands = 0;

  constructor(script: Script, open = guestIn(newContext())) {
    this.#guest = open((kind, text) => this.#post(kind, text));
    this.load = script.runInContext(this.#guest.context);
  }

  release(): void {
    this.#guest.release?.();
  }

  activate(
    {
      from,
      inputs,
      seed,
      recorded,
      isReplay,
      query,
      emitsFrom = Infinity,
    }: Omit<Activation, 'instance'>,
    { resources, grants }: WorkflowProgram['contract'],
  ): ActivationReport {
    const report = { commands: [] as string[], logs: [] as string[], status: '' };
    const items: EmittedItems[] = [];
    if (from === 0) this.#commands = 0;
    this.#post = (kind, text) => {
      if (kind === 'status') report.status = text;
      else if (kind === 'command')
        report.commands.push(++this.#commands <= recorded ? commandDigest(text) : text);
      else if (inputOfItem(kind) >= emitsFrom) items.push([inputOfItem(kind), text]);
      else if (kind === 'log' && grants.log && !isReplay) report.logs.push(text);
    };
    const { outputBytes: bytes, logBytes } = resources;
    const settings = { seed, atMs: inputs[0]?.[0], bytes, logBytes };
    if (from === 0) this.#enter('load', this.load, JSON.stringify(settings));
    for (const [atMs, json] of inputs) this.#enter('deliver', atMs, json);
    while (report.status === '') this.#enter('status', query);
    return items.length > 0 ? { ...report, items } : report;
  }

  #enter(...args: unknown[]): void {
    this.#guest.entry(...args);
    drain(this.#guest.context);
  }
}

interface VmSandboxParts {
  readonly compile: typeof compile;
  readonly newContext: typeof newContext;
}

/** Gives each session a context of its own, unless its program reuses one. */
export function vmSandbox(parts: VmSandboxParts): WorkflowSandbox {
  /** The shared contexts, by their runtime. */
  const shared = new Map<string, OpenGuest>();
  const guestFor = ({ skill, reusesContext }: WorkflowProgram): OpenGuest => {
    const runtime = reusesContext ? runtimeIn(skill.source) : undefined;
    return runtime === undefined
      ? guestIn(parts.newContext())
      : shared.getOrInsertComputed(runtime, () => guestsIn(parts.newContext(), runtime));
  };
  return {
    open: (program) => {
      const { skill, contract } = program;
      let instance: VmContext | undefined;
      const close = (): void => {
        instance?.release();
        instance = undefined;
      };
      return {
        activate: async (activation) => {
          const script = parts.compile(skill);
          if (!script) {
            const reason = 'its source is not a bundled workflow';
            return failure('SKILL_REFUSED', { skill: skill.manifest.name, reason });
          }
          if (activation.from === 0) {
            close();
            instance = new VmContext(script, guestFor(program));
          }
          return success(
            withHandledRejections(() => instance?.activate(activation, contract) ?? null),
          );
        },
        close,
      };
    },
  };
}

export const VM_SANDBOX = vmSandbox({ compile, newContext });
