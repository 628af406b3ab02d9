/** `skein workflows tools`: the limits and states of tools and hosts, and pausing them. */
import type { RemoteApi } from '../../api/control/remote-api.ts';
import { DEFAULT_TENANT, failure, printable, type Result, success } from '../../contracts/index.ts';
import type { DependencyStatus } from '../../runs/index.ts';
import { askNode } from '../shared/ask-node.ts';
import {
  bold,
  formatDuration,
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';

export interface ToolsOptions extends GlobalOptions {
  readonly tenant?: string;
  readonly pause?: boolean;
  readonly resume?: boolean;
}

interface Change {
  readonly action: 'pause' | 'resume';
  readonly name: string;
}

type Tools = readonly DependencyStatus[];

const HEADER = ['name', 'kind', 'state', 'waiting', 'concurrency', 'rate limit'];

export async function toolsCommand(
  name: string | undefined,
  { data, json, tenant: wanted, pause, resume }: ToolsOptions,
): Promise<number> {
  const refuse = (found: string, expected: string): number =>
    reportError(failure('ARGUMENT_INVALID', { argument: 'name', found, expected }).error, json);
  const action = pause ? 'pause' : resume ? 'resume' : undefined;
  if (action && name === undefined) return refuse('none', `the tool or host to ${action}`);
  const remote = remoteOf();
  const caller = await remote?.call<{ readonly tenant: string }>('GET', '/v1/caller');
  if (caller?.ok === false) return reportError(caller.error, json);
  const tenant = wanted ?? caller?.value.tenant ?? DEFAULT_TENANT;
  const change = action && name !== undefined ? ({ action, name } as const) : undefined;
  const found = await (remote && tenant === caller?.value.tenant
    ? askAsOperator(remote, change)
    : askForTenant(data, tenant, change));
  if (!found.ok) return reportError(found.error, json);
  const tools = found.value.filter((each) => each.name === (name ?? each.name));
  if (name !== undefined && !action && tools.length === 0)
    return refuse(name, 'a name that `skein workflows tools` lists');
  if (json) printJson(tools);
  else if (tools.length > 0) printTable(tools.map(rowOf), { header: HEADER });
  else printLine(action ? `Resumed ${name}.` : `The tenant ${tenant} has no tools.`);
  return 0;
}

/** The public API serves the tenant of the key, and needs only the operator role. */
async function askAsOperator(
  remote: RemoteApi,
  change: Change | undefined,
): Promise<Result<Tools>> {
  const path = change ? `/${encodeURIComponent(change.name)}/${change.action}` : '';
  const found = await remote.call<{ readonly dependencies: Tools }>(
    change ? 'POST' : 'GET',
    `/v1/dependencies${path}`,
  );
  return found.ok ? success(found.value.dependencies) : found;
}

function askForTenant(
  dataDir: string,
  tenant: string,
  change: Change | undefined,
): Promise<Result<Tools>> {
  const path = `/v1/tenants/${encodeURIComponent(tenant)}/tools`;
  return askNode<Tools>(dataDir, {
    ...(change
      ? { path: `${path}/${change.action}`, body: { name: change.name, by: userName() } }
      : { path, isReadOnly: true }),
    isClusterWide: true,
  });
}

function rowOf(tool: DependencyStatus): readonly string[] {
  const { name, kind, waiting, concurrency, rateLimit } = tool;
  const by = (key: string | null): string => (key === null ? '' : ` for each ${printable(key)}`);
  return [
    bold(name),
    kind,
    stateOf(tool),
    String(waiting),
    concurrency ? `${concurrency.limit}${by(concurrency.key)}` : '',
    rateLimit
      ? `${rateLimit.limit} per ${formatDuration(rateLimit.perMs)}${by(rateLimit.key)}`
      : '',
  ];
}

function stateOf({ state, pausedBy, pausedAt, retryAt }: DependencyStatus): string {
  if (state === 'paused') return `paused by ${printable(pausedBy ?? '')} since ${pausedAt}`;
  return state === 'retryAfter' ? `Retry-After until ${retryAt}` : state;
}
