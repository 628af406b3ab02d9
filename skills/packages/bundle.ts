/**
 * A skill's sources, TypeScript or JavaScript with what they import, as one ES module without imports, by esbuild. Whatever loads a
 * folder does it here, so that a skill is the same when it is tested, run, added and packed. The same sources give the same bytes in
 * whatever folder they are. What cannot be had inside the wall is refused with file and line.
 *
 * A folder may be untrusted, so the files that it can import are limited by `import-boundary.ts`.
 */
import { isBuiltin, SourceMap, type SourceMapping } from 'node:module';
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
import { realTimers } from '../../host/index.ts';
import { isPlatform, PLATFORM, platform } from '../platform.ts';
import { confinedFiles, confinedMessages } from './confined-files.ts';
import type { ImportBoundary } from './import-boundary.ts';

export interface Bundle {
  readonly source: string;
  /** Files that are in it, relative to the folder of the skill. */
  readonly inputs: readonly string[];
  /** What esbuild warns of, as `file:line:column: text`. */
  readonly notes: readonly string[];
}

const WALLED: BuildOptions = { platform: 'neutral', ...PLATFORM };
/** Packages in CommonJS ask for modules of Node by `require`, which a module has not. */
const PLAIN: BuildOptions = {
  platform: 'node',
  banner: {
    // Written so that a bundler of this file leaves it alone.
    js: `import { createRequire as requireOf } from 'node:module';const require = requireOf(import.${'meta'}.url);`,
  },
};
const FAULTS_SHOWN = 10;
const BUILD_MS_MAX = 30_000;

/** What the module of a skill has to export. */
export const declaredExports = ({ input, actor }: SkillManifest): readonly string[] => [
  // Without an input there is nothing to call but the actor.
  ...(actor && input === false ? [] : ['default']),
  ...(actor ? ['actor'] : []),
];

/** Failure: SKILL_BUILD_FAILED. */
export async function bundleSkill(
  folder: string,
  entry: string,
  manifest: SkillManifest,
  boundary: ImportBoundary,
): Promise<Result<Bundle>> {
  const file = relative(folder, entry);
  const fault = (reason: string) => failure('SKILL_BUILD_FAILED', { file, reason });
  try {
    const built = await inTurn(async () =>
      buildOnce({
        absWorkingDir: folder,
        entryPoints: [entry],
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
        // A tsconfig beside the skill is for its editor.
        tsconfigRaw: {},
        ...(manifest.sandbox === false
          ? { ...PLAIN, plugins: [skeinImports, confinedFiles(boundary)] }
          : {
              ...WALLED,
              plugins: [platform, skeinImports, confinedFiles(boundary), insideTheWall],
            }),
      }),
    );
    const source = moduleIn(built);
    const sizeBytes = Buffer.byteLength(source);
    if (sizeBytes > LIMITS.skillSourceBytes)
      return fault(`the module has ${sizeBytes} bytes; ${LIMITS.skillSourceBytes} are the most`);
    const unfit = unfitOutput(built.metafile, manifest);
    if (unfit !== undefined) return fault(unfit);
    const inputs = Object.keys(built.metafile.inputs).filter((path) => !path.includes(':'));
    const own = built.warnings.filter(({ location }) => !isPlatform(location?.file));
    const warnings = await confinedMessages(own, boundary);
    return success({ source, inputs: inputs.sort(), notes: warnings.map(textOf) });
  } catch (thrown) {
    const { errors } = thrown as Partial<BuildFailure>;
    return errors?.[0]
      ? failedBuild(await confinedMessages(errors.slice(0, FAULTS_SHOWN), boundary))
      : fault(reasonOf(thrown));
  }
}

type Built = BuildResult<{ readonly write: false; readonly metafile: true }>;

/**
 * Builds that run now, each with what gives it up. esbuild is one process for all of them, which ends with the last; a text that it never
 * comes to the end of, or that breaks it, takes the process along, and the other builds are made again.
 */
const running = new Set<(reason: Error) => void>();
const AGAIN_MAX = 3;
/** More would take no less time together, and each of them so much longer that it might be taken for one without end. */
const inTurn = limitConcurrency(4);

async function buildOnce(options: BuildOptions, again = AGAIN_MAX): Promise<Built> {
  const { build, stop } = await import('esbuild');
  const given = Promise.withResolvers<never>();
  running.add(given.reject);
  const endAll = (why: string): void => {
    void stop();
    for (const giveUp of running) giveUp(new ServiceEnded(why));
  };
  let isLate = false;
  const deadline = realTimers.after(BUILD_MS_MAX, () => {
    isLate = true;
    endAll('a text takes too long');
  });
  try {
    return (await Promise.race([build(options), given.promise])) as Built;
  } catch (thrown) {
    if (isLate)
      throw new Error(
        `it was not read in ${BUILD_MS_MAX} ms: the machine is too busy, or a text has no end`,
      );
    if ('errors' in (thrown as object) || again === 0) throw thrown;
    if (!(thrown instanceof ServiceEnded)) endAll(reasonOf(thrown));
    return await buildOnce(options, again - 1);
  } finally {
    deadline.cancel();
    running.delete(given.reject);
    if (running.size === 0) await stop();
  }
}

class ServiceEnded extends Error {}

/** How a bundle names a file that does not lie in the folder of the skill. */
const ABOVE = /^\/\/ (\.\.\/.+)$/gm;

/** The module with its source map, from which errors get their file and line. Where packages lie above the folder is nobody's business. */
function moduleIn({ outputFiles, metafile }: Built): string {
  const textWith = (ending: string): string =>
    outputFiles.find(({ path }) => path.endsWith(ending))?.text ?? '';
  const text = textWith('skill.js').replace(ABOVE, (line, path) =>
    Object.hasOwn(metafile.inputs, path) ? `// ${placeOf(path)}` : line,
  );
  const { version, sources, names, mappings } = JSON.parse(textWith('.map')) as {
    readonly [field: string]: unknown;
    readonly sources: readonly string[];
  };
  const map = JSON.stringify({ version, sources: sources.map(placeOf), names, mappings });
  const data = Buffer.from(map).toString('base64');
  return `${text}//# sourceMappingURL=data:application/json;base64,${data}\n`;
}

const placeOf = (path: string): string => path.replace(/^(?:\.\.\/)+/, '');

/** Instead of modules of Node. */
const HAS: Readonly<Record<string, string>> = {
  fs: 'ctx.fs',
  http: 'fetch',
  https: 'fetch',
  http2: 'fetch',
  net: 'fetch',
  crypto: 'the global crypto (hashes, HMAC, random values) and ctx.random',
};
const TYPES_ALONE = 'skein-types';

/** `skein/skill` has only types, and no other entry point of Skein is for skills. */
const skeinImports: Plugin = {
  name: 'skein-imports',
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^skein(\/|$)/ }, ({ path }) =>
      path === 'skein/skill'
        ? { path, namespace: TYPES_ALONE }
        : { errors: [{ text: `${path} is for nodes and tests, not for skills` }] },
    );
    onLoad({ filter: /.*/, namespace: TYPES_ALONE }, () => ({ contents: '' }));
  },
};

const insideTheWall: Plugin = {
  name: 'inside-the-wall',
  setup: ({ onResolve }) => {
    onResolve({ filter: /.*/ }, ({ path }) => {
      if (!isBuiltin(path)) return undefined;
      const name = path.replace(/^node:/, '').split('/', 1)[0] ?? '';
      const text = `${path} is a module of Node that reaches outside: a skill has ${HAS[name] ?? 'ctx'} instead`;
      return { errors: [{ text }] };
    });
  },
};

function unfitOutput({ outputs }: Metafile, manifest: SkillManifest): string | undefined {
  const names = declaredExports(manifest);
  // A package may ask for another that is not there, and do without.
  const isFit = ({ path, kind }: { readonly path: string; readonly kind: string }) =>
    kind === 'require-call' || (manifest.sandbox === false && isBuiltin(path));
  for (const { exports, imports, entryPoint } of Object.values(outputs)) {
    const left = imports.find((each) => each.external && !isFit(each));
    if (left) return `it imports ${left.path}, which could not be bundled`;
    const missing = entryPoint && names.find((name) => !exports.includes(name));
    if (missing === 'default')
      return 'it has no default export: the function of the skill (with an actor alone, skill.json says "input": false, "output": false)';
    if (missing) return `it has no export \`${missing}\`, which skill.json declares`;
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

/** esbuild says of a package only that it is not there. */
const withRemedy = (text: string): string => {
  const [, name] = /^Could not resolve "([^."/][^"]*)"$/.exec(text) ?? [];
  return name === undefined ? text : `${text}: npm install ${name}, or correct its name`;
};

const textOf = ({ location, text }: Message): string =>
  location ? `${location.file}:${location.line}:${location.column + 1}: ${text}` : text;

const MARK = '__skein_global_';
const USES = new RegExp(`(typeof )?${MARK}(\\w+)`, 'g');

/** Which of these globals a module uses, with the first file that does. To ask for the type of one is no use. */
export async function globalsIn(
  source: string,
  names: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const { transform } = await import('esbuild');
  const define = Object.fromEntries(names.map((name) => [name, `${MARK}${name}`]));
  const { code, map } = await transform(source, {
    define,
    sourcemap: 'external',
    target: 'es2024',
  });
  const places = new SourceMap(JSON.parse(map));
  const used = new Map<string, string>();
  for (const [at, line] of code.split('\n').entries())
    for (const { 1: isAskedFor, 2: name = '', index } of line.matchAll(USES)) {
      if (isAskedFor !== undefined || used.has(name)) continue;
      const { originalSource = 'it' } = places.findEntry(at, index) as Partial<SourceMapping>;
      if (!isPlatform(originalSource)) used.set(name, originalSource);
    }
  return used;
}
