#!/usr/bin/env node
// `npm create skein my-app` and `skein create my-app`: copies the template, installs its dependencies and runs its tests.
import { spawnSync } from 'node:child_process';
import {
  accessSync,
  constants,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { basename, join, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

const usage = 'npm create skein my-app [-- --skein VERSION|TARBALL|GIT-URL]';
/** Git, editors and the Finder create these in a folder that its user thinks of as empty. */
const isHarmless = (entry) => /^(\.(git|DS_Store|idea|vscode)|LICENSE)$/.test(entry);
const fail = (message) => {
  console.error(message);
  process.exit(2);
};
const { values, positionals } = read();
if (values.help) {
  console.log(
    `Creates a Skein project, installs its dependencies and runs its tests.\n\nUsage: ${usage}`,
  );
  process.exit(0);
}
const [named = ''] = positionals;
if (named === '' || positionals.length > 1) fail(`Name a folder for the project: ${usage}`);
const folder = resolve(named);
const name = basename(folder)
  .toLowerCase()
  .replaceAll(/[^a-z0-9-]+/g, '-')
  .replaceAll(/^-+|-+$/g, '');
if (name === '')
  fail(
    `${JSON.stringify(basename(folder))} is not a valid project name: use letters, digits and -`,
  );
if (
  existsSync(folder) &&
  (!statSync(folder).isDirectory() || !readdirSync(folder).every(isHarmless))
)
  fail(`${folder} already exists and is not an empty folder. Nothing was changed.`);

const givenSpec = values.skein === undefined ? undefined : specOf(values.skein);

const env = npmEnvironment();

// A half-written project would make the next attempt fail, so any exit before the end of the installation removes it.
const existing = existsSync(folder) ? readdirSync(folder) : undefined;
process.on('exit', removeProject);
// Ctrl-C then ends only npm, whose failure ends this process.
const awaitNpm = () => undefined;
process.on('SIGINT', awaitNpm);

cpSync(fileURLToPath(new URL('./template', import.meta.url)), folder, { recursive: true });
// npm omits files named .gitignore from packages.
renameSync(join(folder, 'gitignore'), join(folder, '.gitignore'));
const file = join(folder, 'package.json');
const project = JSON.parse(readFileSync(file, 'utf8'));
project.name = name;
project.dependencies.skein = givenSpec ?? ownSpec() ?? project.dependencies.skein;
writeFileSync(file, `${JSON.stringify(project, null, 2)}\n`);

console.log(`Created ${folder}. Installing its dependencies, which takes about a minute...`);
run('npm', 'install', '--no-audit', '--no-fund');
process.off('exit', removeProject).off('SIGINT', awaitNpm);
const tested = spawnSync('npm', ['test', '--silent'], { cwd: folder, env, stdio: 'inherit' });
const way = relative('.', folder) || '.';
console.log(`
next:
  cd ${/\s/.test(way) ? JSON.stringify(way) : way}
  npm start                           # run app.ts, which starts a workflow (Node.js 26)
  npx skein run workflows/welcome.ts  # run the workflow alone
  npm run dev                         # run and test it on every save
  see README.md for more`);
process.exit(tested.status ?? 1);

/** Leaves the folder as it was before this command. */
function removeProject() {
  if (!existsSync(folder)) return;
  const added = existing ? readdirSync(folder).filter((entry) => !existing.includes(entry)) : ['.'];
  for (const entry of added) rmSync(join(folder, entry), { recursive: true, force: true });
}

/** A tarball, a folder, or anything else that npm accepts as a dependency. */
function specOf(given) {
  if (existsSync(given)) return `file:${resolve(given)}`;
  if (/^(\.|\/)|^[^:]+\.tgz$/.test(given)) fail(`--skein: ${resolve(given)} does not exist.`);
  return given;
}

/** When this script is part of Skein, the project depends on that Skein: the last commit of a checkout, or a copy of an installed package. */
function ownSpec() {
  const root = resolve(fileURLToPath(new URL('../..', import.meta.url)));
  if (!existsSync(join(root, 'bin/skein.js'))) return undefined;
  if (existsSync(join(root, '.git'))) return `git+${pathToFileURL(root)}`;
  if (!existsSync(join(root, 'dist'))) return undefined;
  const { version, files } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const tarball = `vendor/skein-${version}.tgz`;
  // `npm pack` would run the build script, which an installed package lacks. The copy resolves pnpm's hard links, which npm does not unpack.
  const staged = join(folder, 'vendor/package');
  const filter = (path) => !files.includes(`!${relative(root, path)}`);
  for (const entry of ['package.json', ...files])
    if (existsSync(join(root, entry)))
      cpSync(join(root, entry), join(staged, entry), { recursive: true, filter });
  run('tar', '-czf', tarball, '-C', 'vendor', 'package');
  rmSync(staged, { recursive: true });
  return `file:${tarball}`;
}

/** npm fails without a writable home directory, which the user of a container may lack. */
function npmEnvironment() {
  try {
    accessSync(homedir(), constants.W_OK);
    return process.env;
  } catch {
    const home = join(folder, 'node_modules/.cache');
    return { HOME: home, npm_config_cache: join(home, 'npm'), ...process.env };
  }
}

function run(program, ...args) {
  const ran = spawnSync(program, args, {
    cwd: folder,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
    encoding: 'utf8',
  });
  if (ran.status === 0) return;
  fail(
    `${program} ${args.join(' ')} failed in ${folder}:\n${`${ran.stdout ?? ''}${ran.stderr ?? ran.error}`.trim()}\nThe project was not created. Correct the cause, and run the same command again.`,
  );
}

function read() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: { skein: { type: 'string' }, help: { type: 'boolean', short: 'h' } },
    });
  } catch (thrown) {
    return fail(`${thrown.message}\n${usage}`);
  }
}
