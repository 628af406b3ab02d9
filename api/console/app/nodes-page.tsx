/** The page that lists all nodes, and the workers. */
import type { SkeinClient } from 'skein/client';
import { Alerts } from './alerts.tsx';
import { StaleNotice } from './components.tsx';
import { NodeCard } from './node-card.tsx';
import { useQuery } from './session.ts';
import { WorkersCard } from './workers-card.tsx';

export function NodesPage({ client, tenant }: { client: SkeinClient; tenant: string | undefined }) {
  const nodes = useQuery(() => client.nodes(), 2_000, []);
  const isCluster = nodes.value?.some(({ partitions }) => partitions !== undefined);
  return (
    <>
      <StaleNotice seen={nodes} />
      <Alerts client={client} tenant={tenant} />
      <ul class="plain nodes">
        {nodes.value?.map((node) => (
          <NodeCard key={node.name} client={client} node={node} />
        ))}
      </ul>
      {isCluster && <WorkersCard client={client} />}
    </>
  );
}
