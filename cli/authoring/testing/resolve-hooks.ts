/**
 * Preloaded into an author's test process (`node --import`). It resolves `skein/testing`,
 * `skein/skill` and `skein/plan` to the running installation, so that tests work in a folder
 * without `node_modules`.
 */
import { existsSync } from 'node:fs';
import { registerHooks } from 'node:module';

const DOORS: Readonly<Record<string, string>> = {
  skein: 'index',
  'skein/plan': 'plan',
  'skein/skill': 'skill',
  'skein/testing': 'testing',
};

/** Resolves to sources in a checkout, and to compiled files in an installed package. */
function urlOf(door: string): string {
  const source = new URL(`../../../${door}.ts`, import.meta.url);
  return existsSync(source) ? source.href : new URL(`../../../${door}.js`, import.meta.url).href;
}

registerHooks({
  resolve: (specifier, context, next) => {
    const door = Object.hasOwn(DOORS, specifier) ? DOORS[specifier] : undefined;
    if (door === undefined) return next(specifier, context);
    return { url: urlOf(door), shortCircuit: true };
  },
});
