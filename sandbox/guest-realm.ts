/**
 * A realm: a fresh context that has run the prelude and nothing else, and how a skill's module gets into it. One realm serves one run. Nothing of
 * isolated-vm is reachable inside: what goes in is text, what comes out is `post`.
 *
 * An isolate may have one realm after the other, of one skill: what two of them share is V8's own (compiled code, the registry of symbols, whose
 * names say nothing), and no code of the earlier one ever runs again.
 */
import type ivm from 'isolated-vm';
import { addon } from './addon.ts';
import { ACTOR_LOADER, SKILL_LOADER } from './guest-actor.ts';
import { GUEST_PRELUDE } from './guest-prelude.ts';
import { SKILL_FILE, type Skill, scriptOf } from './guest-script.ts';
import type { Ending, RunFrame } from './host-frames.ts';
import type { RunEntry } from './run-rules.ts';

/** The prelude's functions, the only ways in. */
export type GuestEntry = 'configure' | 'start' | 'deliver' | 'status';

export interface Realm {
  readonly memoryMiB: number;
  readonly isolate: ivm.Isolate;
  readonly guest: Readonly<Record<GuestEntry, ivm.Reference>>;
  readonly context: ivm.Context;
  /** The skill's module, as far as it is known before its run. */
  linked: Linked | undefined;
  /** What an isolate before this one has compiled of the skill. */
  compiled: Compiled | undefined;
  /** Where posts of the guest go; set by the run. */
  post: (kind: string, ...parts: string[]) => void;
  /** V8 has lost the isolate; set by the run. */
  catastrophe: () => void;
  /** The next in the same isolate; nothing of this one is reachable any more. */
  readonly next: () => Realm;
}

interface Linked extends Skill {
  /** Of a skill that is run as a script: one for all realms of the isolate. */
  readonly script: ivm.Script | undefined;
  readonly loader: Loader;
}

/**
 * A function that runs the skill's top level and gives what is to be called; or a module between the run and the skill's, which exports such a function as
 * `load`, and `loaded`, readable once the skill's top level has run to its end.
 */
type Loader = ivm.Reference | ivm.Module;

/** V8's code for a skill. It goes to isolates of this process alone: whoever could write it could do anything. */
export interface Compiled extends Skill {
  readonly data: ivm.ExternalCopy<ArrayBuffer>;
}

/** Whether both are the same code, called in the same way. */
export const isSameSkill = (one: Skill, other: Skill): boolean =>
  one.source === other.source && one.entry === other.entry;

/** Below this isolated-vm makes no isolate. */
const ISOLATE_MIB_MIN = 8;
const LOADERS = { skill: SKILL_LOADER, actor: ACTOR_LOADER };

export function createRealm(memoryMiB: number): Realm {
  let current: Realm | undefined;
  const isolate = new addon.Isolate({
    memoryLimit: Math.max(memoryMiB, ISOLATE_MIB_MIN),
    onCatastrophicError: () => current?.catastrophe(),
  });
  const prelude = isolate.compileScriptSync(`(function ($0) {${GUEST_PRELUDE}})`, {
    filename: 'skein:prelude',
  });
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
      deliver: entry('deliver'),
      status: entry('status'),
    };
    const next = (): Realm => {
      for (const each of [enclose, entries, ...Object.values(guest)]) each.release();
      const { loader } = realm.linked ?? {};
      if (loader && 'evaluate' in loader) loader.release();
      context.release();
      return make();
    };
    const quiet = { post: () => undefined, catastrophe: () => undefined };
    current = Object.assign(realm, { memoryMiB, isolate, guest, context, next, ...quiet }) as Realm;
    return current;
  };
  return make();
}

/** Compiles what a run wants, unless that was done ahead. Nothing of the skill runs. */
async function linkSkill(skill: Skill, realm: Realm): Promise<Loader | Ending> {
  if (realm.linked) return realm.linked.loader;
  const { isolate, compiled } = realm;
  try {
    // On the isolate's own thread: nobody knows yet how long it takes. What is whole as a module does not get out of the function that a script puts around it.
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

/** Puts a skill into a realm whose isolate has compiled it before: that costs next to nothing, and is done at once. */
export function link({ source, entry, script }: Omit<Linked, 'loader'>, realm: Realm): Loader {
  const { isolate, context } = realm;
  const loader = script
    ? script.runSync(context, { reference: true })
    : linkModule(isolate.compileModuleSync(source, SKILL_FILE), entry, realm);
  realm.linked = { source, entry, script, loader };
  return loader;
}

/** What the isolate has compiled of its skill, functions that were called included. */
export function compiledIn({ isolate, linked }: Realm): Compiled | undefined {
  const script = linked && scriptOf(linked);
  if (!script) return undefined;
  const options = { ...script.origin, produceCachedData: true } as const;
  const { cachedData: data } = isolate.compileScriptSync(
    script.text,
    options,
  ) as ivm.CachedDataResult;
  return data && { source: linked.source, entry: linked.entry, data };
}

function linkModule(module: ivm.Module, entry: RunEntry['kind'], realm: Realm): ivm.Module {
  const loader = realm.isolate.compileModuleSync(LOADERS[entry], { filename: 'skein:loader' });
  loader.instantiateSync(realm.context, (specifier) => {
    if (specifier === 'skill') return module;
    throw new Error('there is nothing to import');
  });
  return loader;
}

/** Compiles the skill's module, and runs its top level if it is one. @returns what `start` is given, or how the run has ended */
export async function loadSkill(
  frame: RunFrame & Skill,
  realm: Realm,
): Promise<{ readonly load: ivm.Reference } | Ending> {
  const loader = await linkSkill(frame, realm);
  if ('kind' in loader) return loader;
  // Our own code, and short: it holds this thread up for no longer than it takes to go to another.
  realm.guest.configure.applySync(undefined, [JSON.stringify(guestConfig(frame))]);
  if (!('evaluate' in loader)) return { load: loader };
  try {
    await loader.evaluate();
  } catch (thrown) {
    return { kind: 'threw', ...errorText(thrown) };
  }
  const { namespace } = loader;
  // The top level may await, but nothing outside answers before the handler is called: what is not loaded now never is.
  try {
    if (namespace.getSync('loaded') === true)
      return { load: namespace.getSync('load', { reference: true }) };
  } catch {
    // It has no value yet.
  }
  return { kind: 'never-settled' };
}

const guestConfig = ({
  entry,
  seed,
  startWallMs,
  webAssembly,
  log,
  resources,
  loadMs,
  argumentCap,
}: RunFrame) => ({
  saysLoaded: loadMs > 0,
  missing: entry === 'skill' ? 'the default export is not a function' : 'it exports no `actor`',
  seed,
  startWallMs,
  webAssembly,
  log,
  hostCalls: resources.hostCalls,
  hostCallsInFlight: resources.hostCallsInFlight,
  hostCallsPerSecond: resources.hostCallsPerSecond,
  argumentCap,
  logCap: { bytes: resources.logBytes, depth: 8, nodes: 1_000 },
  outputCap: {
    bytes: resources.outputBytes,
    depth: resources.outputDepth,
    nodes: resources.outputNodes,
  },
});

/** An error as isolated-vm copied it into this realm: an Error of ours with text, or nothing at all. */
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
