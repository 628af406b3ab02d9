/**
 * Follows the names of a module, through any imports, to the function that makes one kind of definition. That tells a file
 * that makes or exports a workflow from one that only uses it, as a React component may.
 */
import type { DefinitionKind } from './bundles.ts';
import { ANY_EXPORT, type Binding, type Use } from './module-outline.ts';
import type { ProjectModules } from './project-modules.ts';

const DEFINING_FUNCTIONS: Readonly<Record<DefinitionKind, string>> = {
  workflow: 'workflow',
  actor: 'defineDurableActor',
};
/** These properties of a definition describe it, and hold no other. */
const DESCRIPTIVE = /^(name|kind|version|description|input|output|events|methods|on)$/;
/** This ends a cycle of aliases that lengthens its path. */
const PATH_LENGTH_MAX = 8;

/** A function that makes definitions, or else a value that such a function has returned. */
interface Origin {
  readonly id: string;
  readonly isFunction: boolean;
}

export interface FileTrace {
  /** The file makes a definition while it loads. */
  readonly defines: boolean;
  /** Identifies the definitions that it exports, wherever they are made. */
  readonly exported: readonly string[];
}

/** Rejects if the file itself cannot be parsed. */
export async function traceFile(
  file: string,
  kind: DefinitionKind,
  modules: ProjectModules,
): Promise<FileTrace> {
  const { bindings, exports, statements } = await modules.outlineOf(file);
  const tracer = new Tracer(kind, modules);
  let defines = false;
  for (const binding of [...bindings.values(), ...exports.values(), ...statements])
    defines ||= binding.form === 'value' && (await tracer.makesDefinition(file, binding));
  const exported = await tracer.ofExport(file, []);
  return { defines, exported: exported.filter((each) => !each.isFunction).map(({ id }) => id) };
}

class Tracer {
  readonly #kind: DefinitionKind;
  readonly #modules: ProjectModules;
  /** An entry is empty while it is being computed, which ends a cycle. */
  readonly #known = new Map<string, readonly Origin[]>();

  constructor(kind: DefinitionKind, modules: ProjectModules) {
    this.#kind = kind;
    this.#modules = modules;
  }

  /** A function that is only mentioned counts too, because the code may pass it to another that calls it. */
  async makesDefinition(file: string, { uses }: Binding): Promise<boolean> {
    for (const use of uses) {
      const origins = await this.#ofUse(file, use);
      if (origins.some(({ isFunction }) => isFunction || use.isCalled)) return true;
    }
    return false;
  }

  /** An empty path stands for all exports. */
  ofExport(file: string, path: readonly string[]): Promise<readonly Origin[]> {
    return this.#once(`${file} exports ${path}`, async () => {
      // If the deployment needs a module that cannot be parsed, its build reports that.
      const outline = await this.#modules.outlineOf(file).catch(() => undefined);
      if (!outline) return [];
      const [name, ...rest] = path;
      const own = name === undefined ? undefined : outline.exports.get(name);
      if (own) return this.#ofBinding(file, `export ${name}`, own, rest);
      const origins: Origin[] = [];
      for (const [key, binding] of outline.exports)
        if (name === undefined || key === ANY_EXPORT)
          origins.push(...(await this.#ofBinding(file, `export ${key}`, binding, path)));
      for (const from of outline.stars) origins.push(...(await this.#ofUse(file, { from, path })));
      return origins;
    });
  }

  async #ofUse(file: string, { from, path }: Use): Promise<readonly Origin[]> {
    if (path.length > PATH_LENGTH_MAX) return [];
    const [name, ...rest] = path;
    if (from === undefined) {
      const binding = (await this.#modules.outlineOf(file)).bindings.get(name ?? '');
      return binding ? this.#ofBinding(file, name ?? '', binding, rest) : [];
    }
    if (/^skein(\/|$)/.test(from))
      return isDefiningImport({ from, path }, this.#kind) ? [{ id: from, isFunction: true }] : [];
    const imported = await this.#modules.resolve(from, file);
    return imported === undefined ? [] : this.ofExport(imported, path);
  }

  #ofBinding(
    file: string,
    name: string,
    binding: Binding,
    path: readonly string[],
  ): Promise<readonly Origin[]> {
    const id = `${file} ${name} ${path}`;
    return this.#once(id, async () => {
      const { form, uses } = binding;
      if (form !== 'alias' && path.some((each) => DESCRIPTIVE.test(each))) return [];
      if (form !== 'alias' && (await this.makesDefinition(file, binding)))
        return [{ id, isFunction: form === 'function' }];
      const origins: Origin[] = [];
      for (const use of uses.filter(({ isInFunction }) => !isInFunction)) {
        const read = form === 'alias' ? [...use.path, ...path] : use.path;
        origins.push(...(await this.#ofUse(file, { ...use, path: read })));
      }
      return origins;
    });
  }

  async #once(key: string, find: () => Promise<readonly Origin[]>): Promise<readonly Origin[]> {
    if (!this.#known.has(key)) {
      this.#known.set(key, []);
      this.#known.set(key, [...new Set(await find())]);
    }
    return this.#known.get(key) ?? [];
  }
}

/** Whether an import yields the function that makes a definition, by itself or in its module. */
export const isDefiningImport = ({ from, path }: Use, kind: DefinitionKind): boolean =>
  from === `skein/${kind}` && (path[0] ?? DEFINING_FUNCTIONS[kind]) === DEFINING_FUNCTIONS[kind];
