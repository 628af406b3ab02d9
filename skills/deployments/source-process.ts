/** The parser process in which a node builds a tenant's uploaded source files. It works in its scratch folder. */
import { rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { type BuiltDeployment, failure, resultOf, valueIn } from '../../contracts/index.ts';
import { makeFolder, serveJobs, withEsbuild } from '../../host/index.ts';
import { scanDeployment } from './build.ts';
import { parseSources } from './parse-sources.ts';
import type { SourceJob } from './source-builder.ts';
import { definitionSites } from './source-definitions.ts';
import { importedPackages } from './source-imports.ts';

const FOLDER = resolve('upload');
/** This reason of the bundler names the node's folders, and has advice that a customer cannot follow. */
const OUTSIDE = /\/[^"']*? is outside the project [^"]*/g;

function withParent(path: string): string {
  makeFolder(dirname(path));
  return path;
}

/** The packages become linked dependencies of a project, which the import boundary then allows. */
async function build({
  files,
  packages,
  folders,
  reuseContext,
}: SourceJob): Promise<BuiltDeployment> {
  const sources = valueIn(await parseSources(files));
  const imported = valueIn(importedPackages(sources, packages));
  const sites = valueIn(definitionSites(sources));
  for (const [name, position] of imported) {
    const reason = `the platform offers the package ${name}, but has not installed it on this node`;
    const installed =
      folders[packages.indexOf(name)] ??
      valueIn<never>(failure('SKILL_BUILD_FAILED', { ...position, reason }));
    await symlink(installed, withParent(resolve('node_modules', name)));
  }
  const dependencies = Object.fromEntries(Array.from(imported.keys(), (name) => [name, '*']));
  await writeFile('package.json', JSON.stringify({ dependencies }));
  for (const [file, text] of Object.entries(files))
    await writeFile(withParent(resolve(FOLDER, file)), text);
  return valueIn(await valueIn(await scanDeployment(FOLDER, { reuseContext })).build({ sites }));
}

// A confinement in which esbuild cannot run must fail now, while the node can still choose another.
await withEsbuild(({ transform }) => transform(''));
serveJobs<SourceJob>(async (job) => {
  // The steps of a build share one esbuild process.
  const built = await withEsbuild(() => resultOf(() => build(job)));
  for (const name of [FOLDER, 'node_modules']) await rm(name, { recursive: true, force: true });
  const answer = JSON.stringify(built)
    .replaceAll(`${FOLDER}/`, '')
    .replaceAll(FOLDER, 'the upload');
  return built.ok
    ? answer
    : answer.replaceAll(
        OUTSIDE,
        'it is neither in the upload nor in a package that the platform offers',
      );
});
