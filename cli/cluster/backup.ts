/** `skein backup`: copies a data directory, whether or not a node is running on it. */

import { resolve } from 'node:path';
import { counted } from '../../contracts/index.ts';
import type { BackedUp } from '../../runtime/index.ts';
import { type GlobalOptions, printJson, printLine, reportError } from '../shared/output.ts';
import { clientOf, findRunning } from '../shared/running.ts';

export async function backupCommand(given: string, { data, json }: GlobalOptions): Promise<number> {
  const folder = resolve(given);
  const isRunning = (await findRunning(data, clientOf(data))) !== undefined;
  const copied = isRunning
    ? await clientOf(data).post<BackedUp>('/v1/backups', { folder })
    : await backUpStopped(resolve(data), folder);
  if (!copied.ok) return reportError(copied.error, json);
  const { files, bytes } = copied.value;
  if (json) printJson({ folder, files, bytes });
  else {
    printLine(`Backed up ${counted(files, 'file')} (${(bytes / 1e6).toFixed(1)} MB) to ${folder}`);
    printLine(
      'The backup contains keys and secrets. Anyone who can read it can impersonate this node.',
    );
    if (await hasExternalNats(data))
      printLine(
        "The cluster's runs and actors are in NATS and not in this backup. Back up its streams too.",
      );
    printLine(`To restore, stop the original permanently and run: skein --data ${given} up`);
  }
  return 0;
}

async function hasExternalNats(data: string): Promise<boolean> {
  const { readClusterJson } = await import('../../cluster/index.ts');
  const found = readClusterJson(data);
  return found.ok && found.value?.nats !== undefined;
}

async function backUpStopped(data: string, folder: string) {
  const { backUp, stoppedNodes } = await import('../../ops/index.ts');
  return backUp(data, folder, await stoppedNodes(data));
}
