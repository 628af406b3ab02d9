/** Declares the commands that back up a cluster and recover it. */
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { addSettings } from '../shared/flags.ts';
import type { AcceptLossOptions } from './accept-loss.ts';
import type { BackupOptions } from './backup.ts';
import type { RestoreOptions } from './restore.ts';

export function addBackupCommands(program: CliCommand): void {
  const backup = program
    .add('backup', 'Back up a node and its cluster while they run')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein backup /var/backups/skein')
    .argument('<target>', 'new folder, or s3+https://HOST/BUCKET/PREFIX');
  addSettings(backup, 'cluster', 'nats', 'natsCreds', 'natsCa').handle(
    async (options: BackupOptions, target: string) =>
      (await import('./backup.ts')).backupCommand(target, options),
  );
  const restore = program
    .add('restore', 'Restore a backup into an empty NATS, and verify it')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein restore /var/backups/skein --nats nats://nats-1:4222')
    .argument('<source>', 'folder of the backup, or s3+https://HOST/BUCKET/PREFIX')
    .option('--into <dir>', 'restore the data directory to this new or empty folder')
    .option('--replace', 'first delete the streams of this cluster that NATS already has')
    .option('--check', 'only verify the checksums of the backup');
  addSettings(restore, 'nats', 'natsCreds', 'natsCa', 'replicas').handle(
    async (options: RestoreOptions, source: string) =>
      (await import('./restore.ts')).restoreCommand(source, options),
  );
  const acceptLoss = program
    .add('accept-loss', 'Continue with what is left after NATS has lost data')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein accept-loss --yes')
    .option('--yes', 'skip the confirmation prompt');
  addSettings(acceptLoss, 'cluster', 'nats', 'natsCreds', 'natsCa').handle(
    async (options: AcceptLossOptions) =>
      (await import('./accept-loss.ts')).acceptLossCommand(options),
  );
}
