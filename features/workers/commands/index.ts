/** Declares `skein worker` and `skein workers`. */

import { type CliCommand, HELP_GROUPS } from '../../../cli/shared/command.ts';
import { addSettings, labels, wholeNumber } from '../../../cli/shared/flags.ts';
import type { GlobalOptions } from '../../../cli/shared/output.ts';
import type { WorkerCommandOptions } from './worker.ts';

export function addCommands(program: CliCommand): void {
  const worker = program
    .add('worker', "Run another cluster's skill calls on this machine")
    .helpGroup(HELP_GROUPS.federation)
    .example('skein worker https://skein.example.com:7420')
    .argument('<url>', "the cluster's HTTP API")
    .option('--key-file <file>', 'file with an API key of the role worker; default: $SKEIN_API_KEY')
    .option(
      '--concurrency <n>',
      'number of calls to run at once; default: the number of cores, up to 64',
      wholeNumber(1, 64),
    )
    .option('--label <key=value...>', 'label by which steps select workers', labels)
    .option(
      '--cheat <percent>',
      "falsify this share of results, to test the cluster's spot checks",
      wholeNumber(1, 100),
    )
    .handle(async (options: WorkerCommandOptions, url: string) =>
      (await import('./worker.ts')).workerCommand(url, options),
    );
  addSettings(worker, 'policy', 'sandboxLevel', 'jitless', 'metricsPort');
  program
    .add('workers', 'List the connected workers and their earnings')
    .remote()
    .helpGroup(HELP_GROUPS.federation)
    .example('skein workers')
    .handle(async (options: GlobalOptions) => (await import('./list.ts')).listCommand(options));
}
