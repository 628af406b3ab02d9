/**
 * Runs the `skein` launcher as a user would, in a separate process with a temporary data directory.
 */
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

/**
 * `remove` also kills the processes that still use the directory, because a failed test skips its
 * own cleanup.
 */
export function dataDir(): { readonly path: string; readonly remove: () => void } {
  const path = mkdtempSync(join(tmpdir(), 'skein-e2e-'));
  const remove = () => {
    for (const { child, data } of started) if (data.startsWith(path)) child.kill('SIGKILL');
    rmSync(path, { recursive: true, force: true, maxRetries: 10 });
  };
  return { path, remove };
}

/** `from` is the Skein installation to run. Default: this repository. */
export function startSkein(
  args: readonly string[],
  data: string,
  from = root,
  cwd = root,
): ChildProcess {
  const launcher = ['--disable-warning=ExperimentalWarning', join(from, 'bin/skein.js')];
  const child = spawn(process.execPath, [...launcher, ...args], {
    cwd,
    // Nodes exit immediately if a test kills their supervisor, so none is left behind.
    env: { SKEIN_UNSUPERVISED: '0s', ...process.env, SKEIN_DATA_DIR: data },
  });
  started.push({ child, data });
  return child;
}

export interface Up {
  readonly up: ChildProcess;
  readonly ended: Promise<Finished>;
}

/** Starts a group of three nodes and waits until it is ready. */
export const startSkeinGroup = (data: string, more: readonly string[] = []): Promise<Up> =>
  startSkeinUp(data, ['--nodes', '3', '--threads', '1', ...more]);

/** Starts a node or a group and waits until it is ready. */
export async function startSkeinUp(data: string, more: readonly string[]): Promise<Up> {
  const up = startSkein(['up', ...more], data);
  const ended = finished(up);
  let output = '';
  up.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  let exit: Finished | undefined;
  void ended.then((result) => {
    exit = result;
  });
  const isReady = () => /Ctrl-C to stop/.test(output);
  await until('skein up is ready', () => isReady() || exit, 150_000);
  if (!isReady())
    throw new Error(`skein up exited with code ${exit?.code}:\n${exit?.stdout}${exit?.stderr}`);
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
