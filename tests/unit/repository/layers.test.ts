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
  // An application executes its tools with the same code as a node, and must not load the engine.
  'api/app/tools/around-tool.ts > actors/workflow/tool-definitions.ts',
  'api/app/tools/execute-tool.ts > actors/workflow/shown-error.ts',
  'api/app/tools/execute-tool.ts > actors/workflow/tool-input.ts',
  'api/app/tools/serve-tools.ts > actors/workflow/tool-definitions.ts',
  'api/app/tools/serve-tools.ts > runs/code/describe-function.ts',
  'api/app/tools/served-call.ts > actors/workflow/tool-output.ts',
  // These run in helper processes or in every worker thread, and need one module of the layer.
  'runs/code/compile-process.ts > skills/bundler/without-types.ts',
  'sandbox/diagnostics.ts > contracts/text/credentials.ts',
  'sandbox/kill-switch/halt-folder.ts > store/sqlite/database-file.ts',
  // Every command loads the list of features, and needs nothing else of these layers.
  'features/index.ts > ops/operations-feature.ts',
  'features/index.ts > runtime/features/feature-loader.ts',
  'ops/operations-feature.ts > runtime/features/feature-loader.ts',
  'runtime/features/feature-loader.ts > host/module-beside.ts',
  // The test kit emulates the sandbox with guest code, which no index exports because no node loads it.
  'entry/test-kit/scenarios/scenario.ts > skills/guest/workflow/durations.ts',
  'entry/test-kit/scenarios/simulation/vm-host.ts > sandbox/guest/prelude.ts',
  'entry/test-kit/skill-globals.ts > skills/guest/platform/for-tests.ts',
  'entry/test-kit/workflows/vm-guests.ts > sandbox/guest/shared-prelude.ts',
  'entry/test-kit/workflows/vm-guests.ts > sandbox/guest/workflow-prelude.ts',
  'entry/test-kit/workflows/vm-sandbox.ts > sandbox/guest/workflow-prelude.ts',
  // These types and parts of the test kit are not public, and the indexes export only what is.
  'entry/test-kit/fake-guards.ts > contracts/authoring/workflow/calls.ts',
  'entry/test-kit/workflows/typed-workflow-test.ts > contracts/authoring/declarations.ts',
  'entry/test-kit/workflows/typed-workflow-test.ts > contracts/authoring/senders.ts',
  'cli/authoring/testing/sandbox-runner.ts > entry/test-kit/fake-effects.ts',
  'cli/authoring/testing/sandbox-runner.ts > entry/test-kit/stepped-time.ts',
  'cli/runs/debug-workflow.ts > entry/test-kit/workflows/vm-sandbox.ts',
]);
/** These programs import nothing of Skein, so any layer may import them. */
const STANDALONE = new Set(['bin/verify-receipt.mjs', 'bin/install.mjs']);
/** These load the schema, YAML and parser packages, so their layers' indexes leave them out. */
const HEAVY_MODULES = new Set([
  'contracts/schemas.ts',
  'contracts/text/syntax-tree.ts',
  'host/config-file.ts',
]);
/**
 * Code that runs outside a node: in a browser, an application, the sandbox or a helper process. An
 * index would load modules that need Node.js or take long to load, so it imports single files.
 */
const OUTSIDE_A_NODE =
  /^(api\/(app|client|console)|skills\/(built-in|guest))\/|-(main|process|thread)\.ts$/;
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

const outsideFiles = sourceFiles().filter((file) => OUTSIDE_A_NODE.test(file));
const loadedOutside = new Set([...outsideFiles, ...loadedBy('entry/app.ts')]);
const isLeanImport = ({ file, target }: Import): boolean =>
  loadedOutside.has(file) && ['contracts', 'host'].includes(layerOf(target));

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
        !isLeanImport(each) &&
        !FEATURE_LISTS.has(each.target) &&
        !isEntryPoint(each.file) &&
        !isCommandShortcut(each),
    );
    expect(new Set(described(deep))).toEqual(DIRECT_IMPORTS);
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
  it('do not exist among types or dynamic imports either, except in the kernel', () => {
    // A migration reads its old journals through the migrations before it.
    const others = allImports.filter(
      ({ file, target }) =>
        layerOf(file) !== 'kernel' &&
        !(file.endsWith('/formats/upcast.ts') && target.endsWith('/migrations.ts')),
    );
    expect(cyclesIn(others)).toEqual([]);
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
