/** The pre-commit hook, in a repository that has the checkout's configuration and dependencies. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { root } from '../../support/skein-command.ts';

const COPIED = [
  '.githooks',
  '.gitignore',
  'bin',
  'biome.json',
  'package.json',
  'dev/lint',
  'dev/prepare.js',
];

function checkout(subfolder = '.') {
  const repository = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'skein-hook-')));
  onTestFinished(() => fs.rmSync(repository, { recursive: true }));
  const cwd = join(repository, subfolder);
  for (const name of COPIED) fs.cpSync(join(root, name), join(cwd, name), { recursive: true });
  fs.symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'));
  const env = {
    PATH: process.env.PATH,
    HOME: repository,
    GIT_CONFIG_NOSYSTEM: '1',
    npm_command: 'install',
    npm_config_local_prefix: cwd,
  };
  const run = (file, ...args) => spawnSync(file, args, { cwd, env, encoding: 'utf8' });
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid'];
  const git = (...args) => run('git', ...author, ...args);
  git('init', repository);
  git('commit', '--allow-empty', '--message=first');
  return {
    git,
    prepare: () => expect(run(process.execPath, 'dev/prepare.js').status).toBe(0),
    write: (file, text) => fs.writeFileSync(join(cwd, file), text),
    read: (file) => fs.readFileSync(join(cwd, file), 'utf8'),
  };
}

it('formats what is staged, and keeps the unstaged changes out of the commit', () => {
  const { git, prepare, write, read } = checkout();
  prepare();
  const middle = ['b', 'c', 'd', 'e'].map((name) => `export const ${name} = 1;\n`).join('');
  write('my file.ts', `export const a = "x"\n${middle}`);
  write('notes.md', '# Notes\n');
  git('add', 'my file.ts', 'notes.md');
  write('my file.ts', `export const a = "x"\n${middle}export const later = 2;\n`);
  expect(git('commit', '--message=second')).toMatchObject({ status: 0 });
  const formatted = `export const a = 'x';\n${middle}`;
  expect(git('show', 'HEAD:my file.ts').stdout).toBe(formatted);
  expect(read('my file.ts')).toBe(`${formatted}export const later = 2;\n`);
});

it('refuses a commit with a lint error, and names it', () => {
  const { git, prepare, write, read } = checkout();
  prepare();
  write('bad.ts', 'debugger;\n');
  git('add', 'bad.ts');
  write('bad.ts', 'debugger;\nexport const later = 2;\n');
  const { status, stderr } = git('commit', '--message=second');
  expect(stderr).toMatch(/bad\.ts.*noDebugger/);
  expect(status).toBe(1);
  expect(read('bad.ts')).toBe('debugger;\nexport const later = 2;\n');
});

it('refuses a commit whose formatting conflicts with unstaged changes, and restores the file', () => {
  const { git, prepare, write, read } = checkout();
  prepare();
  write('a.ts', 'export const a = "x"\n');
  git('add', 'a.ts');
  write('a.ts', 'export const a = "x"\nexport const later = 2;\n');
  expect(git('commit', '--message=second').status).toBe(1);
  expect(git('show', ':a.ts').stdout).toBe('export const a = "x"\n');
  expect(read('a.ts')).toBe('export const a = "x"\nexport const later = 2;\n');
});

it('is not set up in a repository that only contains a copy of Skein', () => {
  const { git, prepare } = checkout('vendor/skein');
  prepare();
  expect(git('config', 'core.hooksPath').stdout).toBe('');
});

it("does not replace a developer's own hooks", () => {
  const { git, prepare } = checkout();
  git('config', 'core.hooksPath', 'mine');
  prepare();
  expect(git('config', 'core.hooksPath').stdout).toBe('mine\n');
});
