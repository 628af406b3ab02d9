/** Declares the commands for the cluster's configuration. */
import { Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { ApplyOptions } from './apply.ts';
import type { SecretOptions, SetSecretOptions } from './secrets.ts';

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
  addSecretCommands(program);
}

function addSecretCommands(program: CliCommand): void {
  const FORCE = "change the cluster's secrets from a guest";
  const secrets = program
    .add('secrets', "List, set and remove the cluster's secrets")
    .remote()
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein secrets')
    .handle(async (options: GlobalOptions) => (await import('./secrets.ts')).listCommand(options));
  secrets
    .add('set', 'Store a secret, whose value is read from stdin')
    .remote()
    .example('skein secrets set github --hosts api.github.com < token')
    .argument('<name>', 'the name by which skills refer to the secret')
    .option('--hosts <host...>', 'the hosts that it may be sent to, as HOST or HOST:PORT')
    .option('--skills <skill...>', 'the only skills that may use it')
    .option('--body-fields <field...>', 'the fields of a form or JSON body that may carry it')
    .option('--plain', 'allow it to be sent over plain HTTP', false)
    .addOption(
      new Option('--share <nodes>', 'who can use it; `all` includes guests')
        .choices(['members', 'all'])
        .default('members'),
    )
    .option('--force', FORCE, false)
    .handle(async (options: SetSecretOptions, name: string) =>
      (await import('./secrets.ts')).setCommand(name, options),
    );
  secrets
    .add('remove', 'Remove a secret from the cluster')
    .remote()
    .example('skein secrets remove github')
    .argument('<name>', 'the name of the secret')
    .option('--force', FORCE, false)
    .handle(async (options: SecretOptions, name: string) =>
      (await import('./secrets.ts')).removeCommand(name, options),
    );
}
