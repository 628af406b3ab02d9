/** The class with which every folder of `cli/` and every feature declares its commands. */
import { statSync } from 'node:fs';
import { Command, Option } from 'commander';
import { keepAlive } from '../../host/keep-alive.ts';
import type { GlobalOptions } from './output.ts';

/** The headings of `skein --help`, in the order in which they are shown. */
export const HELP_GROUPS = {
  common: 'Common commands:',
  runs: 'Plan, replay and verify runs:',
  skills: 'Develop skills and actors:',
  cluster: 'Operate a cluster:',
  gateway: 'Serve the HTTP API:',
  observe: 'Monitor:',
  troubleshoot: 'Troubleshoot:',
  policy: 'Control what skills may do:',
  chaos: 'Test resilience:',
  federation: 'Work with other operators:',
  other: 'Other commands:',
} as const;

export class CliCommand extends Command {
  /** A complete command line, shown in the help. */
  exampleLine = '';

  override createCommand(name?: string): CliCommand {
    return new CliCommand(name);
  }

  /** Adds a subcommand and returns it. */
  add(name: string, description: string): CliCommand {
    return this.command(name).description(description);
  }

  example(line: string): this {
    this.exampleLine = line;
    return this;
  }

  /** Keeps the former flag of the option that was added last working, without showing it in help. */
  formerly(flag: string): this {
    const current = this.options.at(-1) as Option;
    const former = new Option(current.flags.replace(/^\S+/, flag)).hideHelp();
    former.attributeName = () => current.attributeName();
    if (current.parseArg) former.parseArg = current.parseArg;
    return this.addOption(former);
  }

  /**
   * Sets the handler, whose result is the exit code. A handler imports its implementation lazily,
   * so that a command loads only the code that it needs.
   */
  handle<O extends GlobalOptions, A extends readonly unknown[]>(
    handler: (options: O, ...args: A) => Promise<number>,
  ): this {
    return this.action(async () => {
      const options = this.optsWithGlobals();
      if (statSync(options.data, { throwIfNoEntry: false })?.isDirectory() === false)
        this.error(`error: --data must be a directory, but ${options.data} is a file`);
      const typed = Object.keys(options).filter(
        (name) => this.getOptionValueSourceWithGlobals(name) === 'cli',
      );
      // Timers and connections may be unreferenced, which would let the process exit too early.
      const release = keepAlive();
      const args = this.processedArgs as [...A];
      const exitCode = handler({ ...options, typed } as unknown as O, ...args);
      process.exitCode = await exitCode.finally(release);
    });
  }
}
