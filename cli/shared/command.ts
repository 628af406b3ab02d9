/** Helpers for declaring commands. Each folder's `commands.ts` and each feature uses them. */
import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { keepAlive } from '../../host/keep-alive.ts';
import type { GlobalOptions } from './output.ts';

export const add = (parent: Command, name: string, description: string): Command =>
  parent.command(name).description(description).exitOverride();

/** Wraps a command's handler as a commander action whose result becomes the exit code. */
export const does =
  <O extends GlobalOptions, A extends readonly unknown[]>(
    work: (options: O, ...given: A) => Promise<number>,
  ) =>
  async (...parts: unknown[]): Promise<void> => {
    const command = parts.at(-1) as Command;
    const options = command.optsWithGlobals();
    if (statSync(options.data, { throwIfNoEntry: false })?.isDirectory() === false)
      command.error(`error: --data must be a directory, but ${options.data} is a file`);
    const typed = Object.keys(options).filter(
      (name) => command.getOptionValueSourceWithGlobals(name) === 'cli',
    );
    // Timers and connections may be unreferenced, so the process is kept alive until the handler
    // ends.
    const letGo = keepAlive();
    const given = parts.slice(0, -2) as [...A];
    process.exitCode = await work({ ...options, typed } as unknown as O, ...given).finally(letGo);
  };
