/** The published declarations refuse the same mistakes, and accept the same programs, in each release of TypeScript. */
import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { writeProject } from '../support/compile-programs.ts';
import { skillFolders } from '../support/skill-folder.ts';
import { ROOT } from '../support/sources.ts';
import { ALL_PROGRAMS, CASES } from '../support/type-mistakes.ts';

const exec = promisify(execFile);
const folders = skillFolders();
const inApp = Object.entries(ALL_PROGRAMS).map(([file, text]) => [`app/${file}`, text]);
const project = writeProject(Object.fromEntries(inApp), {
  compilerOptions: {
    target: 'es2022',
    module: 'nodenext',
    types: ['node'],
    strict: true,
    skipLibCheck: true,
    // A library must be able to name the types of the workflows and actors that it exports.
    declaration: true,
    emitDeclarationOnly: true,
    rootDir: 'app',
    outDir: 'out',
  },
  include: ['app/*.ts'],
});
const ownCompiler = join(ROOT, 'node_modules/typescript/bin/tsc');

beforeAll(async () => {
  const skein = join(project, 'app/node_modules/skein');
  mkdirSync(skein, { recursive: true });
  copyFileSync(join(ROOT, 'package.json'), join(skein, 'package.json'));
  const build = ['-p', 'dev/tsconfig.build.json', '--outDir', join(skein, 'dist')];
  await exec(process.execPath, [ownCompiler, ...build], { cwd: ROOT });
}, 180_000);
afterAll(() => {
  folders.remove();
  rmSync(project, { recursive: true });
});

async function install(version) {
  const cwd = folders.make({}, { 'package.json': '{}' });
  const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
  await exec('npm', ['install', ...flags, `typescript@${version}`], { cwd });
  return join(cwd, 'node_modules/typescript/bin/tsc');
}

it.each(['5.0.4', '5.4.5', '6.0.3', 'own'])(
  'TypeScript %s reports the line of each mistake, and no other',
  async (version) => {
    const compiler = version === 'own' ? ownCompiler : await install(version);
    // TypeScript 5.0 crashes when it writes the declarations of these programs.
    const flags =
      version === '5.0.4'
        ? ['--noEmit', '--declaration', 'false', '--emitDeclarationOnly', 'false']
        : [];
    const { stdout } = await exec(process.execPath, [compiler, ...flags], { cwd: project }).catch(
      (failed) => failed,
    );
    const places = Array.from(
      stdout.matchAll(/^(\S+)\((\d+),\d+\): error/gm),
      ([, file, line]) => `${file}:${line}`,
    );
    const expected = CASES.map(({ wrongFile, line }) => `app/${wrongFile}:${line}`);
    expect(new Set(places), stdout).toEqual(new Set(expected));
  },
  180_000,
);
