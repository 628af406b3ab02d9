/**
 * Loaded before an author's tests or scenario. It resolves the entry points
 * of `skein` to the running installation, so that tests work in a folder
 * without `node_modules`.
 */
import { existsSync } from 'node:fs';
import { registerHooks } from 'node:module';

const ENTRY_POINTS: Readonly<Record<string, string>> = {
  skein: 'index',
  'skein/actor': 'actor',
  'skein/app': 'app',
  'skein/client': 'client',
  'skein/plan': 'plan',
  'skein/skill': 'skill',
  'skein/testing': 'testing',
  'skein/workflow': 'workflow',
};

/** Resolves to sources in a checkout, and to compiled files in an installed package. */
function urlOf(entryPoint: string): string {
  const source = new URL(`../../../entry/${entryPoint}.ts`, import.meta.url);
  return existsSync(source)
    ? source.href
    : new URL(`../../../${entryPoint}.js`, import.meta.url).href;
}

registerHooks({
  resolve: (specifier, context, next) => {
    const entryPoint = Object.hasOwn(ENTRY_POINTS, specifier) ? ENTRY_POINTS[specifier] : undefined;
    if (entryPoint === undefined) return next(specifier, context);
    return { url: urlOf(entryPoint), shortCircuit: true };
  },
});
