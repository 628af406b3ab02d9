/** Finds what a change of version means for a tenant's waiting events, schedules and business keys. Its functions reject if those are unavailable. */
import {
  counted,
  type DeploymentImpact,
  type DeploymentVersion,
  formatDeployment,
  type Json,
  type Result,
  type SkillPackage,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import { BUSINESS_KEY_LABEL, type RunFilter, type RunSummary } from '../../runs/index.ts';
import type { DeployedPackages } from '../../skills/index.ts';
import type { Catalog } from './catalog.ts';
import { type DeployedLookup, subscribersOf, workflowsIn } from './deployed-lookup.ts';
import { EventRoutes } from './event-routes.ts';
import { impactOnWorkflows, type RoutedDelivery, type WaitingDelivery } from './impact.ts';
import { type EventVersion, routeEvent } from './start-routing.ts';

/** A version that is to serve in the place of another. Its code need not be stored. */
export interface Change {
  readonly catalog: Catalog;
  /** Undefined for the first version of a deployment. */
  readonly from: DeploymentVersion | undefined;
  /** Both versions are to serve. */
  readonly isRamp: boolean;
  readonly to: DeploymentVersion;
  readonly packages: DeployedPackages;
}

/** What a schedule starts. */
export interface ScheduledStart {
  readonly id: string;
  readonly workflow: string;
  readonly input: () => Promise<Json | undefined>;
}

export interface WorkflowWorkParts {
  readonly lookup: DeployedLookup;
  readonly deliveriesOf: (tenant: TenantId) => Promise<readonly WaitingDelivery[]>;
  readonly schedulesOf: (tenant: TenantId) => Promise<readonly ScheduledStart[]>;
  /** Finds up to `limit` runs of a `NAME@VERSION`, by default one. It fails unless all nodes answer. */
  readonly search: (
    tenant: string,
    id: string,
    which: Pick<RunFilter, 'isOpen' | 'state' | 'plan' | 'withLabels'> & {
      readonly limit?: number;
    },
  ) => Promise<Result<readonly Pick<RunSummary, 'runId' | 'labels'>[]>>;
}

/** A report tries the inputs of this many schedules of a workflow. */
const SCHEDULES_SAMPLED = 20;
/** A report looks for business keys in this many unfinished runs of a workflow. */
const RUNS_SAMPLED = 1_000;

export async function impactOnTriggers(
  tenant: TenantId,
  change: Change,
  replaced: DeployedPackages,
  { lookup, deliveriesOf, schedulesOf, search }: WorkflowWorkParts,
): Promise<readonly DeploymentImpact[]> {
  const { packages } = change;
  const [before, after] = [workflowsIn(replaced), workflowsIn(packages)];
  const removed = before.flatMap(({ name }) => (packages.get(name)?.manifest.workflow ? [] : name));
  const schedules = before.length > 0 ? await schedulesOf(tenant) : [];
  const deliveries: RoutedDelivery[] = [];
  for (const each of removed.length > 0 ? await deliveriesOf(tenant) : [])
    if (removed.includes(each.workflow))
      deliveries.push(await routed(tenant, each, change, new EventRoutes(lookup)));
  const scheduled = Map.groupBy(schedules, ({ workflow }) => workflow);
  const found = [...impactOnWorkflows(before, after, { deliveries, schedules: scheduled })];
  for (const [name, own] of scheduled) {
    const code = packages.get(name);
    if (code?.manifest.workflow && code.contentHash !== replaced.get(name)?.contentHash)
      found.push(...(await refusedSchedules(tenant, code, own, lookup)));
  }
  for (const name of removed) found.push(...(await keyedRuns(tenant, name, change, search)));
  return found;
}

/** A business key belongs to the name of its workflow, so a renamed workflow does not find the runs of the old name. */
async function keyedRuns(
  tenant: TenantId,
  name: string,
  { from }: Change,
  search: WorkflowWorkParts['search'],
): Promise<readonly DeploymentImpact[]> {
  const which = { isOpen: true, plan: name, withLabels: true, limit: RUNS_SAMPLED };
  const runs = from ? valueIn(await search(tenant, formatDeployment(from), which)) : [];
  const { length: count } = runs.filter(({ labels }) =>
    labels?.some((label) => label.startsWith(`${BUSINESS_KEY_LABEL}=`)),
  );
  const message = `The workflow ${name} is removed, and has ${counted(count, 'unfinished run')} with a business key. A start with that key no longer reaches such a run. Signals by run ID and ctx.runs.signal do.`;
  return count > 0 ? [{ kind: 'workflow', name, severity: 'warning', count, message }] : [];
}

/** Routes a delivery as if the change had been made, because the catalog of a dry run may lack it. */
async function routed(
  tenant: TenantId,
  delivery: WaitingDelivery,
  { catalog, to, packages }: Change,
  routes: EventRoutes,
): Promise<RoutedDelivery> {
  const target: EventVersion = {
    id: formatDeployment(to),
    deployment: to.name,
    isCurrent: true,
    isWithdrawn: false,
    subscribers: subscribersOf(workflowsIn(packages), delivery.event),
  };
  const stored = await routes.versionsFor(tenant, catalog, { ...delivery, key: undefined });
  const route = routeEvent(delivery.workflow, delivery.deployment, [target, ...stored]);
  return { ...delivery, route };
}

async function refusedSchedules(
  tenant: TenantId,
  code: SkillPackage,
  schedules: readonly ScheduledStart[],
  lookup: DeployedLookup,
): Promise<readonly DeploymentImpact[]> {
  const sample = schedules.slice(0, SCHEDULES_SAMPLED);
  const refused: string[] = [];
  for (const { id, input } of sample)
    if (valueIn(await lookup.refusesInput({ tenant, code, input: await input() })))
      refused.push(id);
  if (refused.length === 0) return [];
  const { name } = code.manifest;
  const message = `The schema of the workflow ${name} refuses the input of ${refused.length} of ${counted(sample.length, 'sampled schedule')}, such as ${refused[0]}. Their runs will fail.`;
  return [{ kind: 'workflow', name, severity: 'error', count: refused.length, message }];
}
