/** Declares the commands that administer a cluster's members and its join secret. */
import { Option } from 'commander';
import { flagOf } from '../../contracts/config/settings.ts';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { addSettings, timeSpanOrNone } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { RotateOptions } from './join-secret.ts';
import type { MembersOptions, RemoveOptions } from './members.ts';
import type { RotateKeyOptions } from './rotate-key.ts';

const ACCESS = [
  'cluster',
  'nats',
  'natsCreds',
  'natsCa',
  'joinSecretFile',
  'joinSecret',
  'masterKeyFile',
  'masterKeyCommand',
  'masterKey',
] as const;
const withAccess = (command: CliCommand): CliCommand => addSettings(command, ...ACCESS);

export function addMembershipCommands(program: CliCommand): void {
  const members = program
    .add('members', "List and remove the cluster's members, and replace their data key")
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein members');
  withAccess(members).handle(async (options: MembersOptions) =>
    (await import('./members.ts')).membersCommand(options),
  );
  members
    .add('remove', 'Remove members that have been stopped for good')
    .example('skein members remove skein-5')
    .argument('[member...]', 'name, ID or key of a member')
    .inherits(...ACCESS.map(flagOf))
    .option('--stopped', 'remove every stopped member that joined with the secret')
    .option('--force', 'evict members even if they are running')
    .handle(async (options: RemoveOptions, names: readonly string[]) =>
      (await import('./members.ts')).removeCommand(names, options),
    );
  members
    .add('rotate-key', "Replace the key that encrypts the cluster's data, while it runs")
    .example('skein members rotate-key --join-secret-file ./join-secret')
    .inherits(...ACCESS.map(flagOf))
    .option('--no-wait', 'return once the rotation has started; `skein members` shows its progress')
    .handle(async (options: RotateKeyOptions) =>
      (await import('./rotate-key.ts')).rotateKeyCommand(options),
    );
  const secret = program
    .add('join-secret', 'List, generate and rotate join secrets')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein join-secret');
  withAccess(secret).handle(async (options: MembersOptions) =>
    (await import('./join-secret.ts')).listCommand(options),
  );
  secret
    .add('generate', 'Print a new random join secret')
    .example('skein join-secret generate')
    .handle(async (options: GlobalOptions) =>
      (await import('./join-secret.ts')).generateCommand(options),
    );
  secret
    .add('rotate', "Replace the cluster's join secret")
    .example('skein join-secret rotate ./next-secret --grace 10m')
    .argument('<file>', 'file with the new secret')
    .inherits(...ACCESS.map(flagOf))
    .addOption(
      new Option('--grace <time>', 'how long earlier secrets stay valid; 0s revokes them now')
        .default(3_600_000, '1h')
        .argParser(timeSpanOrNone),
    )
    .handle(async (options: RotateOptions, file: string) =>
      (await import('./join-secret.ts')).rotateCommand(file, options),
    );
}
