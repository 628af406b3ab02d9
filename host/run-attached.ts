/** Runs a script with this Node, in the foreground of the user's terminal. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';

const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const;

export interface AttachedRun {
  /** The arguments of `node`. */
  readonly args: readonly string[];
  readonly cwd?: string;
  /** Sends the script's output to stderr, which keeps stdout free for JSON. */
  readonly isQuiet: boolean;
}

/** Passes stop signals on, so that the caller can clean up. Returns the exit code, or 1 after a signal. */
export async function runAttached({ args, cwd, isQuiet }: AttachedRun): Promise<number> {
  const stdout = isQuiet ? process.stderr.fd : 'inherit';
  const child = spawn(process.execPath, args, { cwd, stdio: ['inherit', stdout, 'inherit'] });
  const forward = (signal: NodeJS.Signals): void => void child.kill(signal);
  for (const signal of STOP_SIGNALS) process.on(signal, forward);
  try {
    const [code] = await once(child, 'exit');
    return code ?? 1;
  } finally {
    for (const signal of STOP_SIGNALS) process.off(signal, forward);
  }
}
