/** Chooses the size limit of a stream that is about to be created. */
import type { JetStreamManager } from '@nats-io/jetstream';
import { MIB } from '../../contracts/index.ts';
import { readStorageRecord } from '../loss/read-storage-record.ts';

const BYTES_MIN = 4 * MIB;

/**
 * Returns the limits to try, in order. A stream that the cluster knows gets no smaller one, because
 * a server that has merely not loaded it would open its files and cut them to that size.
 * @throws the error of the NATS client.
 */
export async function newStreamLimits(
  jsm: JetStreamManager,
  cluster: string,
  stream: string,
  defaultBytes: number,
): Promise<readonly number[]> {
  const { record, revision } = await readStorageRecord({ jsm, cluster });
  const recorded = record.limits?.[stream];
  // Without a record, the bucket that holds it may not have been loaded either.
  if (recorded !== undefined || revision === 0 || record.used.includes(stream))
    return [recorded ?? defaultBytes];
  const limits = [defaultBytes];
  for (let bytes = defaultBytes / 4; bytes >= BYTES_MIN; bytes /= 4) limits.push(Math.floor(bytes));
  return limits;
}
