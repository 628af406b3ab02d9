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
  // The types of sandboxed code must not refer to those of Node.js.
  'entry/types/actor-definition.ts > contracts/skills/guard-types.ts',
  'entry/types/workflow-options.ts > contracts/skills/guard-types.ts',
  // The whole of host/ would load the thread pool into the sandbox host process.
  'sandbox/host-main.ts > host/clock.ts',
  'sandbox/host-main.ts > host/os/own-process.ts',
  'sandbox/host-main.ts > host/timers.ts',
  'sandbox/plain-main.ts > host/timers.ts',
  // These threads and processes need one function each, and would take up to a second to load a whole layer.
  'runs/code/compile-process.ts > host/serve-jobs.ts',
  'runs/code/compile-process.ts > skills/bundler/without-types.ts',
  'runs/code/type-check-process.ts > host/run-program.ts',
  'runs/code/type-check-process.ts > host/serve-jobs.ts',
  'skills/deployments/unpack-process.ts > host/serve-jobs.ts',
  'skills/bundler/code-hash-thread.ts > contracts/text/syntax-tree.ts',
  'skills/bundler/scopes.ts > contracts/text/syntax-tree.ts',
  'entry/test-kit/scenarios/simulation/coverage.ts > contracts/text/syntax-tree.ts',
  'skills/deployments/source-definitions.ts > contracts/text/syntax-tree.ts',
  'skills/deployments/references.ts > contracts/text/syntax-tree.ts',
  'skills/bundler/rewrite-thread.ts > contracts/text/syntax-tree.ts',
  'skills/bundler/prune.ts > contracts/text/syntax-tree.ts',
  'skills/bundler/pure-statements.ts > contracts/text/syntax-tree.ts',
  'skills/bundler/receivers.ts > contracts/text/syntax-tree.ts',
  // The index of this folder patches built-in objects for the sandbox.
  'entry/test-kit/scenarios/scenario.ts > skills/guest/workflow/durations.ts',
  // The test kit's index leaves out the workflow engine, which most tests do not need.
  'cli/runs/debug-workflow.ts > entry/test-kit/workflows/vm-sandbox.ts',
  // Every command loads the list of features, and needs nothing else of these layers.
  'features/index.ts > ops/operations-feature.ts',
  'features/index.ts > runtime/features/feature-loader.ts',
  'ops/operations-feature.ts > runtime/features/feature-loader.ts',
  'runtime/features/feature-loader.ts > host/module-beside.ts',
  // Every worker thread loads this file, and needs nothing else of store/.
  'sandbox/kill-switch/halt-folder.ts > store/sqlite/database-file.ts',
  // An application loads `skein/plan`, which needs nothing else of contracts/.
  'runs/plan/builder/branches.ts > contracts/text/syntax-tree.ts',
  // The client runs in browsers, and the whole of contracts/ needs Node.
  'api/app/publication.ts > contracts/tenants/deployment.ts',
  'api/app/upload.ts > contracts/tenants/deployment.ts',
  'api/app/embedded-node.ts > contracts/scheduling/concurrency.ts',
  'api/app/hot-reload.ts > contracts/scheduling/concurrency.ts',
  'api/app/requests.ts > host/async-context.ts',
  'api/app/publication.ts > host/async-context.ts',
  'api/app/open-socket.ts > host/proxy-route.ts',
  'api/app/node-sockets.ts > contracts/runs/run-address.ts',
  'api/app/start-keys.ts > contracts/runs/run-address.ts',
  'api/app/tools/replica-shards.ts > contracts/interfaces/ports.ts',
  'api/app/tools/replica-shards.ts > contracts/runs/tool-protocol.ts',
  'api/app/tools/serve-tools.ts > host/proxy-route.ts',
  'api/app/tools/serve-tools.ts > host/proxy-settings.ts',
  'api/client/default-fetch.ts > host/proxy-agent.ts',
  'api/client/default-fetch.ts > host/proxy-route.ts',
  'api/client/event-transports.ts > host/proxy-route.ts',
  'api/client/waiting.ts > host/returnable.ts',
  'api/app/runs.ts > contracts/runs/caller-id.ts',
  'api/app/runs.ts > contracts/tracing/active-trace.ts',
  'api/app/tools/serve-tools.ts > contracts/tracing/active-trace.ts',
  'api/client/request-parts.ts > contracts/tracing/active-trace.ts',
  'api/app/triggers.ts > contracts/tenants/triggers.ts',
  'api/app/values.ts > contracts/values/encode-plain.ts',
  'api/app/values.ts > contracts/values/rich-values.ts',
  'actors/workflow/tool-definitions.ts > contracts/text/nearest.ts',
  'actors/workflow/tool-definitions.ts > contracts/runs/call-limits.ts',
  'api/app/tools/serve-tools.ts > contracts/runs/call-limits.ts',
  'api/app/tools/execute-tool.ts > actors/workflow/shown-error.ts',
  'api/app/tools/execute-tool.ts > actors/workflow/tool-input.ts',
  'api/app/tools/execute-tool.ts > contracts/values/rich-values.ts',
  'api/app/tools/execute-tool.ts > contracts/errors/thrown-values.ts',
  'api/app/tools/execute-tool.ts > contracts/errors/tool-stack.ts',
  'api/app/tools/execute-tool.ts > contracts/runs/tool-protocol.ts',
  'api/app/tools/execute-tool.ts > contracts/runs/tool-results.ts',
  'actors/workflow/pending-items.ts > contracts/errors/outcome.ts',
  'actors/workflow/pending-items.ts > contracts/runs/tool-protocol.ts',
  'actors/workflow/tool-output.ts > contracts/limits.ts',
  'actors/workflow/held-items.ts > contracts/values/rich-values.ts',
  'actors/workflow/held-items.ts > contracts/values/split-characters.ts',
  'actors/workflow/tool-output.ts > contracts/runs/tool-protocol.ts',
  'actors/workflow/tool-output.ts > contracts/runs/tool-results.ts',
  'api/app/tools/served-call.ts > actors/workflow/tool-output.ts',
  'api/app/tools/served-call.ts > contracts/interfaces/ports.ts',
  'api/app/tools/served-call.ts > contracts/runs/tool-protocol.ts',
  'api/app/tools/replica.ts > contracts/interfaces/ports.ts',
  'api/app/tools/replica.ts > contracts/runs/tool-protocol.ts',
  'api/app/tools/replica-link.ts > contracts/interfaces/ports.ts',
  'api/app/tools/replica-link.ts > contracts/runs/tool-protocol.ts',
  'api/app/tools/stand-in.ts > contracts/runs/tool-protocol.ts',
  'api/app/tools/stand-in-loop.ts > contracts/runs/tool-protocol.ts',
  'api/app/tools/serve-tools.ts > actors/workflow/tool-definitions.ts',
  'api/app/tools/serve-tools.ts > contracts/runs/tool-protocol.ts',
  'api/app/tools/serve-tools.ts > host/async-context.ts',
  'api/app/tools/serve-tools.ts > runs/code/describe-function.ts',
  'api/client/actor-values.ts > contracts/values/actor-values.ts',
  'api/client/http-error.ts > contracts/text/nearest.ts',
  'api/client/http-error.ts > contracts/values/stringify-json.ts',
  'api/app/chat-chunks.ts > contracts/runs/run-stream.ts',
  'api/app/chat-chunks.ts > contracts/runs/stream-reading.ts',
  'api/app/chat-response.ts > contracts/runs/run-stream.ts',
  'api/app/chat-response.ts > contracts/runs/stream-reading.ts',
  'api/app/tools/around-tool.ts > actors/workflow/tool-definitions.ts',
  'api/app/run-search.ts > contracts/runs/run-jobs.ts',
  'api/app/erasures.ts > contracts/tenants/erasure.ts',
  'api/app/tenant-admin.ts > contracts/tenants/erasure.ts',
  'api/app/tenant-api.ts > contracts/tenants/erasure.ts',
  'api/app/streams.ts > contracts/runs/run-stream.ts',
  'api/app/run-handle.ts > contracts/runs/run-stream.ts',
  'api/client/run-stream.ts > contracts/runs/run-stream.ts',
  'api/client/run-stream.ts > contracts/runs/stream-reading.ts',
  'api/console/stream-blocks.ts > contracts/text/printable.ts',
  'api/console/stream-blocks.ts > contracts/values/rich-values.ts',
  'api/console/stream-blocks.ts > contracts/runs/run-stream.ts',
  'api/console/stream-blocks.ts > contracts/runs/stream-display.ts',
  'api/console/stream-blocks.ts > contracts/runs/stream-reading.ts',
  'api/console/app/session.ts > contracts/values/parse-json.ts',
  // The platform, the workflow runtime and run_code run in the sandbox, which lacks Node too.
  'skills/guest/platform/doubt.ts > contracts/skills/fetch-protocol.ts',
  'skills/guest/platform/fetch.ts > contracts/skills/fetch-protocol.ts',
  'skills/built-in/run_code/index.ts > contracts/runs/code-protocol.ts',
  'skills/built-in/run_code/logs.ts > contracts/errors/causes.ts',
  'skills/built-in/run_code/unfinished-work.ts > contracts/runs/code-protocol.ts',
  'skills/guest/workflow/errors.ts > contracts/errors/thrown-values.ts',
  'skills/guest/workflow/instance.ts > contracts/runs/workflow-protocol.ts',
  'skills/guest/workflow/commands.ts > contracts/values/rich-values.ts',
  'skills/guest/workflow/instance.ts > contracts/values/rich-values.ts',
  'skills/guest/workflow/instance.ts > contracts/values/split-characters.ts',
  'skills/guest/workflow/patches.ts > contracts/runs/workflow-protocol.ts',
  'skills/guest/workflow/events.ts > contracts/runs/event-waits.ts',
  // A sandbox host loads only the modules that it needs.
  'sandbox/diagnostics.ts > contracts/text/credentials.ts',
  // No node loads guest source text, so the layer's index leaves it out.
  'entry/test-kit/scenarios/simulation/vm-host.ts > sandbox/guest/prelude.ts',
  'entry/test-kit/workflows/vm-guests.ts > sandbox/guest/shared-prelude.ts',
  'entry/test-kit/workflows/vm-guests.ts > sandbox/guest/workflow-prelude.ts',
  'entry/test-kit/workflows/vm-sandbox.ts > sandbox/guest/workflow-prelude.ts',
  // These parts of the test kit are not public.
  'cli/authoring/testing/sandbox-runner.ts > entry/test-kit/fake-effects.ts',
  'cli/authoring/testing/sandbox-runner.ts > entry/test-kit/stepped-time.ts',
  // The other platform files run only inside the sandbox.
  'entry/test-kit/skill-globals.ts > skills/guest/platform/for-tests.ts',
  // A skill's unit test should not load the whole runtime.
  'entry/test-kit/fake-effects.ts > runtime/features/standalone-hooks.ts',
]);
/** Files that any layer may import: the types of skills and actors, and programs that import nothing of Skein. */
const STANDALONE = new Set([
  'entry/actor.ts',
  'entry/skill.ts',
  'entry/types/declarations.ts',
  'entry/types/senders.ts',
  'entry/workflow.ts',
  'bin/verify-receipt.mjs',
  'bin/install.mjs',
]);
/** These load the schema and YAML packages, so their layers' indexes leave them out. */
const HEAVY_MODULES = new Set(['contracts/schemas.ts', 'host/config-file.ts']);
const FEATURE_LISTS = new Set(['features/index.ts', 'features/commands.ts']);

const read = (file: string): string => readFileSync(path.join(ROOT, file), 'utf8');
const layerOf = (file: string): string => file.split('/')[0] ?? '';
const rankOf = (file: string): number => LAYERS.findIndex((layer) => file.startsWith(`${layer}/`));
const isCommand = (file: string): boolean => /^(cli|features\/[^/]+\/commands)\//.test(file);
const isCommandToolkit = ({ file, target }: Import): boolean =>
  (isCommand(file) || file === 'features/commands.ts') && target.startsWith('cli/shared/');
const described = (imports: readonly Import[]) =>
  imports.map(({ file, target }) => `${file} > ${target}`);

/** A command may import a file that the index exports from, so that it loads only what it uses. */
const isCommandShortcut = ({ file, target }: Import): boolean =>
  isCommand(file) &&
  layerOf(target) !== 'cli' &&
  [layerOf(target), 'runtime/data-directory'].some((folder) =>
    read(`${folder}/index.ts`).includes(`'./${path.relative(folder, target)}'`),
  );
/** An entry point picks single files, so that it loads only what it offers. */
const isEntryPoint = (file: string): boolean => path.dirname(file) === 'entry';

const allImports = sourceFiles().flatMap(importsOf);
const betweenLayers = allImports.filter(
  (each) =>
    layerOf(each.file) !== layerOf(each.target) &&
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
        !/^[^/]+(?:\/[^/]+){0,2}\/index\.ts$/.test(each.target) &&
        !HEAVY_MODULES.has(each.target) &&
        !DIRECT_IMPORTS.has(`${each.file} > ${each.target}`) &&
        !FEATURE_LISTS.has(each.target) &&
        !isEntryPoint(each.file) &&
        !isCommandShortcut(each),
    );
    expect(described(deep)).toEqual([]);
  });
});

describe('features', () => {
  it('are imported only by the feature lists, and as a type by start.ts', () => {
    const others = allImports.filter(
      ({ file, target, kind }) =>
        layerOf(target) === 'features' &&
        layerOf(file) !== 'features' &&
        !FEATURE_LISTS.has(target) &&
        !(file === 'entry/start.ts' && kind === 'type'),
    );
    expect(described(others)).toEqual([]);
  });

  it('are loaded by their lists only on demand', () => {
    const eager = allImports.filter(
      ({ file, target, kind }) =>
        FEATURE_LISTS.has(file) && layerOf(target) === 'features' && kind !== 'dynamic',
    );
    expect(described(eager)).toEqual([]);
  });

  it('are part of no cycle that leaves their folder, even through dynamic imports', () => {
    const spanning = cyclesIn(allImports).filter(
      (cycle) => new Set(cycle.split(' > ').map(layerOf)).size > 1,
    );
    expect(spanning).toEqual([]);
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
  const layers = LAYERS.filter((layer) => !['cli', 'entry', 'features'].includes(layer));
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
