/** `skein workflows tools`: the limits and states of tools and hosts, and pausing them. */
import { DEFAULT_TENANT, failure, printable } from '../../contracts/index.ts';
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
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';

export interface ToolsOptions extends GlobalOptions {
  readonly tenant?: string;
  readonly pause?: boolean;
  readonly resume?: boolean;
}

const HEADER = ['name', 'kind', 'state', 'waiting', 'concurrency', 'rate limit'];

export async function toolsCommand(
  name: string | undefined,
  { data, json, tenant = DEFAULT_TENANT, pause, resume }: ToolsOptions,
): Promise<number> {
  const refuse = (found: string, expected: string): number =>
    reportError(failure('ARGUMENT_INVALID', { argument: 'name', found, expected }).error, json);
  const action = pause ? 'pause' : resume ? 'resume' : undefined;
  if (action && name === undefined) return refuse('none', `the tool or host to ${action}`);
  const path = `/v1/tenants/${encodeURIComponent(tenant)}/tools`;
  const found = await askNode<readonly DependencyStatus[]>(data, {
    ...(action
      ? { path: `${path}/${action}`, body: { name, by: userName() } }
      : { path, isReadOnly: true }),
    isClusterWide: true,
  });
  if (!found.ok) return reportError(found.error, json);
  const tools = found.value.filter((each) => each.name === (name ?? each.name));
  if (name !== undefined && !action && tools.length === 0)
    return refuse(name, 'a name that `skein workflows tools` lists');
  if (json) printJson(tools);
  else if (tools.length > 0) printTable(tools.map(rowOf), { header: HEADER });
  else printLine(action ? `Resumed ${name}.` : `The tenant ${tenant} has no tools.`);
  return 0;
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
