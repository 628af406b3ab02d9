/** Declares `skein memory`. */
import { Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../../../cli/shared/command.ts';
import { wholeNumber } from '../../../cli/shared/flags.ts';
import type { MemoryOptions } from './memory.ts';

export function addCommands(program: CliCommand): void {
  program
    .add('memory', 'List, search and delete agent memories')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein memory support "refund policy"')
    .argument('[agent]', 'agent name (default: list all agents)')
    .argument('[goal]', 'show the facts most relevant to this text (default: the newest)')
    .option('--tenant <name>', 'tenant that owns the agent (default: default)')
    .option('--limit <facts>', 'maximum number of facts (default: 20)', wholeNumber(1, 1_000))
    .option(
      '--tokens <number>',
      'maximum total size of the facts, in tokens',
      wholeNumber(1, 100_000),
    )
    .addOption(
      new Option('--forget <ids...>', 'permanently delete these facts').conflicts('forgetAll'),
    )
    .option('--forget-all', "permanently delete all of the agent's facts")
    .handle(async (options: MemoryOptions, agent?: string, goal?: string) =>
      (await import('./memory.ts')).memoryCommand(agent, goal, options),
    );
}
