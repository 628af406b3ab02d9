/** Declares the commands that back up a cluster and recover it. */
import { Option } from 'commander';
import type { SettingName } from '../../contracts/index.ts';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { addSettings } from '../shared/flags.ts';
import type { AcceptLossOptions } from './accept-loss.ts';
import type { BackupOptions } from './backup.ts';
import type { RestoreOptions } from './restore.ts';

const S3_HELP = 's3+https://HOST/BUCKET/PREFIX with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
const OF_CLUSTER = {
  cluster: "name of the cluster (default: the data directory's)",
  nats: "URL of the cluster's NATS (default: the data directory's)",
  natsCreds: undefined,
  natsCa: undefined,
};

const keyOption = (help: string): Option =>
  new Option('--encryption-key-file <file>', help).env('SKEIN_ENCRYPTION_KEY_FILE');

/** Adds node settings, with other help where that of a node does not apply. */
function addDescribed(
  command: CliCommand,
  helps: Partial<Record<SettingName, string | undefined>>,
): CliCommand {
  addSettings(command, ...(Object.keys(helps) as SettingName[]));
  for (const option of command.options)
    option.description = helps[option.attributeName() as SettingName] ?? option.description;
  return command;
}

export function addBackupCommands(program: CliCommand): void {
  const backup = program
    .add('backup', 'Back up a node and its cluster while they run')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein backup /var/backups/skein')
    .argument('<target>', `new folder, or ${S3_HELP}`)
    .option('--with-blobs', 'also copy the objects of the blob store')
    .addOption(
      keyOption('encrypt the backup with the key in this file, of at least 32 random bytes'),
    )
    .option(
      '--alert-after <time>',
      'alert if no other backup follows within this time; 0s for never',
      '26h',
    );
  const store = "address of the blob store (default: the data directory's)";
  addDescribed(backup, { ...OF_CLUSTER, store }).handle(
    async (options: BackupOptions, target: string) =>
      (await import('./backup.ts')).backupCommand(target, options),
  );
  const restore = program
    .add('restore', 'Restore a backup into an empty NATS, and verify it')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein restore /var/backups/skein --nats nats://nats-1:4222')
    .argument('<source>', `folder of the backup, or ${S3_HELP}`)
    .option('--into <dir>', 'restore the data directory to this new or empty folder')
    .option('--replace', 'first delete the streams of this cluster that NATS already has')
    .addOption(keyOption('file with the key of an encrypted backup'))
    .option('--check', 'only verify the checksums of the backup')
    .notWith('--check', ['--into', '--nats', '--store'], 'warn')
    .onlyWith('--nats', ['--replace', '--nats-creds', '--nats-ca', '--replicas'], 'warn');
  addDescribed(restore, {
    nats: 'restore the streams into the NATS at this URL',
    natsCreds: undefined,
    natsCa: undefined,
    replicas: undefined,
    store: "restore the blob store's objects to this address",
  }).handle(async (options: RestoreOptions, source: string) =>
    (await import('./restore.ts')).restoreCommand(source, options),
  );
  const acceptLoss = program
    .add('accept-loss', 'Continue with what is left after NATS has lost data')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein accept-loss --yes')
    .option('--yes', 'skip the confirmation prompt');
  addDescribed(acceptLoss, OF_CLUSTER).handle(async (options: AcceptLossOptions) =>
    (await import('./accept-loss.ts')).acceptLossCommand(options),
  );
}
