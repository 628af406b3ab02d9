/**
 * Bundles a skill's TypeScript or JavaScript and its imports into one self-contained ES module,
 * with esbuild. Every folder is loaded through here, so a skill is identical when it is tested,
 * run, added and packed. The output does not depend on the folder's location. Imports that the
 * sandbox cannot provide are rejected with file and line.
 *
 * A folder may be untrusted, so `import-boundary.ts` limits the files that it can import.
 */
import { isBuiltin, SourceMap, type SourceMapping } from 'node:module';
import { relative } from 'node:path';
import type { BuildFailure, BuildOptions, Message, Metafile, Plugin } from 'esbuild';
import {
  failure,
  LIMITS,
  limitConcurrency,
  type Result,
  reasonOf,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { withEsbuild } from '../../host/index.ts';
import { browserMaps } from './browser-maps.ts';
import type { BuildOrigin } from './build-origins.ts';
import { type Built, moduleOf, outputOf } from './bundle-output.ts';
import { callLinesOf } from './call-lines.ts';
import { confinedFiles, confinedMessages, type LoadedFiles } from './confined-files.ts';
import { fetchPackages } from './fetch-packages.ts';
import type { ImportBoundary } from './importable-paths.ts';
import { mapComment, withoutParents } from './inline-map.ts';
import { inputHashOf } from './input-hash.ts';
import { LEGACY_PLATFORM, type LegacyBuild, legacyBuildOf, legacyGlobals } from './legacy-build.ts';
import { realPathOf } from './npm-project.ts';
import { isPlatform, PLATFORM, platform, WORKFLOW_RUNTIME, workflowTimers } from './platform.ts';
import { buildInPasses } from './platform-passes.ts';
import { ProjectFiles } from './project-files.ts';
import { rejectNodeModules } from './reject-node-builtins.ts';
import { sharedRuntime } from './shared-runtime.ts';
import { Tsconfigs } from './tsconfig.ts';
import { tsconfigPaths, withRemedy } from './tsconfig-paths.ts';

export interface Bundle {
  readonly source: string;
  /** The bundled files, relative to the skill folder. */
  readonly inputs: readonly string[];
  /** The warnings of esbuild, as `file:line:column: text`. */
  readonly notes: readonly string[];
  /** The paths of the package.json and tsconfig.json files that the build read. */
  readonly configFiles: readonly string[];
  readonly origin: BuildOrigin;
}

/** CommonJS packages load Node modules with `require`, which an ES module lacks. */
const UNSANDBOXED: BuildOptions = {
  platform: 'node',
  banner: {
    // The interpolation keeps the bundler of this file from rewriting the expression.
    js: `import { createRequire as requireOf } from 'node:module';const require = requireOf(import.${'meta'}.url);`,
  },
};
/** The file of an actor or a workflow can also be a program. esbuild resolves no import in a dead branch. */
const DEFINITION = { 'import.meta.main': 'false' };
/** A workflow runs as a script, which has no `import.meta` and must end with its exports. */
const WORKFLOW = { ...DEFINITION, 'import.meta': '{}' };
export const NO_DEFAULT_EXPORT = 'the file has no default export';
const ERRORS_SHOWN = 10;
const BUILD_MS_MAX = 90_000;

/** Returns the exports that a skill's manifest requires of its module. */
export const declaredExports = ({ input, actor, workflow }: SkillManifest): readonly string[] => [
  // A skill without an input has only its actor.
  ...(actor && input === false ? [] : ['default']),
  ...(actor ? ['actor'] : []),
  ...(workflow ? ['workflow'] : []),
];

/** Source text that takes the place of modules in a bundle. */
export interface GeneratedModules {
  /** The entry point, which imports the entry file. */
  readonly entry?: string;
  /** `skein/actor`. */
  readonly actorModule?: string;
}

/** Fails with SKILL_BUILD_FAILED. */
export async function bundleSkill(
  folder: string,
  entry: string,
  manifest: SkillManifest,
  boundary: ImportBoundary,
  generated: GeneratedModules = {},
): Promise<Result<Bundle>> {
  const job: Job = { folder, entry, manifest, boundary, generated };
  const file = relative(folder, entry);
  const project = new ProjectFiles(boundary);
  const configs = new Tsconfigs(project);
  const loaded: LoadedFiles = { ownCode: new Map(), hashes: new Map() };
  const buildFailure = (reason: string) => failure('SKILL_BUILD_FAILED', { file, reason });
  try {
    const shared = manifest.workflow?.reuseContext && (await sharedRuntime());
    const options = optionsOf(job, {
      // An optional `import()` of a missing package then rejects, as an optional `require` throws.
      platform: { ...PLATFORM, supported: { 'dynamic-import': false } },
      beforePlatform: [...(shared ? [shared.plugin] : []), fetchPackages, browserMaps(project)],
      files: [tsconfigPaths(configs), confinedFiles(boundary, loaded, configs)],
    });
    const built = await buildInPasses(options, buildModule);
    const output = outputOf(built, folder, linesOf(job, loaded));
    const inputHash = inputHashOf(built.metafile, {
      folder: boundary.folder,
      entry: (await realPathOf(entry)) ?? entry,
      hashes: loaded.hashes,
      manifest: generated.entry === undefined ? manifest : null,
    });
    const source = await moduleOf(output, manifest, inputHash, shared?.insertInto);
    const sizeBytes = Buffer.byteLength(source);
    if (sizeBytes > LIMITS.skillSourceBytes)
      return buildFailure(
        `the bundle is ${sizeBytes} bytes, over the limit of ${LIMITS.skillSourceBytes} bytes`,
      );
    const problem = outputProblem(built.metafile, manifest);
    if (problem !== undefined) return buildFailure(problem);
    const inputs = Object.keys(built.metafile.inputs).filter((path) => !path.includes(':'));
    const own = built.warnings.filter(({ location }) => !isPlatform(location?.file));
    const warnings = await confinedMessages(own, boundary);
    const { problems } = await configs.at(boundary.folder);
    return success({
      source,
      inputs: inputs.sort(),
      notes: [...warnings.map(textOf), ...problems],
      configFiles: [...project.consulted],
      origin: { entry, files: output.files, legacyBuild: legacyBuilder(job) },
    });
  } catch (thrown) {
    const { errors } = thrown as Partial<BuildFailure>;
    const isNotExported = ({ location, text }: Message): boolean =>
      location?.file.startsWith(GENERATED_ENTRY) === true && text.includes('"default"');
    if (errors?.some(isNotExported)) return buildFailure(NO_DEFAULT_EXPORT);
    if (!errors?.[0]) return buildFailure(reasonOf(thrown));
    const shown = await confinedMessages(errors.slice(0, ERRORS_SHOWN), boundary);
    return failedBuild(await Promise.all(shown.map((each) => withRemedy(each, project, configs))));
  }
}

interface Job {
  readonly folder: string;
  readonly entry: string;
  readonly manifest: SkillManifest;
  readonly boundary: ImportBoundary;
  readonly generated: GeneratedModules;
}

/** What differs between a current build and a legacy build. */
interface Toolchain {
  readonly platform: BuildOptions;
  readonly beforePlatform: readonly Plugin[];
  /** The plugins that find and load the project's files. */
  readonly files: readonly Plugin[];
}

function optionsOf({ folder, entry, manifest, generated }: Job, tools: Toolchain): BuildOptions {
  const isDefinition = generated.entry !== undefined;
  const plugins = [skeinModules(folder, generated), ...tools.files];
  const common: BuildOptions = {
    absWorkingDir: folder,
    entryPoints: [isDefinition ? GENERATED_ENTRY : entry],
    outfile: `${folder}/skill.js`,
    bundle: true,
    write: false,
    metafile: true,
    sourcemap: 'external',
    sourcesContent: false,
    format: 'esm',
    target: 'es2024',
    charset: 'utf8',
    logLevel: 'silent',
    // This keeps esbuild from reading tsconfig files without regard to the import boundary.
    tsconfigRaw: {},
  };
  if (manifest.sandbox === false) return { ...common, ...UNSANDBOXED, plugins };
  return {
    ...common,
    platform: 'neutral',
    ...tools.platform,
    ...(manifest.workflow && { legalComments: 'inline' }),
    define: {
      ...tools.platform.define,
      ...(isDefinition && DEFINITION),
      ...(manifest.workflow && WORKFLOW),
    },
    plugins: [
      ...(manifest.workflow ? [workflowTimers] : []),
      ...tools.beforePlatform,
      platform,
      ...plugins,
      rejectNodeModules(isDefinition ? TOOLS_HINT : ''),
    ],
  };
}

const linesOf = ({ folder, manifest }: Job, { ownCode }: LoadedFiles) =>
  manifest.workflow && callLinesOf(ownCode, (path) => withoutParents(relative(folder, path)));

function legacyBuilder(job: Job): BuildOrigin['legacyBuild'] {
  async function build(): Promise<LegacyBuild> {
    const loaded: LoadedFiles = { ownCode: new Map(), hashes: new Map() };
    const options = optionsOf(job, {
      platform: LEGACY_PLATFORM,
      beforePlatform: [legacyGlobals],
      files: [confinedFiles(job.boundary, loaded)],
    });
    const { text, map } = outputOf(await buildModule(options), job.folder, linesOf(job, loaded));
    return legacyBuildOf(job.manifest, text + mapComment(map), job.generated.entry !== undefined);
  }
  let result: Promise<LegacyBuild | undefined> | undefined;
  return () => {
    result ??= build().catch(() => undefined);
    return result;
  };
}

/**
 * More concurrent builds would gain no throughput, and each could become slow enough to hit the
 * timeout.
 */
const limitBuilds = limitConcurrency(4);

const buildModule = (options: BuildOptions): Promise<Built> =>
  limitBuilds(() => withEsbuild(({ build }) => build(options) as Promise<Built>, BUILD_MS_MAX));

const TOOLS_HINT =
  '. A workflow leaves such code to a tool, and imports the file of its tools only with `import type`. A file that also starts a node imports modules dynamically, inside `if (import.meta.main)`';
const TYPES_ONLY = 'skein-types';
const GENERATED_ENTRY = 'skein-entry';
/**
 * A definition is validated when its package is built, so the package needs no more of `skein/actor`
 * than this.
 */
const ACTOR_MODULE = `export const defineDurableActor = (definition) => definition;
export const typed = () => ({ '~standard': { version: 1, validate: (value) => ({ value }) } });
export const getActor = ({ actor }, kind, key) => ({ kind, key, call: new Proxy({}, {
  get: (_, method) => typeof method === 'symbol' || method === 'then' || method === 'toJSON'
    ? undefined
    : (input, options) => actor.ask(kind, key, method, input, { ...options, isBodyOmitted: input === undefined }),
}) });`;

/** `skein/skill` has only types, and only `skein/actor` and `skein/workflow` have code for the sandbox. */
const skeinModules = (
  folder: string,
  { entry, actorModule = ACTOR_MODULE }: GeneratedModules,
): Plugin => ({
  name: 'skein-imports',
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^skein(\/|$)/ }, ({ path }) => {
      if (path === 'skein/skill') return { path, namespace: TYPES_ONLY };
      if (path === 'skein/actor') return { path, namespace: 'skein-actor' };
      if (path === 'skein/workflow') return WORKFLOW_RUNTIME;
      const text = `${path} is for nodes and tests; a skill can import only skein/skill, skein/actor and skein/workflow${entry === undefined ? '' : TOOLS_HINT}`;
      return { errors: [{ text }] };
    });
    onResolve({ filter: /^skein-entry$/ }, ({ kind }) =>
      kind === 'entry-point' ? { path: 'actor', namespace: GENERATED_ENTRY } : undefined,
    );
    onLoad({ filter: /.*/, namespace: TYPES_ONLY }, () => ({ contents: '' }));
    onLoad({ filter: /.*/, namespace: 'skein-actor' }, () => ({
      contents: actorModule,
      loader: 'ts',
    }));
    onLoad({ filter: /.*/, namespace: GENERATED_ENTRY }, () => ({
      contents: entry,
      resolveDir: folder,
    }));
  },
});

function outputProblem({ outputs }: Metafile, manifest: SkillManifest): string | undefined {
  const names = declaredExports(manifest);
  // A package may require an optional dependency that is not installed.
  const isAllowed = ({ path, kind }: { readonly path: string; readonly kind: string }) =>
    kind === 'require-call' ||
    (kind === 'dynamic-import' && /^[\w@][^:]*$/.test(path)) ||
    (manifest.sandbox === false && isBuiltin(path));
  for (const { exports, imports, entryPoint } of Object.values(outputs)) {
    const left = imports.find((each) => each.external && !isAllowed(each));
    if (left) return `the import ${left.path} could not be bundled`;
    const missing = entryPoint && names.find((name) => !exports.includes(name));
    if (missing === 'default')
      return 'the module has no default export. Export the skill\'s function or, for an actor-only skill, set "input": false and "output": false in skill.json';
    if (missing) return `the module does not export \`${missing}\`, which skill.json declares`;
  }
  return undefined;
}

export function failedBuild(errors: readonly Message[]): Result<never> {
  const [first, ...others] = errors;
  const { file = '', line, column = 0 } = first?.location ?? {};
  return failure('SKILL_BUILD_FAILED', {
    file,
    ...(line === undefined ? {} : { line, column: column + 1 }),
    reason: first?.text ?? '',
    ...(others.length === 0 ? {} : { more: others.map(textOf) }),
  });
}

const textOf = ({ location, text }: Message): string =>
  location ? `${location.file}:${location.line}:${location.column + 1}: ${text}` : text;

const MARK = '__skein_global_';
const USES = new RegExp(`(typeof )?${MARK}(\\w+)`, 'g');

/**
 * Returns which of these globals a module uses, each with the first file that uses it. A `typeof`
 * check does not count as a use.
 */
export async function globalsIn(
  source: string,
  names: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const define = Object.fromEntries(names.map((name) => [name, `${MARK}${name}`]));
  const { code, map } = await withEsbuild(({ transform }) =>
    transform(source, { define, sourcemap: 'external', target: 'es2024' }),
  );
  const sourceMap = new SourceMap(JSON.parse(map));
  const used = new Map<string, string>();
  for (const [at, line] of code.split('\n').entries())
    for (const { 1: typeofPrefix, 2: name = '', index } of line.matchAll(USES)) {
      if (typeofPrefix !== undefined || used.has(name)) continue;
      const { originalSource = 'it' } = sourceMap.findEntry(at, index) as Partial<SourceMapping>;
      if (!isPlatform(originalSource)) used.set(name, originalSource);
    }
  return used;
}
