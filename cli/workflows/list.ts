/** `skein workflows ls`: the workflows that a tenant has deployed, and those that the node has registered. */
import type { SkillManifest } from '../../contracts/index.ts';
import type { DeploymentReport } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { defaultTenant } from '../shared/default-tenant.ts';
import { bold, type GlobalOptions, printJson, printLine, reportError } from '../shared/output.ts';
import { printTable } from '../shared/table.ts';

export interface ListOptions extends GlobalOptions {
  readonly tenant?: string;
}

export async function listWorkflowsCommand({
  data,
  json,
  tenant: named,
}: ListOptions): Promise<number> {
  const tenant = named ?? (await defaultTenant());
  const path = `/v1/tenants/${encodeURIComponent(tenant)}/deployments`;
  const deployments = await askNode<readonly DeploymentReport[]>(data, {
    path,
    isReadOnly: true,
    isClusterWide: true,
  });
  if (!deployments.ok) return reportError(deployments.error, json);
  const registered = await askNode<readonly SkillManifest[]>(data, {
    path: '/v1/skills',
    isReadOnly: true,
  });
  if (!registered.ok) return reportError(registered.error, json);
  const workflows = [
    ...deployments.value.flatMap(currentWorkflowsOf),
    ...registered.value.flatMap(({ name, version, workflow }) =>
      workflow ? { name, origin: 'registered', version } : [],
    ),
  ].toSorted((a, b) => a.name.localeCompare(b.name));
  if (json) printJson(workflows);
  else if (workflows.length === 0)
    printLine(
      `The tenant ${tenant} has no workflows in ${data}. connect({ workflows }) deploys some.`,
    );
  else {
    const rows = workflows.map(({ name, origin, version }) => [bold(name), origin, version]);
    printTable(rows, { header: ['workflow', 'origin', 'version'] });
  }
  return 0;
}

const currentWorkflowsOf = ({ name: deployment, current, versions }: DeploymentReport) =>
  (versions.find(({ version }) => version === current)?.workflows ?? []).map((name) => ({
    name,
    origin: 'deployed',
    version: `${deployment}@${current}`,
  }));
