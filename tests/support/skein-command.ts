/** Runs the command `skein` as a user would: the launcher, in a process of its own, with a data directory of its own. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from './until.ts';

export const root = fileURLToPath(new URL('../../', import.meta.url));

export interface Finished {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

const started: { readonly child: ChildProcess; readonly data: string }[] = [];

/** `remove` ends what still runs there: a test that fails gets no further than its failure. */
export function dataDir(): { readonly path: string; readonly remove: () => void } {
  const path = mkdtempSync(join(tmpdir(), 'skein-e2e-'));
  const remove = () => {
    for (const { child, data } of started) if (data.startsWith(path)) child.kill('SIGKILL');
    rmSync(path, { recursive: true, force: true, maxRetries: 10 });
  };
  return { path, remove };
}

/** `from`: where Skein is; default: here. */
export function startSkein(args: readonly string[], data: string, from = root): ChildProcess {
  const launcher = ['--disable-warning=ExperimentalWarning', join(from, 'bin/skein.js')];
  const child = spawn(process.execPath, [...launcher, ...args], {
    cwd: root,
    // Where a test kills a supervisor, nothing is to stay behind.
    env: { SKEIN_UNSUPERVISED: '0s', ...process.env, SKEIN_DATA_DIR: data },
  });
  started.push({ child, data });
  return child;
}

export interface Up {
  readonly up: ChildProcess;
  readonly ended: Promise<Finished>;
}

/** A group of three nodes that is ready. */
export const startSkeinGroup = (data: string, more: readonly string[] = []): Promise<Up> =>
  startSkeinUp(data, ['--nodes', '3', '--threads', '1', ...more]);

/** A node, or a group, that is ready. */
export async function startSkeinUp(data: string, more: readonly string[]): Promise<Up> {
  const up = startSkein(['up', ...more], data);
  const ended = finished(up);
  let said = '';
  up.stdout?.on('data', (chunk) => {
    said += chunk;
  });
  await until('it is ready', () => /Ctrl-C (ends|to stop)/.test(said), 150_000);
  return { up, ended };
}

export function skein(args: readonly string[], data: string, input?: string): Promise<Finished> {
  const child = startSkein(args, data);
  child.stdin?.end(input);
  return finished(child);
}

export function finished(child: ChildProcess): Promise<Finished> {
  let stdout = '';
  let stderr = '';
  child.stdout?.on('data', (chunk) => {
    stdout += chunk;
  });
  child.stderr?.on('data', (chunk) => {
    stderr += chunk;
  });
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, stdout, stderr })));
}
