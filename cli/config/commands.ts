/** Declares the commands for the cluster's configuration. */
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { ApplyOptions } from './apply.ts';

export function addConfigCommands(program: CliCommand): void {
  program
    .add('apply', 'Show a diff of configuration files, then apply it')
    .remote()
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein apply ./config --dry-run')
    .argument('[folder]', "folder of configuration files (default: the node's own files)")
    .option('--dry-run', 'show the diff without applying it', false)
    .option('--yes', 'skip the confirmation prompt', false)
    .option('--prune', 'also remove the files and schedules that the input lacks', false)
    .option('--force', "change the cluster's configuration from a guest", false)
    .handle(async (options: ApplyOptions, folder?: string) =>
      (await import('./apply.ts')).applyCommand(folder, options),
    );
  program
    .add('config', "Show the cluster's configuration and this node's drift")
    .remote()
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein config policy')
    .argument('[item]', 'print the content of one item, e.g. policy or schedules/nightly')
    .handle(async (options: GlobalOptions, item?: string) =>
      (await import('./show.ts')).showConfigCommand(item, options),
    );
}
