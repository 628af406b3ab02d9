/**
 * Enforces a skill's import boundary in esbuild, for the files that it bundles, the source maps
 * that it follows and the files that it quotes in errors.
 */
import { basename, dirname, extname, resolve, sep } from 'node:path';
import type { Loader, Message, OnLoadResult, Plugin, PluginBuild, TransformFailure } from 'esbuild';
import { LIMITS, type Result, success } from '../../contracts/index.ts';
import { readBounded, textOf } from '../../host/index.ts';
import type { ImportBoundary } from './importable-paths.ts';
import { fileHashOf } from './input-hash.ts';
import { realPathOf } from './npm-project.ts';
import { type Fields, memoized } from './project-files.ts';
import type { Tsconfigs } from './tsconfig.ts';

/** All files of one skill together. */
const READ_BYTES_MAX = 64 * 1024 * 1024;
const LOADERS: Readonly<Record<string, Loader>> = {
  '.ts': 'ts',
  '.mts': 'ts',
  '.cts': 'ts',
  '.tsx': 'tsx',
  '.js': 'js',
  '.mjs': 'js',
  '.cjs': 'js',
  '.jsx': 'jsx',
  '.json': 'json',
};
/** Marks the messages of this plugin, so that the import they refer to can be added. */
const REFUSED = 'refused-import';
const IMPORT_LENGTH_MAX = 200;
/** How esbuild names modules that are not on the disk: those of Skein's plugins, and data: URLs. */
const VIRTUAL_FILE = /^(skein[\w-]*:|<)/;

/** An author cannot correct the encoding of a dependency, so it gets no stricter reading than in Node. */
const asNodeReads = (bytes: Buffer): Result<string> => success(bytes.toString('utf8'));

const refuse = (text: string) => ({ errors: [{ text, detail: REFUSED }] });

/** What a build has read, by path. */
export interface LoadedFiles {
  /** The text of each module that is not in a dependency. */
  readonly ownCode: Map<string, string>;
  readonly hashes: Map<string, string>;
}

/**
 * Every bundled file passes through `onLoad`, however it was found: glob imports, for one, never reach
 * `onResolve`. Without `configs`, files are compiled with the default options.
 */
export function confinedFiles(
  boundary: ImportBoundary,
  { ownCode, hashes }: LoadedFiles,
  configs?: Tsconfigs,
): Plugin {
  let readBytes = 0;
  /** A bundle may take several passes, which read no file again. */
  const results = new Map<string, Promise<OnLoadResult>>();
  const whyOutside = memoized((path) => boundary.whyOutside(path));
  const load = async (path: string, esbuild: Esbuild): Promise<OnLoadResult> => {
    const file = (await realPathOf(path)) ?? path;
    const refused = await boundary.whyNotImportable(file);
    if (refused !== undefined) return refuse(refused);
    const loader = LOADERS[extname(file)];
    if (!loader) return refuse('a skill can import only JavaScript, TypeScript and JSON files');
    const isDependency = file.split(sep).includes('node_modules');
    const decode = isDependency ? asNodeReads : textOf;
    const text = await readBounded(file, LIMITS.skillSourceBytes, decode);
    if (!text.ok) return refuse(text.error.message);
    readBytes += text.value.length;
    if (readBytes > READ_BYTES_MAX)
      return refuse(`the skill's imports exceed the limit of ${READ_BYTES_MAX} bytes`);
    if (!isDependency && loader !== 'json') ownCode.set(path, text.value);
    const resolveDir = dirname(path);
    const contents =
      loader === 'json' ? text.value : await withConfinedMap(text.value, resolveDir, boundary);
    const isCompiled = loader !== 'js' && loader !== 'json';
    const options = isCompiled && configs ? (await configs.at(resolveDir)).emit : {};
    hashes.set(path, fileHashOf(file, text.value, options));
    if (Object.keys(options).length === 0) return { contents, loader, resolveDir };
    return { ...(await compiled(esbuild, { path, contents, loader }, options)), resolveDir };
  };
  return {
    name: 'confined-files',
    setup: ({ onResolve, onLoad, esbuild }) => {
      // Refusing before the lookup keeps `try { require(path) }` from finding out which host files exist.
      onResolve(
        { filter: /^(\.\.?(\/|$)|\/)/, namespace: 'file' },
        async ({ path, resolveDir, kind }) => {
          const outside =
            kind === 'entry-point' ? undefined : await whyOutside(resolve(resolveDir, path));
          return outside === undefined ? undefined : refuse(outside);
        },
      );
      onResolve({ filter: /^file:/ }, () =>
        refuse('a skill cannot import a file: URL. Use a relative path within its project'),
      );
      onLoad({ filter: /.*/, namespace: 'file' }, ({ path }) => {
        const result = results.get(path) ?? load(path, esbuild);
        results.set(path, result);
        return result;
      });
      onLoad({ filter: /.*/, namespace: 'dataurl' }, ({ path }) =>
        decodedData(path).includes(MAP_PRAGMA)
          ? refuse('a data: URL cannot name a source map. Remove its sourceMappingURL comment')
          : undefined,
      );
    },
  };
}

type Esbuild = PluginBuild['esbuild'];

/** A build has one set of compiler options, but each package of a workspace may have its own. */
async function compiled(
  esbuild: Esbuild,
  { path, contents, loader }: { path: string; contents: string; loader: Loader },
  compilerOptions: Fields,
): Promise<OnLoadResult> {
  const located = (message: Message): Message => ({
    ...message,
    location: message.location && { ...message.location, file: path, namespace: 'file' },
  });
  try {
    const { code } = await esbuild.transform(contents, {
      loader,
      sourcefile: basename(path),
      sourcemap: 'inline',
      sourcesContent: false,
      charset: 'utf8',
      tsconfigRaw: JSON.stringify({ compilerOptions }),
    });
    return { contents: code, loader: 'js' };
  } catch (thrown) {
    const { errors } = thrown as Partial<TransformFailure>;
    if (!errors) throw thrown;
    return { errors: errors.map(located) };
  }
}

const MAP_PRAGMA = 'sourceMappingURL';
const MAP_FILE = /^\/\/[#@] sourceMappingURL=([\w.@$+-][\w./@$+-]*\.map)$/;
const MAP_INLINE = /^\/\/[#@] sourceMappingURL=data:[\w/+=;,-]+$/;

/**
 * esbuild reads the file that a source map comment names without asking any plugin, and copies parts of it into the bundle or into an
 * error. It obeys the last such comment, so one more with an unknown URL scheme disables all the others.
 */
async function withConfinedMap(
  text: string,
  directory: string,
  boundary: ImportBoundary,
): Promise<string> {
  if (!text.includes(MAP_PRAGMA)) return text;
  const trimmed = text.trimEnd();
  const lastLine = trimmed.slice(trimmed.lastIndexOf('\n') + 1);
  if (MAP_INLINE.test(lastLine)) return text;
  const [, name] = MAP_FILE.exec(lastLine) ?? [];
  const map = name === undefined ? undefined : await realPathOf(resolve(directory, name));
  const isAllowed = map?.endsWith('.map') && (await boundary.whyRefused(map)) === undefined;
  return isAllowed ? text : `${text}\n//# ${MAP_PRAGMA}=none:\n`;
}

/** The content of a data: URL under both of its encodings. */
function decodedData(url: string): string {
  const data = url.slice(url.indexOf(',') + 1);
  const unescaped = data.replace(/%([0-9a-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return `${unescaped}\n${Buffer.from(data, 'base64').toString('latin1')}`;
}

/**
 * Makes esbuild's messages fit to show. It reads package.json files by itself while it resolves, and quotes them when they are invalid,
 * so a message about a file that the skill may not read loses its text. A refusal gains the import that caused it.
 */
export function confinedMessages(
  messages: readonly Message[],
  boundary: ImportBoundary,
): Promise<readonly Message[]> {
  return Promise.all(messages.map((message) => confinedMessage(message, boundary)));
}

async function confinedMessage(message: Message, boundary: ImportBoundary): Promise<Message> {
  const { location, detail, text } = message;
  if (!location) return message;
  if (detail === REFUSED) {
    const { lineText, column, length } = location;
    // esbuild counts columns in bytes.
    const written = Buffer.from(lineText).toString(
      'utf8',
      column,
      column + Math.min(length, IMPORT_LENGTH_MAX),
    );
    return { ...message, text: `cannot import ${written}: ${text}` };
  }
  const file = await realPathOf(resolve(boundary.folder, location.file));
  const isQuotable =
    file === undefined ? VIRTUAL_FILE.test(location.file) : await mayQuote(file, boundary);
  if (isQuotable) return message;
  const hidden =
    'esbuild cannot use this file. The reason is not shown, because the skill may not read the file. Correct the file, or the import or link that leads to it';
  return { ...message, text: hidden, location: { ...location, line: 1, column: 0, lineText: '' } };
}

async function mayQuote(file: string, boundary: ImportBoundary): Promise<boolean> {
  if (basename(file) === 'package.json' || extname(file) === '.map')
    return (await boundary.whyRefused(file)) === undefined;
  return extname(file) in LOADERS && (await boundary.whyNotImportable(file)) === undefined;
}
