/**
 * Runs a developer tool to completion and returns its output. It uses no shell, and bounds time and
 * output.
 */

import { spawn } from 'node:child_process';
import { reasonOf } from '../contracts/index.ts';
import { signalProcess } from './signal-process.ts';

export interface ProgramRun {
  readonly file: string;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly timeoutMs: number;
  /** The program is also killed if it prints nothing for this long. Default: `timeoutMs`. */
  readonly silentMs?: number;
  /** Variables to add to this process's environment. One that is undefined is removed. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Receives the standard output and the standard error as they arrive. */
  readonly onText?: (text: string) => void;
  /** Aborting kills the program and its descendants. */
  readonly signal?: AbortSignal;
}

/** How a program ended, and what it printed. */
export interface ProgramEnd {
  /** Null if the program did not start or was killed. */
  readonly exitCode: number | null;
  /** The standard output, at most 1 MiB. */
  readonly output: string;
  readonly fault?: string;
}

const OUTPUT_BYTES_MAX = 1024 * 1024;

/** Runs a program to completion. Never rejects. */
export function runProgram({
  file,
  args,
  cwd,
  timeoutMs,
  silentMs = timeoutMs,
  env = {},
  signal,
  onText,
}: ProgramRun): Promise<ProgramEnd> {
  const { promise, resolve } = Promise.withResolvers<ProgramEnd>();
  // A separate process group allows its descendants to be killed with it.
  const child = spawn(file, [...args], {
    cwd,
    stdio: ['ignore', 'pipe', onText ? 'pipe' : 'ignore'],
    detached: true,
    // Node's test runner sets this variable, and a nested test run would consider itself part of
    // the outer one.
    env: { ...process.env, NODE_TEST_CONTEXT: undefined, ...env },
  });
  let output = '';
  let fault: string | undefined;
  const kill = (reason: string): void => {
    fault ??= reason;
    if (child.pid !== undefined) signalProcess(-child.pid, 'SIGKILL');
  };
  const stop = (): void => kill('the program was cancelled');
  const timer = setTimeout(() => kill(`the program timed out after ${timeoutMs} ms`), timeoutMs);
  if (signal?.aborted) stop();
  const startSilenceTimer = (): NodeJS.Timeout =>
    setTimeout(() => kill(`the program printed nothing for ${silentMs} ms`), silentMs);
  let silence = startSilenceTimer();
  signal?.addEventListener('abort', stop);
  child.stderr?.setEncoding('utf8').on('data', (text: string) => onText?.(text));
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    onText?.(text);
    clearTimeout(silence);
    silence = startSilenceTimer();
    if (output.length + text.length > OUTPUT_BYTES_MAX) kill('the program’s output exceeded 1 MiB');
    else output += text;
  });
  const end = (exitCode: number | null): void => {
    clearTimeout(timer);
    clearTimeout(silence);
    signal?.removeEventListener('abort', stop);
    resolve({ exitCode: fault ? null : exitCode, output, fault });
  };
  child.once('error', (thrown) => {
    fault ??= reasonOf(thrown);
    end(null);
  });
  child.once('close', end);
  return promise;
}
