/** Checks the storage sizes that a program passes to `startNode`. */
import type { StorageSizes } from '../../cluster/index.ts';
import { failure, preview, type Result, settingOf, success } from '../../contracts/index.ts';

/** Fails with ARGUMENT_INVALID. */
export function checkStorageSizes({
  storageMiB,
  streamStorageMiB = {},
}: StorageSizes): Result<void> {
  const refuse = (argument: string, found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument, found, expected });
  const runs = settingOf('clusterStorageMiB').kind;
  if (storageMiB !== undefined && runs.read(String(storageMiB)) !== storageMiB)
    return refuse('storageMiB', String(storageMiB), runs.takes);
  const { read, takes } = settingOf('streamStorageMiB').kind;
  if (typeof streamStorageMiB !== 'object' || streamStorageMiB === null)
    return refuse(
      'streamStorageMiB',
      preview(streamStorageMiB),
      'an object such as { nodes: 4096 }',
    );
  for (const [stream, size] of Object.entries(streamStorageMiB))
    if (typeof size !== 'number' || read(`${stream}=${size}`) === undefined)
      return refuse('streamStorageMiB', `${stream}=${size}`, takes);
  return success(undefined);
}
