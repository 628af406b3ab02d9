/** Finds the files of a folder that may export workflows or actors, without running any. */
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { join, posix, relative, resolve, sep } from 'node:path';
import type { BuildFailure, Metafile } from 'esbuild';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { withEsbuild } from '../../host/index.ts';
import { failedBuild } from '../bundler/bundle.ts';
import type { DefinitionKind, FileBundle } from './bundles.ts';
import { isDefiningImport, traceFile } from './definition-trace.ts';
import { type ProjectModules, SOURCE, withProjectModules } from './project-modules.ts';

export type DefinitionFile = Pick<FileBundle, 'file' | 'kind'>;

const IGNORED = /^\.|^(node_modules|tests?|__\w+__)$|\.(test|spec|test-d|d)\.([cm]?[jt]s|[jt]sx)$/;
/** The other source files, with JSX or CommonJS, are often an application's own code, which the sandbox cannot load. */
const PLAIN_MODULE = /\.m?[jt]s$/;
const SPECIFIER = /(?<=\b(?:from|import|require)[\s(]*['"])[^'"\n]+/g;

/**
 * Returns the files that make a definition or export one that no other does, and the plain modules that import `workflow` or
 * `defineDurableActor`, themselves or through other files of the project. Fails with FILE_UNREADABLE or SKILL_BUILD_FAILED.
 */
export async function definitionFiles(path: string): Promise<Result<readonly DefinitionFile[]>> {
  try {
    const folder = await realpath(path);
    const files = (await sourcesIn(folder)).sort();
    const plain = files.filter((file) => PLAIN_MODULE.test(file));
    const found = await withProjectModules(folder, async (modules) => {
      const scan: Scan = { folder, files, modules, inputs: await importGraphOf(folder, plain) };
      return [...(await filesOfKind('workflow', scan)), ...(await filesOfKind('actor', scan))];
    });
    return success(found);
  } catch (thrown) {
    const { errors } = thrown as Partial<BuildFailure>;
    if (errors) return failedBuild(errors.slice(0, 10));
    return failure('FILE_UNREADABLE', { file: path, reason: reasonOf(thrown) });
  }
}

async function sourcesIn(folder: string, below = ''): Promise<string[]> {
  const files: string[] = [];
  for (const name of await readdir(join(folder, below))) {
    if (IGNORED.test(name)) continue;
    const path = posix.join(below, name);
    const isFolder = (await stat(join(folder, path))).isDirectory();
    if (isFolder) files.push(...(await sourcesIn(folder, path)));
    else if (SOURCE.test(name)) files.push(path);
  }
  return files;
}

async function importGraphOf(
  folder: string,
  files: readonly string[],
): Promise<Metafile['inputs']> {
  const contents = files.map((file) => `import ${JSON.stringify(`./${file}`)};`).join('\n');
  const { metafile } = await withEsbuild(({ build }) =>
    build({
      absWorkingDir: folder,
      stdin: { contents, resolveDir: folder },
      bundle: true,
      write: false,
      metafile: true,
      format: 'esm',
      packages: 'external',
      external: ['skein'],
      preserveSymlinks: true,
      ignoreAnnotations: true,
      define: { 'import.meta.main': 'false' },
      logLevel: 'silent',
    }),
  );
  return metafile.inputs;
}

interface Scan {
  readonly folder: string;
  readonly files: readonly string[];
  readonly modules: ProjectModules;
  /** The import graph of the plain modules. */
  readonly inputs: Metafile['inputs'];
}

async function filesOfKind(kind: DefinitionKind, scan: Scan): Promise<DefinitionFile[]> {
  const { folder, files, modules } = scan;
  const importers = await importersOfKind(kind, scan);
  const chosen = new Set(files.filter((file) => PLAIN_MODULE.test(file) && importers.has(file)));
  const exported = new Map<string, readonly string[]>();
  for (const file of files) {
    const path = await realpath(join(folder, file));
    const trace = await traceFile(path, kind, modules).catch(async (thrown: unknown) => {
      if (!chosen.has(file) && (await mayDefine(path, kind, scan, importers))) throw thrown;
    });
    if (trace?.defines) chosen.add(file);
    exported.set(file, trace?.exported ?? []);
  }
  const deployed = new Set([...chosen].flatMap((file) => exported.get(file) ?? []));
  for (const [file, ids] of exported) {
    if (ids.every((id) => deployed.has(id))) continue;
    chosen.add(file);
    for (const id of ids) deployed.add(id);
  }
  return files.filter((file) => chosen.has(file)).map((file) => ({ file, kind }));
}

async function importersOfKind(
  kind: DefinitionKind,
  { folder, modules, inputs }: Scan,
): Promise<ReadonlySet<string>> {
  const importersOf = (imported: string): string[] =>
    Object.keys(inputs).filter((file) =>
      inputs[file]?.imports.some(({ path }) => path === imported),
    );
  const found = new Set<string>();
  for (const file of importersOf(`skein/${kind}`)) {
    const outline = await modules.outlineOf(resolve(folder, file)).catch(() => undefined);
    if (outline?.imports.some((each) => isDefiningImport(each, kind)) ?? true) found.add(file);
  }
  // The loop also visits the files that it adds.
  for (const file of found) for (const importer of importersOf(file)) found.add(importer);
  return found;
}

/** A file with a syntax error has no tree, so its text decides whether the error stops the deploy. */
async function mayDefine(
  path: string,
  kind: DefinitionKind,
  { folder, modules }: Scan,
  importers: ReadonlySet<string>,
): Promise<boolean> {
  for (const [specifier] of (await readFile(path, 'utf8')).matchAll(SPECIFIER)) {
    if (specifier === `skein/${kind}`) return true;
    const imported = await modules.resolve(specifier, path);
    if (imported && importers.has(relative(folder, imported).replaceAll(sep, '/'))) return true;
  }
  return false;
}
