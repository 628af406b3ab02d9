/** The tenant's deployed workflows with their versions, its waiting events and webhooks, its tools, and the replicas that serve them. */

import type { ReplicaView, SkeinClient } from 'skein/client';
import { StaleNotice, TableHead } from './components.tsx';
import { useIsCustomer } from './customer.ts';
import { DeploymentCard, runsOf } from './deployment-card.tsx';
import { FailingTool } from './failing-tool.tsx';
import { ago, useQuery } from './session.ts';
import { ToolsCard } from './tools-card.tsx';
import { WaitingEventsCard } from './waiting-events-card.tsx';
import { WebhooksCard } from './webhooks-card.tsx';

const EVERY_MS = 3_000;
const OUTCOMES_EVERY_MS = 10_000;

function ReplicaRow({ replica }: { replica: ReplicaView }) {
  const { id, name, node, deployment, tools, active, concurrency, connectedAt, isDraining } =
    replica;
  return (
    <tr>
      <td>
        {deployment ? <a href={runsOf(deployment)}>{deployment}</a> : name}{' '}
        {isDraining && <span class="waits">draining</span>}
        <small class="dim">{id.split('@')[0]}</small>
      </td>
      <td data-name="Connected">
        {ago(connectedAt)} <small class="dim">to {node}</small>
      </td>
      <td data-name="Calls">
        {active} of {concurrency}
      </td>
      <td data-name="Tools" class="names">
        {tools.length === 0 && <span class="dim">none</span>}
        {tools.map((tool) => (
          <code key={tool}>{tool}</code>
        ))}
      </td>
    </tr>
  );
}

interface PageProps {
  readonly client: SkeinClient;
  readonly mayAct: boolean;
  readonly isOperator: boolean;
  readonly isAdmin: boolean;
}

export function WorkflowsPage({ client, mayAct, isOperator, isAdmin }: PageProps) {
  const query = useQuery(
    () => Promise.all([client.deployments(), client.replicas()]),
    EVERY_MS,
    [],
  );
  // The versions must show in an incident too, when the runs may not be countable.
  const compared = useQuery(
    () => client.deployments({ include: 'outcomes' }),
    OUTCOMES_EVERY_MS,
    [],
  );
  const isCustomer = useIsCustomer();
  const [deployments, replicas] = query.value ?? [];
  return (
    <>
      <div class="row heading">
        <h1>Workflows</h1>
      </div>
      <StaleNotice seen={query.problem ? query : compared} />
      {isOperator && <FailingTool client={client} />}
      {deployments?.length === 0 && (
        <p class="card empty">
          This tenant has no deployments. An application creates one with{' '}
          <code>{'connect({ workflows })'}</code>, and the CLI with{' '}
          <code>skein workflows deploy</code>.
          {!isCustomer && (
            <>
              {' '}
              Registered workflows are under <a href="#/skills">Skills</a>.
            </>
          )}
        </p>
      )}
      {deployments?.map((deployment) => (
        <DeploymentCard
          key={deployment.name}
          client={client}
          deployment={deployment}
          compared={compared.value?.find(({ name }) => name === deployment.name)}
          mayAct={deployment.isLocked ? isAdmin : mayAct}
        />
      ))}
      {isOperator && <ToolsCard client={client} />}
      <WaitingEventsCard client={client} />
      <WebhooksCard client={client} />
      {replicas && (replicas.length > 0 || !isCustomer) && (
        <section class="card">
          <h2>Replicas</h2>
          {replicas.length === 0 ? (
            <p class="dim">No replica is connected. An embedded node calls its own tools.</p>
          ) : (
            <table class="stacked deployed" aria-label="replicas">
              <TableHead columns={['Application', 'Connected', 'Calls', 'Tools']} />
              <tbody>
                {replicas.map((replica) => (
                  <ReplicaRow key={replica.id} replica={replica} />
                ))}
              </tbody>
            </table>
          )}
        </section>
      )}
    </>
  );
}
