/** `skein restore`: checks a backup, and restores it into an empty NATS and a new data directory. */

import { resolve } from 'node:path';
import { readClusterJson, writeClusterJson } from '../../cluster/index.ts';
import { failure, type Result, type Settings, success, valueIn } from '../../contracts/index.ts';
import { realClock } from '../../host/index.ts';
import { archiveAt, Backup, type BackupSummary, refuseUsedFolder } from '../../ops/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { dialNats, withoutUserInfo } from '../../transport/index.ts';
import { type GlobalOptions, printJson, printLine, printNote } from '../shared/output.ts';
import { describeContents, progressPrinter } from './backup-report.ts';

export interface RestoreOptions
  extends GlobalOptions,
    Pick<Settings, 'nats' | 'natsCreds' | 'natsCa' | 'replicas'> {
  readonly into?: string;
  readonly replace?: boolean;
  readonly check?: boolean;
}

/** @throws SkeinException, which the command line reports. */
export async function restoreCommand(source: string, options: RestoreOptions): Promise<number> {
  const { into, json, check = false } = options;
  const onProgress = progressPrinter();
  const backup = valueIn(await Backup.open(valueIn(archiveAt(source))));
  const { summary } = backup;
  if (!check) valueIn(checkTargets(summary, options));
  // Nothing is changed, least of all by --replace, before the whole backup has proved readable.
  valueIn(await backup.check(onProgress));
  if (!check && summary.cluster !== null) await restoreStreams(backup, options, onProgress);
  if (!check && into !== undefined) {
    valueIn(await backup.restoreFiles(resolve(into), onProgress));
    if (summary.cluster !== null) valueIn(pointAtNats(into, options));
  }
  if (json) printJson({ ...summary, isRestored: !check });
  else describe(summary, options);
  return 0;
}

function checkTargets(
  { cluster, files }: BackupSummary,
  { nats, into }: RestoreOptions,
): Result<void> {
  const refuse = (argument: string, found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument, found, expected });
  if (cluster !== null && nats === undefined)
    return refuse('--nats', 'no URL', `the NATS into which cluster ${cluster} is restored`);
  if (cluster === null && into === undefined)
    return refuse(
      '--into',
      'no directory',
      'a new data directory, because this backup has all its data in files',
    );
  if (into === undefined) return success(undefined);
  if (files === 0) return refuse('--into', into, 'no directory, because this backup has no files');
  return refuseUsedFolder(resolve(into));
}

async function restoreStreams(
  backup: Backup,
  { nats: url = '', natsCreds, natsCa, replicas, replace = false }: RestoreOptions,
  onProgress: (text: string) => void,
): Promise<void> {
  const access = { url, credsFile: natsCreds, caFile: natsCa };
  const nats = valueIn(
    await dialNats({ ...access, name: 'skein restore', log: silentLog(realClock) }),
  );
  const request = { nats, replicas, replaces: replace, onProgress, onNotice: printNote };
  valueIn(await backup.restoreStreams(request).finally(nats.close));
}

/** Otherwise the restored node would connect to the NATS of the original. */
function pointAtNats(
  dataDir: string,
  { nats = '', natsCreds, natsCa }: RestoreOptions,
): Result<void> {
  const stored = readClusterJson(dataDir);
  if (!stored.ok) return stored;
  if (!stored.value) return success(undefined);
  return writeClusterJson(dataDir, {
    ...stored.value,
    nats: withoutUserInfo(nats),
    natsCreds,
    natsCa,
  });
}

function describe(summary: BackupSummary, { into, check }: RestoreOptions): void {
  const moment = new Date(summary.atMs).toISOString();
  const restored = into === undefined && !check ? { ...summary, files: 0 } : summary;
  const contents = `${describeContents(restored)}, as of ${moment}`;
  if (check) return printLine(`The backup is intact: ${contents}`);
  printLine(`Restored and verified ${contents}`);
  printLine('Steps that ran after that moment run again, with their external effects.');
  printLine(
    into === undefined
      ? 'Start the nodes with their join secret, or from their data directories.'
      : `To start the node, run: skein up --data ${into}`,
  );
}
