/**
 * `npm run examples` runs every numbered example, and then those of the last release as it shipped them.
 * Each example checks its own output.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unzipSync } from 'fflate';
import { examplesFile, RELEASES } from './compatibility/baselines.ts';
import { root, run } from './run.ts';

const FLAGS = ['--conditions=skein-source', '--disable-warning=ExperimentalWarning'];

function runNumbered(project: string, label: string): number {
  const names = fs
    .readdirSync(join(project, 'examples'))
    .filter((name) => /^\d\d-.*\.ts$/.test(name));
  for (const name of names.sort())
    run(`${name}${label}`, process.execPath, [...FLAGS, join(project, 'examples', name)]);
  return names.length;
}

/** Returns a project that has a release's examples, and depends on this checkout. */
function projectOf(release: string): string {
  const project = fs.mkdtempSync(join(tmpdir(), 'skein-examples-'));
  process.once('exit', () => fs.rmSync(project, { recursive: true, force: true }));
  for (const [path, bytes] of Object.entries(unzipSync(fs.readFileSync(examplesFile(release))))) {
    if (path.endsWith('/')) fs.mkdirSync(join(project, path));
    else fs.writeFileSync(join(project, path), bytes);
  }
  fs.writeFileSync(join(project, 'package.json'), '{ "name": "examples", "type": "module" }');
  fs.mkdirSync(join(project, 'node_modules'));
  fs.symlinkSync(root, join(project, 'node_modules/skein'));
  fs.symlinkSync(join(root, 'node_modules/zod'), join(project, 'node_modules/zod'));
  return project;
}

const current = runNumbered(root, '');
const release = RELEASES.at(-1) as string;
const project = projectOf(release);
const released = runNumbered(project, ` of ${release}`);
// No numbered example uses `skein/app`.
run(
  `checkout of ${release}`,
  process.execPath,
  [...FLAGS, 'shop.ts'],
  {},
  join(project, 'examples/checkout'),
);
process.stdout.write(`\n${current} examples passed, and ${released + 1} of ${release}\n`);
