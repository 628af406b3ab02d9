/** Runs programs as on a Mac, as far as Linux can imitate one. On a Mac, it runs them in the same way. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { finished, root } from './skein-command.ts';
import { until } from './until.ts';

/** The length of `$TMPDIR` on macOS. */
const TMPDIR_LENGTH = 48;

/** @param programs the files that are on the PATH, beside Node */
export function laptop(programs: readonly string[] = []) {
  const base = mkdtempSync('/tmp/skein-laptop-');
  mkdirSync(join(base, 'private/var'), { recursive: true });
  symlinkSync('private/var', join(base, 'var'));
  const temporary = join(base, 'var/T').padEnd(TMPDIR_LENGTH, 'T');
  const [project, bin, log] = [join(temporary, 'project'), join(base, 'bin'), join(base, 'log')];
  for (const folder of [project, bin]) mkdirSync(folder, { recursive: true });
  for (const file of [process.execPath, ...programs])
    symlinkSync(file, join(bin, file.split('/').at(-1)));
  writeFileSync(log, '');
  const children: ChildProcess[] = [];
  const start = (args: readonly string[], env: NodeJS.ProcessEnv = {}) => {
    const child = spawn(process.execPath, ['--disable-warning=ExperimentalWarning', ...args], {
      cwd: project,
      env: {
        ...process.env,
        PATH: bin,
        TMPDIR: `${temporary}/`,
        NO_COLOR: '1',
        NODE_OPTIONS: `--require=${JSON.stringify(join(root, 'tests/support/without-linux.cjs'))}`,
        WITHOUT_LINUX_LOG: log,
        SKEIN_HIDDEN_PROGRAMS: 'linux',
        SKEIN_UNSUPERVISED: '0s',
        ...env,
      },
    });
    children.push(child);
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        output += chunk;
      });
    const prints = (text: RegExp) =>
      until(
        `the command prints ${text}`,
        () => {
          if (text.test(output)) return true;
          if (child.exitCode !== null) throw new Error(`The command has exited:\n${output}`);
        },
        180_000,
      );
    return { child, ended: finished(child), prints };
  };
  return {
    project,
    start,
    skein: (...args: readonly string[]) => start([join(root, 'bin/skein.js'), ...args]),
    write(files: Readonly<Record<string, string>>) {
      for (const [path, text] of Object.entries(files)) {
        mkdirSync(dirname(join(project, path)), { recursive: true });
        writeFileSync(join(project, path), text);
      }
    },
    /** Lists what the programs have tried to use of Linux. */
    linuxUses: () => readFileSync(log, 'utf8').split('\n').filter(Boolean),
    remove() {
      for (const child of children) child.kill('SIGKILL');
      rmSync(base, { recursive: true, force: true, maxRetries: 10 });
    },
  };
}
