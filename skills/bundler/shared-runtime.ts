/**
 * Bundles the runtime of a workflow with `reuseContext`. It is one function, with the same text in all bundles, so
 * a host can evaluate it once for many runs. In a context of its own, the bundle calls the function itself.
 */
import type { Plugin } from 'esbuild';
import { NAMESPACE, platformFile, SHARED_RUNTIME_FILE, WORKFLOW_RUNTIME } from './platform.ts';
import { topLevelNames } from './scopes.ts';

/** Keeps the place of the function while esbuild and the rewrite, which would change it, do their work. */
const PLACEHOLDER = '__skein_evaluate_runtime';

export interface SharedRuntime {
  /** Replaces `skein/workflow`. It must precede the plugin `platform`. */
  readonly plugin: Plugin;
  /** Puts the runtime into the finished module. It adds no line, so the source map stays valid. */
  readonly insertInto: (text: string) => string;
}

let loaded: Promise<SharedRuntime> | undefined;

export function sharedRuntime(): Promise<SharedRuntime> {
  loaded ??= load();
  return loaded;
}

async function load(): Promise<SharedRuntime> {
  // Other builds need neither of these modules on this thread.
  const { parse } = await import('acorn');
  const { RUNTIME_GLOBAL, RUNTIME_RESULT, runtimeFunction } = await import(
    '../../sandbox/index.ts'
  );
  const text = await platformFile(SHARED_RUNTIME_FILE);
  const { body } = parse(text, { ecmaVersion: 'latest', sourceType: 'module' });
  const last = body.at(-1);
  if (last?.type !== 'ExportNamedDeclaration') throw new Error('the runtime has no exports');
  const { enterRun, installSharedPromiseHooks, ...exports } = Object.fromEntries(
    last.specifiers.map(({ exported, local }) =>
      [exported, local].map(({ start, end }) => text.slice(start, end)),
    ),
  );
  const fields = Object.entries(exports).map(([name, local]) => `${name}:${local}`);
  // The sandbox freezes all top-level values, so no class or constant can be overlooked.
  const variables = topLevelNames(body.slice(0, -1));
  const result = `{exports:{${fields}},variables:[${variables}],enterRun:${enterRun},installSharedPromiseHooks:${installSharedPromiseHooks}}`;
  // Minified code has line breaks only in template literals.
  const oneLine = text.slice(0, last.start).replaceAll('\n', '\\n');
  const statements = `${oneLine};var ${RUNTIME_RESULT}=${result};`;
  const contents = `const runtime = globalThis.${RUNTIME_GLOBAL} ?? ${PLACEHOLDER}().exports;
export const { ${Object.keys(exports)} } = runtime;`;
  return {
    plugin: {
      name: 'shared-runtime',
      setup: ({ onLoad }) =>
        onLoad({ filter: /.*/, namespace: NAMESPACE }, ({ path }) =>
          path === WORKFLOW_RUNTIME.path ? { contents } : undefined,
        ),
    },
    insertInto: (module) => module.replace(PLACEHOLDER, () => runtimeFunction(statements)),
  };
}
