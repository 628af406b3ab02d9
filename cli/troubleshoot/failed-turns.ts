/** The part of `skein failures` that is about actors. */
import {
  counted,
  DEFAULT_TENANT,
  type Grouping,
  printable,
  type Result,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  type ClusterFailures,
  type ExplainedTurns,
  explainTurns,
  failedTurnLines,
  failedTurnsIn,
} from '../../runtime/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { addressed } from '../shared/hints.ts';
import { warnOfUnavailable } from '../shared/missing-nodes.ts';
import { bold, datedTime, dim, printLine, printNote } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import { explanationOf, headOf } from './diagnosis.ts';

const CAUSES_SHOWN = 10;

export interface TurnSearch {
  readonly sinceMs: number;
  readonly kind?: string | undefined;
  readonly key?: string | undefined;
  /** Default: all tenants. */
  readonly tenant?: string | undefined;
}

/** Returns the failed turns of the cluster, and warns about the nodes that are missing from them. */
export async function failedTurnsOf(
  data: string,
  search: TurnSearch,
  grouping: Grouping,
): Promise<Result<readonly ExplainedTurns[]>> {
  const { tenant, ...filter } = search;
  const viewer = { tenant: tenant ?? DEFAULT_TENANT, isOperator: true };
  const request = { ...viewer, ...filter, isAllTenants: tenant === undefined };
  const asked = await clientOf(data).post<ClusterFailures>('/v1/actor-queries/failures', request);
  const found = asked.ok ? asked : await fromLogs(data, search);
  if (!found.ok) return found;
  await warnOfUnavailable(data, found.value.unavailable, 'failed turns');
  if (found.value.isTruncated)
    printNote('Only the newest failed turns are counted. Use --since to narrow the search.');
  return success(explainTurns(found.value.causes, grouping));
}

/** The logs can also be read while no node is running, and by an operator's key for its own tenant. */
async function fromLogs(data: string, search: TurnSearch): Promise<Result<ClusterFailures>> {
  const lines = await askJournals(data, { kind: 'logs', ...failedTurnLines(search) });
  return lines.ok ? success({ ...failedTurnsIn(lines.value, search), unavailable: [] }) : lines;
}

export function showFailedTurns(causes: readonly ExplainedTurns[], sinceMs: number): void {
  const count = causes.reduce((sum, each) => sum + each.count, 0);
  const since = sinceText(sinceMs);
  printLine(
    `${counted(count, 'actor turn')} failed since ${since}, with ${counted(causes.length, 'cause')}`,
  );
  for (const cause of causes.slice(0, CAUSES_SHOWN)) showCause(cause);
  const rest = causes.length - CAUSES_SHOWN;
  if (rest > 0) printNote(`… ${rest} more causes; use --json to see all`);
}

function showCause(cause: ExplainedTurns): void {
  const { tenant, kind, method, version, at, why, count, examples } = cause;
  const what = kind === '*' ? 'too many causes to log them all' : `${kind}.${method}`;
  const where = [what, tenant && `tenant ${tenant}`, version, at].filter(Boolean).join(', ');
  const details = [
    printable(where),
    ...(why === '' ? [] : [printable(why)]),
    ...explanationOf(cause),
    ...examples.map(({ key, trigger, attempt, correlationId }) => {
      const retry = trigger === 'call' ? '' : `, ${trigger}, attempt ${attempt}`;
      const trace = correlationId ? addressed(`skein trace ${correlationId}  `) : '';
      return dim(`${trace}key ${printable(key)}${retry}`);
    }),
  ];
  printLine();
  const head = [bold(String(count)), headOf(cause)];
  printTable([head, ...details.map((detail) => ['', detail])], {
    right: [0],
    widths: [5],
    fit: 'wrap',
  });
}

/** Formats the value of `--since`, which can be in any year. */
export const sinceText = (sinceMs: number): string => datedTime(sinceMs, realPorts.clock.wallMs());
