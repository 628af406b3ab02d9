/**
 * Bundles a skill's TypeScript or JavaScript and its imports into one self-contained ES module,
 * with esbuild. Every folder is loaded through here, so a skill is identical when it is tested,
 * run, added and packed. The output does not depend on the folder's location. Imports that the
 * sandbox cannot provide are rejected with file and line.
 *
 * A folder may be untrusted, so `import-boundary.ts` limits the files that it can import.
 */
import { isBuiltin, SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';
import { relative } from 'node:path';
import type { BuildFailure, BuildOptions, BuildResult, Message, Metafile, Plugin } from 'esbuild';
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
import {
  isPlatform,
  PLATFORM,
  platform,
  WORKFLOW_RUNTIME,
  withIndirectGlobals,
  workflowTimers,
} from '../platform.ts';
import { browserMaps } from './browser-maps.ts';
import { type CallLines, callLinesOf } from './call-lines.ts';
import { confinedFiles, confinedMessages } from './confined-files.ts';
import type { ImportBoundary } from './import-boundary.ts';
import { ProjectFiles } from './project-files.ts';
import { trackAsyncFunctions } from './track-async.ts';
import type { Origin } from './track-async-thread.ts';

export interface Bundle {
  readonly source: string;
  /** The bundled files, relative to the skill folder. */
  readonly inputs: readonly string[];
  /** The warnings of esbuild, as `file:line:column: text`. */
  readonly notes: readonly string[];
}

const SANDBOXED: BuildOptions = { platform: 'neutral', ...PLATFORM };
/** CommonJS packages load Node modules with `require`, which an ES module lacks. */
const UNSANDBOXED: BuildOptions = {
  platform: 'node',
  banner: {
    // The interpolation keeps the bundler of this file from rewriting the expression.
    js: `import { createRequire as requireOf } from 'node:module';const require = requireOf(import.${'meta'}.url);`,
  },
};
/** The file of an actor or a workflow can also be a program. esbuild resolves no import in a dead branch. */
const DEFINITION: BuildOptions = { define: { ...PLATFORM.define, 'import.meta.main': 'false' } };
/** A workflow runs as a script, which has no `import.meta` and must end with its exports. */
const WORKFLOW: BuildOptions = {
  legalComments: 'inline',
  define: { ...DEFINITION.define, 'import.meta': '{}' },
};
const ERRORS_SHOWN = 10;
const BUILD_MS_MAX = 30_000;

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
  const skeinImports = skeinModules(folder, generated);
  const nodeModules = rejectNodeModules(generated.entry === undefined ? '' : TOOLS_HINT);
  const file = relative(folder, entry);
  const project = new ProjectFiles(boundary);
  const ownCode = new Map<string, string>();
  const buildFailure = (reason: string) => failure('SKILL_BUILD_FAILED', { file, reason });
  try {
    const built = await buildModule({
      absWorkingDir: folder,
      entryPoints: [generated.entry === undefined ? entry : GENERATED_ENTRY],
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
      // A tsconfig in the skill folder is only for the editor.
      tsconfigRaw: {},
      ...(manifest.sandbox === false
        ? { ...UNSANDBOXED, plugins: [skeinImports, confinedFiles(boundary)] }
        : {
            ...SANDBOXED,
            ...(generated.entry !== undefined && DEFINITION),
            ...(manifest.workflow && WORKFLOW),
            plugins: [
              ...(manifest.workflow ? [workflowTimers] : []),
              browserMaps(project),
              platform,
              skeinImports,
              confinedFiles(boundary, ownCode),
              nodeModules,
            ],
          }),
    });
    const nameOf = (path: string): string => withoutParents(relative(folder, path));
    const lines = manifest.workflow && callLinesOf(ownCode, nameOf);
    const source = await moduleIn(built, manifest, lines);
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
    return success({ source, inputs: inputs.sort(), notes: warnings.map(textOf) });
  } catch (thrown) {
    const { errors } = thrown as Partial<BuildFailure>;
    const isNotExported = ({ location, text }: Message): boolean =>
      location?.file.startsWith(GENERATED_ENTRY) === true && text.includes('"default"');
    if (errors?.some(isNotExported))
      return buildFailure(
        'the file has no default export. Write `export default defineDurableActor({ … })` or `export default workflow(…)`',
      );
    return errors?.[0]
      ? failedBuild(await confinedMessages(errors.slice(0, ERRORS_SHOWN), boundary))
      : buildFailure(reasonOf(thrown));
  }
}

type Built = BuildResult<{ readonly write: false; readonly metafile: true }>;

/**
 * More concurrent builds would gain no throughput, and each could become slow enough to hit the
 * timeout.
 */
const limitBuilds = limitConcurrency(4);

const buildModule = (options: BuildOptions): Promise<Built> =>
  limitBuilds(() =>
    withEsbuild(
      ({ build }) => withIndirectGlobals(options, (each) => build(each) as Promise<Built>),
      BUILD_MS_MAX,
    ),
  );

/** Matches the comment that esbuild writes for a file outside the skill folder. */
const ABOVE = /^\/\/ (\.\.\/.+)$/gm;

/**
 * Returns the module with an inline source map, which gives errors their file and line. Leading
 * `../` is removed from paths, so the output does not reveal where packages are installed.
 */
async function moduleIn(
  { outputFiles, metafile }: Built,
  manifest: SkillManifest,
  lines: CallLines | undefined,
): Promise<string> {
  const textWith = (ending: string): string =>
    outputFiles.find(({ path }) => path.endsWith(ending))?.text ?? '';
  const bundled = textWith('skill.js').replace(ABOVE, (line, path) =>
    Object.hasOwn(metafile.inputs, path) ? `// ${withoutParents(path)}` : line,
  );
  const { version, sources, names, ...rest } = JSON.parse(textWith('.map')) as SourceMapPayload;
  const plain = { text: bundled, mappings: rest.mappings };
  const { text, mappings, codeHash } = manifest.workflow
    ? await trackAsyncFunctions({ ...plain, origins: sources.map(originOf) }, BUILD_MS_MAX)
    : { ...plain, codeHash: undefined };
  const map = JSON.stringify({
    version,
    sources: sources.map(withoutParents),
    names,
    mappings,
    x_skein_lines: lines,
    x_skein_code: codeHash,
  });
  const data = Buffer.from(map).toString('base64');
  return `${text}//# sourceMappingURL=data:application/json;base64,${data}\n`;
}

function originOf(source: string): Origin {
  if (isPlatform(source)) return 'platform';
  return source.includes('node_modules/') ? 'package' : 'author';
}

const withoutParents = (path: string): string => path.replace(/^(?:\.\.\/)+/, '');

/** What a skill uses instead of each Node module. */
const ALTERNATIVES: Readonly<Record<string, string>> = {
  fs: 'ctx.fs',
  http: 'fetch',
  https: 'fetch',
  http2: 'fetch',
  net: 'fetch',
  crypto: 'the global crypto (hashes, HMAC, random values) and ctx.random',
};
const TOOLS_HINT =
  '. A workflow leaves such code to a tool, and imports the file of its tools only with `import type`. A file that also starts a node imports modules dynamically, inside `if (import.meta.main)`';
const TYPES_ONLY = 'skein-types';
const GENERATED_ENTRY = 'skein-entry';
/**
 * A definition is validated when its package is built, so the package needs no more of `skein/actor`
 * than this. A change to an export changes the content hashes of the packages that import it.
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

const rejectNodeModules = (hint: string): Plugin => ({
  name: 'reject-node-modules',
  setup: ({ onResolve }) => {
    onResolve({ filter: /.*/ }, ({ path }) => {
      if (!isBuiltin(path)) return undefined;
      const name = path.replace(/^node:/, '').split('/', 1)[0] ?? '';
      const text = `the Node module ${path} is not available in the sandbox: use ${ALTERNATIVES[name] ?? 'ctx'} instead${hint}`;
      return { errors: [{ text }] };
    });
  },
});

function outputProblem({ outputs }: Metafile, manifest: SkillManifest): string | undefined {
  const names = declaredExports(manifest);
  // A package may require an optional dependency that is not installed.
  const isAllowed = ({ path, kind }: { readonly path: string; readonly kind: string }) =>
    kind === 'require-call' || (manifest.sandbox === false && isBuiltin(path));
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

function failedBuild(errors: readonly Message[]): Result<never> {
  const [first, ...others] = errors;
  const { file = '', line, column = 0 } = first?.location ?? {};
  return failure('SKILL_BUILD_FAILED', {
    file,
    ...(line === undefined ? {} : { line, column: column + 1 }),
    reason: withRemedy(first?.text ?? ''),
    ...(others.length === 0 ? {} : { more: others.map(textOf) }),
  });
}

/** Adds the next step to esbuild's message about a missing package. */
const withRemedy = (text: string): string => {
  const [, name] = /^Could not resolve "([^."/][^"]*)"$/.exec(text) ?? [];
  return name === undefined
    ? text
    : `${text}: run npm install ${name}, or correct the package name`;
};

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
