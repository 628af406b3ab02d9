/** `skein backup`: a copy of a data directory, whether it is in use or not. */
import { resolve } from 'node:path';
import type { BackedUp } from '../../ops/index.ts';
import { type GlobalOptions, printJson, printLine, reportError } from '../shared/output.ts';
import { clientOf, whatRuns } from '../shared/running.ts';

export async function backupCommand(given: string, { data, json }: GlobalOptions): Promise<number> {
  const folder = resolve(given);
  const isRunning = (await whatRuns(data, clientOf(data))) !== undefined;
  const copied = isRunning
    ? await clientOf(data).post<BackedUp>('/v1/backups', { folder })
    : await backUpStopped(resolve(data), folder);
  if (!copied.ok) return reportError(copied.error, json);
  const { files, bytes } = copied.value;
  if (json) printJson({ folder, files, bytes });
  else {
    printLine(`${files} files, ${(bytes / 1e6).toFixed(1)} MB, in ${folder}`);
    printLine('it holds keys and secrets: whoever reads it can be this node');
    printLine(`skein --data ${given} up goes on from there, when this one has ended for good`);
  }
  return 0;
}

async function backUpStopped(data: string, folder: string) {
  const { backUp, stoppedNodes } = await import('../../ops/index.ts');
  return backUp(data, folder, await stoppedNodes(data));
}
