/** Declares `skein memory`. */
import { Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../../../cli/shared/command.ts';
import { oneValue, wholeNumber } from '../../../cli/shared/flags.ts';
import { SEARCH_MODES } from '../../../contracts/index.ts';
import type { MemoryOptions } from './memory.ts';

export function addCommands(program: CliCommand): void {
  program
    .add('memory', 'List, search and delete agent memories and document indexes')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein memory support "refund policy"')
    .example('skein memory --index handbook "parental leave"')
    .argument('[agent]', 'name of the agent or index (default: list all)')
    .argument(
      '[goal]',
      'show the facts or passages most relevant to this text (default: the newest)',
    )
    .option('--index', 'work with document indexes instead of facts')
    .option('--tenant <name>', 'tenant that owns the agent or index (default: default)', oneValue)
    .option('--limit <facts>', 'maximum number of results (default: 20)', wholeNumber(1, 1_000))
    .addOption(
      new Option('--mode <mode>', 'how to search for the goal (default: hybrid)').choices(
        SEARCH_MODES,
      ),
    )
    .addOption(
      new Option('--tokens <number>', 'maximum total size of the facts, in tokens')
        .argParser(wholeNumber(1, 100_000))
        .conflicts('index'),
    )
    .addOption(
      new Option('--forget <ids...>', 'permanently delete these facts or documents').conflicts(
        'forgetAll',
      ),
    )
    .option('--forget-all', "permanently delete all of the agent's facts, or the whole index")
    .onlyWith('agent', ['--limit', '--tokens'])
    .onlyWith('goal', ['--mode'])
    .notWith('--forget', ['--limit', '--tokens'])
    .notWith('--forget-all', ['--limit', '--tokens'])
    .handle(async (options: MemoryOptions, agent?: string, goal?: string) =>
      (await import('./memory.ts')).memoryCommand(agent, goal, options),
    );
}
