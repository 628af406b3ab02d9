/** How commands are added to `skein`, and what becomes of what they give. */
import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { keepAlive } from '../../host/keep-alive.ts';
import type { GlobalOptions } from './output.ts';

export const add = (parent: Command, name: string, description: string): Command =>
  parent.command(name).description(description).exitOverride();

/** Binds the work of a command to the exit code that it gives. */
export const does =
  <O extends GlobalOptions, A extends readonly unknown[]>(
    work: (options: O, ...given: A) => Promise<number>,
  ) =>
  async (...parts: unknown[]): Promise<void> => {
    const command = parts.at(-1) as Command;
    const options = command.optsWithGlobals();
    if (statSync(options.data, { throwIfNoEntry: false })?.isDirectory() === false)
      command.error(`error: --data ${options.data} is a file, and has to be a folder`);
    const typed = Object.keys(options).filter(
      (name) => command.getOptionValueSourceWithGlobals(name) === 'cli',
    );
    // Whatever it waits for: a timer or a connection by itself may not.
    const letGo = keepAlive();
    const given = parts.slice(0, -2) as [...A];
    process.exitCode = await work({ ...options, typed } as unknown as O, ...given).finally(letGo);
  };
