/**
 * The process in which a node builds uploaded source files, one upload at a time. It answers each line on
 * its pipe with another, and has a temporary working directory.
 */
import { rmSync } from 'node:fs';
import { rm, symlink, writeFile } from 'node:fs/promises';
import { Socket } from 'node:net';
import { dirname, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { type BuiltDeployment, failure, resultOf, valueIn } from '../../contracts/index.ts';
import { makeFolder, withEsbuild } from '../../host/index.ts';
import { installedPackage } from '../bundler/npm-project.ts';
import { scanDeployment } from './build.ts';
import { parseSources } from './parse-sources.ts';
import type { SourceJob } from './source-builder.ts';
import { definitionSites } from './source-definitions.ts';
import { importedPackages } from './source-imports.ts';

const FOLDER = resolve('upload');

function withParent(path: string): string {
  makeFolder(dirname(path));
  return path;
}

/** The packages become linked dependencies of a project, which the import boundary then allows. */
async function build({
  files,
  packages,
  project,
  reuseContext,
}: SourceJob): Promise<BuiltDeployment> {
  const sources = valueIn(await parseSources(files));
  const imported = valueIn(importedPackages(sources, packages));
  const sites = valueIn(definitionSites(sources));
  for (const [name, position] of imported) {
    const reason = `the platform offers the package ${name}, but has not installed it on this node`;
    const installed =
      (await installedPackage(name, project)) ??
      valueIn<never>(failure('SKILL_BUILD_FAILED', { ...position, reason }));
    await symlink(installed, withParent(resolve('node_modules', name)));
  }
  const dependencies = Object.fromEntries(Array.from(imported.keys(), (name) => [name, '*']));
  await writeFile('package.json', JSON.stringify({ dependencies }));
  for (const [file, text] of Object.entries(files))
    await writeFile(withParent(resolve(FOLDER, file)), text);
  return valueIn(await valueIn(await scanDeployment(FOLDER, { reuseContext })).build({ sites }));
}

const pipe = new Socket({ fd: 3 });
pipe.on('error', () => undefined);
pipe.once('close', () => {
  rmSync(FOLDER, { recursive: true, force: true });
  process.exit();
});
for await (const line of createInterface({ input: pipe })) {
  // The steps of a build share one esbuild process.
  const built = await withEsbuild(() => resultOf(() => build(JSON.parse(line))));
  for (const name of [FOLDER, 'node_modules']) await rm(name, { recursive: true, force: true });
  const answer = JSON.stringify(built)
    .replaceAll(`${FOLDER}/`, '')
    .replaceAll(FOLDER, 'the upload');
  pipe.write(`${answer}\n`);
}
