/** `skein workflows deployments`: lists a tenant's deployments, after the change that a flag asks for. */
import {
  formatFailureRate,
  formatShare,
  type Outcomes,
  type Result,
  skeinError,
  success,
  type VersionOutcomes,
  withOutcomes,
} from '../../contracts/index.ts';
import type { DeploymentReport } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { defaultTenant } from '../shared/default-tenant.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  green,
  printHint,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { printImpact } from '../shared/print-impact.ts';
import { printTable } from '../shared/table.ts';
import {
  adviceForDryRun,
  type Change,
  type ChangeFlags,
  changeDeployment,
} from './deployment-changes.ts';

export interface DeploymentsOptions extends GlobalOptions, ChangeFlags {
  readonly tenant?: string;
}

type Version = DeploymentReport['versions'][number];

const HEADER = ['version', 'state', 'deployed (UTC)', 'replicas', 'failed runs', 'failed turns'];

export async function deploymentsCommand(
  name: string | undefined,
  options: DeploymentsOptions,
): Promise<number> {
  const { data, json, remove } = options;
  const tenant = options.tenant ?? (await defaultTenant());
  const path = `/v1/tenants/${encodeURIComponent(tenant)}/deployments`;
  const changed = await changeDeployment({ data, path, name }, options);
  if (!changed.ok) return reportError(changed.error, json, adviceForDryRun(changed.error, options));
  const change = changed.value;
  if (remove) {
    const impact = change?.answer.impact ?? [];
    if (json) printJson({ name, ...(impact.length > 0 && { impact }) });
    else printLine(`${green('removed')} the deployment ${name}`);
    if (!json) printImpact(impact);
    return 0;
  }
  if (change?.summary) return reportChange(change, json);
  const all = await listDeployments(data, path);
  if (!all.ok) return reportError(all.error, json);
  const shown = all.value.filter((each) => each.name === (name ?? each.name));
  if (name !== undefined && shown.length === 0)
    return reportError(skeinError('DEPLOYMENT_NOT_FOUND', { deployment: name }), json);
  if (json) printJson(shown.map((each) => ({ ...each, impact: change?.answer.impact })));
  else if (shown.length > 0) printDeployments(shown);
  else
    printHint(
      `The tenant ${tenant} has no deployments. \`skein workflows deploy\` or connect({ workflows }) creates one.`,
    );
  if (change && !json) printImpact(change.answer.impact);
  return 0;
}

/** An operator needs the versions in an incident too, when the runs may not be countable. */
async function listDeployments(
  data: string,
  path: string,
): Promise<Result<readonly DeploymentReport[]>> {
  const request = { isReadOnly: true, isClusterWide: true };
  const all = await askNode<readonly DeploymentReport[]>(data, { ...request, path });
  if (!all.ok || all.value.length === 0) return all;
  const outcomes = await askNode<Record<string, VersionOutcomes>>(data, {
    isClusterWide: true,
    path: `${path}/outcomes`,
  });
  if (outcomes.ok) return success(withOutcomes(all.value, outcomes.value));
  printNote(`warning: the failure rates are unavailable: ${outcomes.error.message}`);
  return all;
}

/** Only a dry run fails on its findings, because any other change has been made. */
function reportChange(change: Change, json: boolean): number {
  const { answer, summary, isDryRun } = change;
  if (json) printJson(answer);
  else {
    printLine(summary);
    printImpact(answer.impact);
    if (answer.impact.length === 0) printLine('No existing work is affected.');
  }
  return isDryRun && answer.impact.some(({ severity }) => severity === 'error') ? 1 : 0;
}

function printDeployments(deployments: readonly DeploymentReport[]): void {
  printTable(deployments.flatMap(rowsOf), { header: HEADER, fit: 'wrap' });
  printLine(dim('The failure rates cover the last hour.'));
  for (const { name, current, versions, isLocked } of deployments) {
    const {
      workflows = [],
      actors = [],
      reuseContext,
    } = versions.find(({ version }) => version === current) ?? {};
    const lock = isLocked ? ' Only an admin key can change it.' : '';
    const reuse = reuseContext ? ' Its runs share a context.' : '';
    const names = [...workflows, ...actors].join(', ');
    printLine(wrap(`${name}@${current} has ${names}.${reuse}${lock}`, 2));
  }
}

const rowsOf = (deployment: DeploymentReport): string[][] =>
  deployment.versions.map((each) => [
    bold(`${deployment.name}@${each.version}`),
    stateOf(deployment, each),
    each.deployedAt.slice(0, 16).replace('T', ' '),
    String(each.replicas),
    failureRate(each.outcomes?.runs),
    failureRate(each.outcomes?.turns),
  ]);

function stateOf(
  { current, isPinned, ramp }: DeploymentReport,
  { version, isWithdrawn }: Version,
): string {
  if (version === current) return green(isPinned ? 'pinned' : 'current');
  if (version === ramp?.version) return `ramp ${formatShare(ramp.share)}`;
  return isWithdrawn ? red('withdrawn') : '';
}

function failureRate(outcomes: Outcomes | undefined): string {
  if (!outcomes) return '';
  return outcomes.failed > 0 ? red(formatFailureRate(outcomes)) : formatFailureRate(outcomes);
}
