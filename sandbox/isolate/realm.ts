/**
 * Creates realms and loads a skill's module into them. A realm is a fresh context that has run only
 * the prelude. It serves one run or, if it is resident, successive runs of one package. No
 * isolated-vm object is reachable inside: strings go in, and `post` is the only way out.
 *
 * An isolate can host several realms of the same skill. They share only V8 internals (compiled
 * code and the symbol registry, whose names carry no information), and code of a realm never
 * runs again once its run has ended.
 */
import type ivm from 'isolated-vm';
import { addon } from '../addon.ts';
import { ACTOR_LOADER, SKILL_LOADER } from '../guest/loaders.ts';
import { GUEST_PRELUDE } from '../guest/prelude.ts';
import type { Ending, RunFrame } from '../protocol/frames.ts';
import type { RunEntry } from '../run/schema-rules.ts';
import { guestConfig } from './guest-messages.ts';
import { SKILL_FILE, type Skill, scriptOf } from './module-as-script.ts';

/** The prelude's functions, which are the only entry points into the guest. */
export type GuestEntry = 'configure' | 'start' | 'startAgain' | 'nextTurn' | 'deliver' | 'status';

export interface Realm {
  readonly memoryMiB: number;
  readonly isolate: ivm.Isolate;
  readonly guest: Readonly<Record<GuestEntry, ivm.Reference>>;
  readonly context: ivm.Context;
  /** The skill's module, if it was linked ahead of the run. */
  linked: Linked | undefined;
  /** The code cache that an earlier isolate produced for the skill. */
  compiled: Compiled | undefined;
  /** The CPU time of the realm's first run, which includes the module's top level. */
  firstRunMs: number | undefined;
  /** Receives the guest's posts. The run sets it. */
  post: (kind: string, ...parts: string[]) => void;
  /** Called when V8 hits a fatal error in the isolate. The run sets it. */
  onFatalError: () => void;
  /** Creates another realm in the same isolate. This waits until no guest code runs. */
  readonly sibling: () => Realm;
  readonly release: () => void;
}

interface Linked extends Skill {
  /** Set if the skill runs as a script, which all realms of the isolate share. */
  readonly script: ivm.Script | undefined;
  readonly loader: Loader;
}

/**
 * Either a function that runs the skill's top level and returns the handler, or a loader module.
 * The module exports such a function as `load`, and `loaded`, which becomes readable once the
 * skill's top level has finished.
 */
type Loader = ivm.Reference | ivm.Module;

/**
 * V8's code cache for a skill. It never leaves this process, because a forged cache could execute
 * arbitrary code.
 */
export interface Compiled extends Skill {
  readonly data: ivm.ExternalCopy<ArrayBuffer>;
}

/** Whether both have the same source and entry point. */
export const isSameSkill = (one: Skill, other: Skill): boolean =>
  one.source === other.source && one.entry === other.entry;

/** The smallest memory limit that isolated-vm accepts. */
const ISOLATE_MIB_MIN = 8;

const PRELUDE = `(function ($0) {${GUEST_PRELUDE}})`;
const PRELUDE_FILE = { filename: 'skein:prelude' } as const;
/** V8's code cache for the prelude. A new isolate would spend as long compiling it as on two calls. */
let preludeCache: ivm.ExternalCopy<ArrayBuffer> | undefined;

/** Saves the prelude's code cache once, from an isolate in which a run has compiled its functions. */
export function savePreludeCache({ isolate }: Realm): void {
  preludeCache ??= codeCacheOf(isolate, PRELUDE, PRELUDE_FILE);
}

const codeCacheOf = (isolate: ivm.Isolate, text: string, origin: ivm.ScriptOrigin) =>
  (isolate.compileScriptSync(text, { ...origin, produceCachedData: true }) as ivm.CachedDataResult)
    .cachedData;

/** `onFatalError` is called when V8 hits a fatal error in the isolate. */
export const createIsolate = (memoryMiB: number, onFatalError: () => void): ivm.Isolate =>
  new addon.Isolate({
    memoryLimit: Math.max(memoryMiB, ISOLATE_MIB_MIN),
    onCatastrophicError: onFatalError,
  });

export function createRealm(memoryMiB: number): Realm {
  const live = new Set<Partial<Realm>>();
  const isolate = createIsolate(memoryMiB, () => {
    for (const realm of live) realm.onFatalError?.();
  });
  const prelude = isolate.compileScriptSync(PRELUDE, { ...PRELUDE_FILE, cachedData: preludeCache });
  const make = (): Realm => {
    const context = isolate.createContextSync();
    const realm: { -readonly [Key in keyof Realm]?: Realm[Key] } = {};
    const post = new addon.Callback(
      (kind: string, ...parts: string[]) => realm.post?.(kind, ...parts),
      { ignored: true },
    );
    const enclose = prelude.runSync(context, { reference: true }) as ivm.Reference;
    const entries = enclose.applySync(undefined, [post], {
      result: { reference: true },
    }) as ivm.Reference<Record<GuestEntry, unknown>>;
    const entry = (name: GuestEntry): ivm.Reference => entries.getSync(name, { reference: true });
    const guest = {
      configure: entry('configure'),
      start: entry('start'),
      startAgain: entry('startAgain'),
      nextTurn: entry('nextTurn'),
      deliver: entry('deliver'),
      status: entry('status'),
    };
    const release = (): void => {
      for (const each of [enclose, entries, ...Object.values(guest)]) each.release();
      const { loader } = realm.linked ?? {};
      if (loader && 'evaluate' in loader) loader.release();
      context.release();
      live.delete(realm);
    };
    const parts = { memoryMiB, isolate, guest, context, sibling: make, release };
    live.add(realm);
    return Object.assign(realm, parts) as Realm;
  };
  return make();
}

/** Compiles the skill unless it is already linked. No skill code runs. */
async function linkSkill(skill: Skill, realm: Realm): Promise<Loader | Ending> {
  if (realm.linked) return realm.linked.loader;
  const { isolate, compiled } = realm;
  try {
    // Compilation time is unknown, so it runs on the isolate's thread. Source that parses as a
    // module cannot break out of the script's wrapper function.
    const module = compiled ? undefined : await isolate.compileModule(skill.source, SKILL_FILE);
    const [imported] = module?.dependencySpecifiers ?? [];
    if (imported !== undefined)
      return { kind: 'refused', reason: `it imports ${imported.slice(0, 200)}` };
    return link({ ...skill, script: await compileScript(skill, realm) }, realm);
  } catch (thrown) {
    return { kind: 'refused', reason: errorText(thrown).message };
  }
}

async function compileScript(skill: Skill, realm: Realm): Promise<ivm.Script | undefined> {
  const script = scriptOf(skill);
  const { isolate, compiled } = realm;
  const known = compiled ? { cachedData: compiled.data } : {};
  return script && isolate.compileScript(script.text, { ...script.origin, ...known });
}

/**
 * Links a skill that the realm's isolate has already compiled. This is cheap enough to do
 * synchronously.
 */
export function link({ source, entry, script }: Omit<Linked, 'loader'>, realm: Realm): Loader {
  const { isolate, context } = realm;
  const loader = script
    ? script.runSync(context, { reference: true })
    : linkModule(isolate.compileModuleSync(source, SKILL_FILE), entry, realm);
  realm.linked = { source, entry, script, loader };
  return loader;
}

/** Returns the code cache for the isolate's skill, including lazily compiled functions. */
export function compiledIn({ isolate, linked }: Realm): Compiled | undefined {
  const script = linked && scriptOf(linked);
  if (!script) return undefined;
  const data = codeCacheOf(isolate, script.text, script.origin);
  return data && { source: linked.source, entry: linked.entry, data };
}

function linkModule(module: ivm.Module, entry: RunEntry['kind'], realm: Realm): ivm.Module {
  const loader = realm.isolate.compileModuleSync(entry === 'actor' ? ACTOR_LOADER : SKILL_LOADER, {
    filename: 'skein:loader',
  });
  loader.instantiateSync(realm.context, (specifier) => {
    if (specifier === 'skill') return module;
    throw new Error('there is nothing to import');
  });
  return loader;
}

/**
 * Compiles the skill and, if it runs as a module, evaluates its top level. Returns the argument for
 * `start`, or the run's ending.
 */
export async function loadSkill(
  frame: RunFrame & Skill,
  realm: Realm,
): Promise<{ readonly load: ivm.Reference } | Ending> {
  const loader = await linkSkill(frame, realm);
  if ('kind' in loader) return loader;
  // This is short, trusted code, so running it synchronously costs no more than a thread switch.
  const config = guestConfig(frame);
  // The realm of an actor is kept after an error, unless the error came from loading its module.
  config.saysLoaded ||= config.isActor;
  realm.guest.configure.applySync(undefined, [JSON.stringify(config)]);
  if (!('evaluate' in loader)) return { load: loader };
  try {
    await loader.evaluate();
  } catch (thrown) {
    return { kind: 'threw', ...errorText(thrown) };
  }
  const { namespace } = loader;
  // The top level may await, but no host call is answered before the handler runs. A module that is
  // not loaded now never will be.
  try {
    if (namespace.getSync('loaded') === true)
      return { load: namespace.getSync('load', { reference: true }) };
  } catch {
    // The export is still uninitialized.
  }
  return { kind: 'never-settled' };
}

/** Extracts bounded strings from a value that isolated-vm copied out of the guest. */
function errorText(thrown: unknown): { name: string; message: string; stack?: string } {
  if (!(thrown instanceof Error)) {
    return { name: typeof thrown, message: `threw ${String(thrown)}`.slice(0, 1_000) };
  }
  const [stack = ''] = String(thrown.stack ?? '').split('(<isolated-vm boundary>)', 1);
  return {
    name: String(thrown.name).slice(0, 100),
    message: String(thrown.message).slice(0, 1_000),
    stack: stack.replace(/\n\s*at\s*$/, '').slice(0, 4_000),
  };
}
