/** `skein backup`: copies a data directory and its cluster's streams, whether or not nodes are running. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { readClusterJson } from '../../cluster/index.ts';
import { failure, type Result, valueIn } from '../../contracts/index.ts';
import { groupDirOf } from '../../data-directory/index.ts';
import {
  archiveAt,
  type BackupSummary,
  backUp,
  createBackup,
  stoppedNodes,
} from '../../ops/index.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { clientOf, findRunning } from '../shared/running.ts';
import { describeContents, progressPrinter } from './backup-report.ts';
import { dialCluster, type NatsFlags } from './cluster-access.ts';

export type BackupOptions = GlobalOptions & NatsFlags;

export async function backupCommand(target: string, options: BackupOptions): Promise<number> {
  const { data, json } = options;
  const archive = valueIn(archiveAt(target));
  const groupDir = groupDirOf(data);
  if (groupDir !== undefined)
    printNote(
      `warning: ${data} is one node of a group. For its runs and actors, back up ${groupDir}.`,
    );
  const place = valueIn(readClusterJson(data));
  // The data of a managed nats-server is part of the directory.
  const isManaged = place !== undefined && place.nats === undefined;
  const source = isManaged ? undefined : valueIn(await dialCluster(data, options));
  const hasDirectory = existsSync(data);
  if (!hasDirectory && !source) {
    const expected = 'a data directory, or --nats and --cluster to back up only the streams';
    const found = `${data}, which does not exist`;
    return reportError(
      failure('ARGUMENT_INVALID', { argument: '--data', found, expected }).error,
      json,
    );
  }
  const created = await createBackup({
    archive,
    source,
    copyDirectory: hasDirectory ? (folder) => copyDirectory(resolve(data), folder) : undefined,
    onProgress: progressPrinter(),
  }).finally(() => source?.nats.close());
  if (!created.ok) return reportError(created.error, json);
  if (json) printJson({ folder: archive.folder ?? null, ...created.value });
  else describe(created.value, place !== undefined);
  return 0;
}

async function copyDirectory(data: string, folder: string): Promise<Result<unknown>> {
  const isRunning = (await findRunning(data, clientOf(data))) !== undefined;
  return isRunning
    ? clientOf(data).post('/v1/backups', { folder })
    : backUp(data, folder, await stoppedNodes(data));
}

function describe(summary: BackupSummary, hasSecret: boolean): void {
  const { location, files, cluster } = summary;
  printLine(`Backed up ${describeContents(summary)} to ${location}`);
  if (files > 0)
    printLine(
      'The backup contains keys and secrets. Anyone who can read it can impersonate this node.',
    );
  if (cluster !== null && !hasSecret)
    printLine(
      "The streams are encrypted. To use them you need the join secret, or a member's cluster.json.",
    );
  const flags = [cluster !== null && '--nats URL', files > 0 && '--into DIR'].filter(Boolean);
  printLine(
    `To restore, stop the original permanently and run: skein restore ${location} ${flags.join(' ')}`,
  );
}
