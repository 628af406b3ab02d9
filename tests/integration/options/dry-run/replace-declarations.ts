/** Replaces top-level functions and classes of the sources, because the test runner cannot mock modules. */
import { registerHooks } from 'node:module';

/** Gets the original declaration, and returns what the program uses in its place. */
export type Replacement = (original) => unknown;
/** The replacements by file, relative to the repository, and by the name of the declaration. */
export type Replacements = Readonly<Record<string, Readonly<Record<string, Replacement>>>>;

const ROOT = new URL('../../../../', import.meta.url).href;

/**
 * Must be called before any of the files is loaded.
 * @throws if a file or a declaration does not exist, so that a rename cannot start a real job
 */
export async function replaceDeclarations(replacements: Replacements): Promise<void> {
  const replaced = new Set<string>();
  Reflect.set(globalThis, 'replacementOf', (file: string, name: string, original: unknown) => {
    replaced.add(file);
    return replacements[file][name](original);
  });
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      const file = url.slice(ROOT.length);
      if (!Object.hasOwn(replacements, file)) return loaded;
      const assignments = Object.keys(replacements[file]).map(
        (name) => `${name} = replacementOf('${file}', '${name}', ${name});`,
      );
      const constants = new RegExp(
        `const (?=(${Object.keys(replacements[file]).join('|')}) =)`,
        'g',
      );
      const source = Buffer.from(loaded.source).toString().replace(constants, 'let ');
      return { ...loaded, source: [source, ...assignments].join('\n') };
    },
  });
  for (const file of Object.keys(replacements)) {
    await import(`${ROOT}${file}`);
    if (!replaced.has(file)) throw new Error(`${file} was loaded too early to be changed`);
  }
}
