import { readFileSync } from 'node:fs';
import { posix as path } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  type Import,
  importsOf,
  LAYERS,
  loadedBy,
  ROOT,
  sourceFiles,
} from '../../support/sources.ts';

/** Imports that bypass a layer's index.ts, each for a reason. */
const DIRECT_IMPORTS = new Set([
  // The whole of host/ would load the thread pool into the sandbox host process.
  'sandbox/host-main.ts > host/clock.ts',
  'sandbox/host-main.ts > host/timers.ts',
  'sandbox/plain-main.ts > host/timers.ts',
  // These threads need one function each, and would take up to a second to load a whole layer.
  'runs/code/compile-thread.ts > skills/without-types.ts',
  'skills/packages/code-hash-thread.ts > contracts/syntax-tree.ts',
  'skills/packages/scopes.ts > contracts/syntax-tree.ts',
  'skills/deployments/source-definitions.ts > contracts/syntax-tree.ts',
  'skills/deployments/source-imports.ts > contracts/syntax-tree.ts',
  'skills/packages/rewrite-thread.ts > contracts/syntax-tree.ts',
  'skills/packages/prune.ts > contracts/syntax-tree.ts',
  'skills/packages/pure-statements.ts > contracts/syntax-tree.ts',
  'skills/packages/receivers.ts > contracts/syntax-tree.ts',
  // The test kit's index leaves out the workflow engine, which most tests do not need.
  'cli/runs/debug-workflow.ts > chaos/test-kit/workflows/vm-sandbox.ts',
  // Every worker thread loads this file, and needs nothing else of store/.
  'sandbox/kill-switch/halt-folder.ts > store/sqlite/database-file.ts',
  // `skein/plan` works on Node 20, and the whole of contracts/ does not.
  'runs/plan/builder/branches.ts > contracts/syntax-tree.ts',
  // The client runs in browsers, and the whole of contracts/ needs Node.
  'api/app/publication.ts > contracts/deployment.ts',
  'api/app/requests.ts > host/async-context.ts',
  'api/app/runs.ts > contracts/caller-id.ts',
  'api/app/triggers.ts > contracts/triggers.ts',
  'api/app/values.ts > contracts/encode-plain.ts',
  'api/app/values.ts > contracts/rich-values.ts',
  'actors/workflow/tool-definitions.ts > contracts/nearest.ts',
  'api/app/tools/execute-tool.ts > actors/workflow/tool-input.ts',
  'api/app/tools/execute-tool.ts > contracts/rich-values.ts',
  'api/app/tools/execute-tool.ts > contracts/thrown-values.ts',
  'api/app/tools/execute-tool.ts > contracts/tool-protocol.ts',
  'api/app/tools/execute-tool.ts > contracts/tool-results.ts',
  'actors/workflow/pending-items.ts > contracts/outcome.ts',
  'actors/workflow/pending-items.ts > contracts/tool-protocol.ts',
  'actors/workflow/tool-output.ts > contracts/limits.ts',
  'actors/workflow/tool-output.ts > contracts/tool-protocol.ts',
  'actors/workflow/tool-output.ts > contracts/tool-results.ts',
  'api/app/tools/served-call.ts > actors/workflow/tool-output.ts',
  'api/app/tools/served-call.ts > contracts/ports.ts',
  'api/app/tools/served-call.ts > contracts/tool-protocol.ts',
  'api/app/tools/replica.ts > contracts/ports.ts',
  'api/app/tools/replica.ts > contracts/tool-protocol.ts',
  'api/app/tools/replica-link.ts > contracts/ports.ts',
  'api/app/tools/replica-link.ts > contracts/tool-protocol.ts',
  'api/app/tools/serve-tools.ts > actors/workflow/tool-definitions.ts',
  'api/app/tools/serve-tools.ts > contracts/tool-protocol.ts',
  'api/app/tools/serve-tools.ts > host/async-context.ts',
  'api/app/tools/serve-tools.ts > runs/code/describe-function.ts',
  'api/client/http-error.ts > contracts/nearest.ts',
  'api/client/http-error.ts > contracts/stringify-json.ts',
  'api/app/chat-chunks.ts > contracts/run-stream.ts',
  'api/app/chat-chunks.ts > contracts/stream-reading.ts',
  'api/app/chat-response.ts > contracts/run-stream.ts',
  'api/app/chat-response.ts > contracts/stream-reading.ts',
  'api/app/erasures.ts > contracts/erasure.ts',
  'api/app/tenant-admin.ts > contracts/erasure.ts',
  'api/app/tenant-api.ts > contracts/erasure.ts',
  'api/app/streams.ts > contracts/run-stream.ts',
  'api/app/types.ts > contracts/run-stream.ts',
  'api/client/run-stream.ts > contracts/run-stream.ts',
  'api/client/run-stream.ts > contracts/stream-reading.ts',
  'api/console/stream-blocks.ts > contracts/printable.ts',
  'api/console/stream-blocks.ts > contracts/rich-values.ts',
  'api/console/stream-blocks.ts > contracts/run-stream.ts',
  'api/console/stream-blocks.ts > contracts/stream-display.ts',
  'api/console/stream-blocks.ts > contracts/stream-reading.ts',
  'api/console/app/session.ts > contracts/parse-json.ts',
  // The platform, the workflow runtime and run_code run in the sandbox, which lacks Node too.
  'skills/platform/doubt.ts > contracts/fetch-protocol.ts',
  'skills/platform/fetch.ts > contracts/fetch-protocol.ts',
  'skills/run_code/index.ts > contracts/code-protocol.ts',
  'skills/run_code/logs.ts > contracts/causes.ts',
  'skills/run_code/unfinished-work.ts > contracts/code-protocol.ts',
  'skills/workflow-runtime/errors.ts > contracts/thrown-values.ts',
  'skills/workflow-runtime/instance.ts > contracts/workflow-protocol.ts',
  'skills/workflow-runtime/commands.ts > contracts/rich-values.ts',
  'skills/workflow-runtime/instance.ts > contracts/rich-values.ts',
  'skills/workflow-runtime/patches.ts > contracts/workflow-protocol.ts',
  // A sandbox host loads only the modules that it needs.
  'sandbox/diagnostics.ts > contracts/credentials.ts',
  // No node loads guest source text, so the layer's index leaves it out.
  'chaos/test-kit/workflows/vm-sandbox.ts > sandbox/guest/workflow-prelude.ts',
  // These parts of the test kit are not public.
  'cli/authoring/testing/sandbox-runner.ts > chaos/test-kit/fake-effects.ts',
  'cli/authoring/testing/sandbox-runner.ts > chaos/test-kit/stepped-time.ts',
  // The other platform files run only inside the sandbox.
  'chaos/test-kit/skill-globals.ts > skills/platform/for-tests.ts',
  // A skill's unit test should not load the whole runtime.
  'chaos/test-kit/fake-effects.ts > runtime/features/standalone-hooks.ts',
]);
/** Files that any layer may import: the types of skills and actors, and programs that import nothing of Skein. */
const STANDALONE = new Set([
  'actor.ts',
  'skill.ts',
  'workflow.ts',
  'bin/verify-receipt.mjs',
  'bin/install.mjs',
]);
/** These load the schema and YAML packages, so their layers' indexes leave them out. */
const HEAVY_MODULES = new Set(['contracts/schemas.ts', 'host/config-file.ts']);
const FEATURE_LIST = 'features.ts';

const read = (file: string): string => readFileSync(path.join(ROOT, file), 'utf8');
const layerOf = (file: string): string => file.split('/')[0] ?? '';
const rankOf = (file: string): number => LAYERS.findIndex((layer) => file.startsWith(`${layer}/`));
const isCommand = (file: string): boolean => /^(cli|features\/[^/]+\/commands)\//.test(file);
const isCommandToolkit = ({ file, target }: Import): boolean =>
  isCommand(file) && target.startsWith('cli/shared/');
const described = (imports: readonly Import[]) =>
  imports.map(({ file, target }) => `${file} > ${target}`);

/** A command may import a file that the index exports from, so that it loads only what it uses. */
const isCommandShortcut = ({ file, target }: Import): boolean =>
  isCommand(file) &&
  layerOf(target) !== 'cli' &&
  read(`${layerOf(target)}/index.ts`).includes(`'./${path.relative(layerOf(target), target)}'`);

const allImports = sourceFiles().flatMap(importsOf);
const betweenLayers = allImports.filter(
  (each) =>
    each.file.includes('/') &&
    layerOf(each.file) !== layerOf(each.target) &&
    each.target !== FEATURE_LIST &&
    !STANDALONE.has(each.target) &&
    !isCommandToolkit(each),
);

describe('layers', () => {
  it('finds imports in every layer', () => {
    expect(betweenLayers.length).toBeGreaterThan(500);
    expect(new Set(betweenLayers.map(({ file }) => layerOf(file)))).toEqual(
      new Set(LAYERS.filter((layer) => layer !== 'contracts')),
    );
  });

  it('lets a layer import only the layers before it', () => {
    const upward = betweenLayers.filter(
      ({ file, target }) => rankOf(target) >= rankOf(file) || rankOf(target) < 0,
    );
    expect(described(upward)).toEqual([]);
  });

  it('lets a layer be imported only through an index.ts', () => {
    const deep = betweenLayers.filter(
      (each) =>
        !/^[^/]+(?:\/[^/]+)?\/index\.ts$/.test(each.target) &&
        !HEAVY_MODULES.has(each.target) &&
        !DIRECT_IMPORTS.has(`${each.file} > ${each.target}`) &&
        !isCommandShortcut(each),
    );
    expect(described(deep)).toEqual([]);
  });
});

describe('features', () => {
  it('are imported only by the feature list, and as a type by start.ts', () => {
    const others = allImports.filter(
      ({ file, target, kind }) =>
        layerOf(target) === 'features' &&
        layerOf(file) !== 'features' &&
        !(file === FEATURE_LIST && kind === 'dynamic') &&
        !(file === 'start.ts' && kind === 'type'),
    );
    expect(described(others)).toEqual([]);
  });

  it('are passed to the core, which does not import their list', () => {
    const fromCore = allImports.filter(
      ({ file, target }) =>
        target === FEATURE_LIST && file.includes('/') && rankOf(file) <= LAYERS.indexOf('ops'),
    );
    expect(described(fromCore)).toEqual([]);
  });

  it('do not load each other inside a node', () => {
    const modules = sourceFiles().filter((file) => /^features\/[^/]+\/index\.ts$/.test(file));
    expect(modules).toHaveLength(7);
    for (const module of modules) {
      const features = [...loadedBy(module)].filter((file) => layerOf(file) === 'features');
      expect(features.filter((file) => !file.startsWith(`${path.dirname(module)}/`))).toEqual([]);
    }
  });
});

/** Returns the cycles among some imports, each as a chain of files. */
function cyclesIn(imports: readonly Import[]): readonly string[] {
  const targetsOf = Map.groupBy(imports, ({ file }) => file);
  const finished = new Set<string>();
  const cycles: string[] = [];
  const visit = (file: string, trail: readonly string[]): void => {
    if (trail.includes(file)) cycles.push([...trail.slice(trail.indexOf(file)), file].join(' > '));
    else if (!finished.has(file)) {
      for (const { target } of targetsOf.get(file) ?? []) visit(target, [...trail, file]);
      finished.add(file);
    }
  };
  for (const file of targetsOf.keys()) visit(file, []);
  return cycles;
}

describe('import cycles', () => {
  it('are detected', () => {
    const cycle: Import[] = [
      { file: 'a', target: 'b', kind: 'value' },
      { file: 'b', target: 'a', kind: 'value' },
    ];
    expect(cyclesIn(cycle)).toEqual(['a > b > a']);
  });

  it('do not exist among the modules that are loaded', () => {
    expect(cyclesIn(allImports.filter(({ kind }) => kind === 'value'))).toEqual([]);
  });

  // An actor, its context, its ref and its system are defined in terms of each other.
  it('do not exist among types either, except in the kernel', () => {
    const declared = allImports.filter(
      ({ file, kind }) => kind !== 'dynamic' && layerOf(file) !== 'kernel',
    );
    expect(cyclesIn(declared)).toEqual([]);
  });
});

/** An operator who halts a cluster should not have to wait for the engine to load. */
it.each([
  'skills/actors',
  'policy/halt',
  'skills/describe',
  'cluster/drain-redeploy',
  'runs/run',
  'runs/runs',
  'cluster/status',
  'observe/trace',
  'policy/approvals',
  'policy/audit',
  'policy/policy',
  'skills/registry',
])('a command that only calls a running node loads no package: %s', (command) => {
  const heavy = [...loadedBy(`cli/${command}.ts`)].filter((file) =>
    /^import (?!type\b)[^;]*?from '(?!\.|node:|commander|fast-string-width)/m.test(read(file)),
  );
  expect(heavy).toEqual([]);
});

it('documents every name that a layer exports', () => {
  const layers = LAYERS.filter((layer) => layer !== 'cli' && layer !== 'features');
  const undocumented = layers.flatMap((layer) => {
    const exports = read(`${layer}/index.ts`).matchAll(
      /export (?:type )?\{([^}]*)\} from '(\.[^']+)'/g,
    );
    return [...exports].flatMap(([, names = '', specifier = '']) => {
      const file = path.join(layer, specifier);
      const text = read(file);
      return names
        .split(',')
        .map(
          (name) =>
            name
              .replace(/^\s*type /, '')
              .split(' as ')[0]
              ?.trim() ?? '',
        )
        .filter((name) => {
          const declared = new RegExp(`\n(?:// biome-ignore.*\n)*export [^=({]*\\b${name}\\b`);
          const [before] = text.split(declared);
          return name !== '' && before !== text && !before?.endsWith('*/');
        })
        .map((name) => `${file} ${name}`);
    });
  });
  expect(undocumented).toEqual([]);
});

it('never uses recursive mkdir, which can loop forever in Node', () => {
  const others = sourceFiles().filter((file) => /mkdir(?:Sync)?\([^;]*recursive/.test(read(file)));
  expect(others).toEqual([]);
});
