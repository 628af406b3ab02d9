/** What an operator does after a test has deleted data in NATS. */
import { valueIn } from '../../contracts/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { acceptStreams, NOT_LOADED, STATE_LOST } from '../../store/index.ts';
import { dialNats } from '../../transport/index.ts';
import { recordingLog } from './systems.ts';
import { until } from './until.ts';

/** Waits until every node refuses to serve, and then accepts the loss. */
export async function acceptLossAt(
  url: string,
  nodes: readonly SkeinNode[],
  cluster = 'default',
): Promise<void> {
  const isRefusing = (node: SkeinNode): boolean =>
    node
      .facts()
      .troubles.some((trouble) => trouble.startsWith(STATE_LOST) || trouble.startsWith(NOT_LOADED));
  await until('the nodes refuse to serve', () => nodes.every(isRefusing), 60_000);
  const nats = valueIn(await dialNats({ url, name: 'operator', log: recordingLog().log }));
  await acceptStreams(nats, cluster, Date.now()).finally(nats.close);
}
