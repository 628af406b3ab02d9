/** Declares `skein demo`. */
import { Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { wholeNumber } from '../shared/flags.ts';
import type { DemoOptions } from './demo-options.ts';

export function addDemoCommand(program: CliCommand): void {
  program
    .add('demo', 'Start a node and run a demo against a flaky service')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein demo --once')
    .option('--once', 'exit after the demo', false)
    .addOption(
      new Option('--nodes <n>', 'number of nodes, 1 to 16; with several, one is killed mid-run')
        .default(1)
        .argParser(wholeNumber(1, 16)),
    )
    .addOption(
      new Option(
        '--network',
        'show paid workers, a cheater, an evolving skill and a peer cluster, in a temporary folder',
      ).conflicts('nodes'),
    )
    .notWith('--network', ['--data'], 'warn')
    .handle(async (options: DemoOptions) => (await import('./demo.ts')).demoCommand(options));
}
