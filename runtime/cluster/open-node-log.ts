/** Opens the replicated log of a node in a cluster. */
import { join } from 'node:path';
import type { Ports } from '../../contracts/index.ts';
import { NodeLog, type NodeLogParts } from '../../store/index.ts';
import type { Cluster } from './open-cluster.ts';

/** Caches the logs of other nodes. It is rebuilt when it is missing. */
const CACHE_FILE = 'node-logs.db';

/** Resolves once the journal is restored, or NATS has proved to be unavailable. */
export async function openNodeLog(
  cluster: Cluster | undefined,
  dataDir: string,
  { clock, timers }: Pick<Ports, 'clock' | 'timers'>,
  { journal, key, log }: Pick<NodeLogParts, 'journal' | 'key' | 'log'>,
): Promise<NodeLog | undefined> {
  const openLogs = cluster?.openLogs;
  if (!openLogs) return undefined;
  const cacheFile = dataDir === 'memory' ? undefined : join(dataDir, CACHE_FILE);
  const open = () => openLogs(log);
  const nodeLog = new NodeLog({ journal, key, open, cacheFile, clock, timers, log });
  await nodeLog.start();
  return nodeLog;
}
