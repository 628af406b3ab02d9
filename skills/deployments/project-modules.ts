/** Resolves and parses the modules that a folder imports, each once and only on demand. */
import { readFile } from 'node:fs/promises';
import { dirname, relative, resolve } from 'node:path';
import type { PluginBuild } from 'esbuild';
import { withEsbuild } from '../../host/index.ts';
import { memoized } from '../bundler/project-files.ts';
import { type ModuleOutline, outlineOf } from './module-outline.ts';

export const SOURCE = /\.([cm]?[jt]s|[jt]sx)$/;
const INSTALLED_PACKAGE = /^.*[/\\]node_modules[/\\](?:@[^/\\]+[/\\])?[^/\\]+/;

/** All paths are absolute. */
export interface ProjectModules {
  /** Rejects if the file is unreadable or has a syntax error. */
  readonly outlineOf: (file: string) => Promise<ModuleOutline>;
  /** Returns undefined for an import that cannot lead to a definition, such as a style sheet or an unrelated package. */
  readonly resolve: (specifier: string, importer: string) => Promise<string | undefined>;
}

/** esbuild resolves imports only during a build, so `work` runs inside an empty one. */
export async function withProjectModules<Value>(
  folder: string,
  work: (modules: ProjectModules) => Promise<Value>,
): Promise<Value> {
  const { promise, resolve: settle } = Promise.withResolvers<Value>();
  // The caller gets a rejection only once the build has ended.
  const ended = promise.then(
    () => undefined,
    () => undefined,
  );
  const setup = (build: PluginBuild): void =>
    build.onStart(() => {
      settle(work(modulesOf(build, folder)));
      return ended;
    });
  await withEsbuild(({ build }) =>
    build({
      absWorkingDir: folder,
      stdin: { contents: '' },
      bundle: true,
      write: false,
      logLevel: 'silent',
      plugins: [{ name: 'project-modules', setup }],
    }),
  );
  return promise;
}

function modulesOf(build: PluginBuild, folder: string): ProjectModules {
  const usesSkein = memoized((directory) =>
    readFile(resolve(directory, 'package.json'), 'utf8').then(
      (text) => /"skein"\s*:/.test(text),
      () => false,
    ),
  );
  const resolved = memoized(async (key): Promise<string | undefined> => {
    const [specifier = '', resolveDir] = key.split('\0');
    const { path } = await build.resolve(specifier, { resolveDir, kind: 'import-statement' });
    if (!SOURCE.test(path)) return undefined;
    const [installed] = INSTALLED_PACKAGE.exec(path) ?? [];
    const isOwn = installed === undefined || folder.startsWith(installed);
    return isOwn || (await usesSkein(installed)) ? path : undefined;
  });
  return {
    outlineOf: memoized((file) => outlineOf(file, relative(folder, file))),
    resolve: (specifier, importer) => resolved(`${specifier}\0${dirname(importer)}`),
  };
}
