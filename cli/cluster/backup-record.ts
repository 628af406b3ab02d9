/** Records a finished backup, from which nodes derive its age. */
import { reasonOf } from '../../contracts/index.ts';
import { realClock } from '../../host/index.ts';
import { type LastBackup, recordBackup, StreamReader, writeLastBackup } from '../../store/index.ts';
import { printNote } from '../shared/output.ts';
import type { ClusterAccess } from './cluster-access.ts';

/** The backup is complete, so a failure is only a warning. */
export async function noteBackup(
  backup: LastBackup,
  {
    dataDir,
    source,
  }: {
    readonly dataDir?: string | undefined;
    readonly source?: Pick<ClusterAccess, 'nats' | 'cluster'> | undefined;
  },
  onProgress: (text: string) => void,
): Promise<void> {
  try {
    if (source) {
      const reader = new StreamReader(source.nats.connection, realClock, onProgress);
      await reader.ask((jsm) => recordBackup(jsm, source.cluster, backup));
    } else if (dataDir !== undefined) writeLastBackup(dataDir, backup);
  } catch (thrown) {
    printNote(`warning: metrics and alerts will not know of this backup: ${reasonOf(thrown)}`);
  }
}
