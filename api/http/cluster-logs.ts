/** The operation that reads the logs of all nodes. */

import Type, { type Static } from 'typebox';
import {
  closed,
  failure,
  isCorrelationId,
  type Result,
  success,
  traceKeyOf,
} from '../../contracts/index.ts';
import type { RunReport } from '../../runs/index.ts';
import { isVisibleTo, type LogLine } from '../../telemetry/index.ts';
import { isNodeId, nodeNames, renameNodes } from '../control/members.ts';
import { hasRole } from './api-keys.ts';
import { type Operation, operation, type Session } from './operation.ts';
import { timeRangeOf } from './time-range.ts';

const LINES_DEFAULT = 200;
const LINES_MAX = 1_000;

const time = (description: string) => Type.String({ format: 'date-time', description });
const LevelSchema = Type.Unsafe<LogLine['level']>({
  type: 'string',
  enum: ['debug', 'info', 'warn', 'error'],
});
const LineSchema = Type.Object(
  {
    at: time('When the line was written.'),
    level: LevelSchema,
    node: Type.String({ description: 'The name of the node, or its ID if it has none.' }),
    message: Type.String(),
    fields: Type.Record(Type.String(), Type.Unknown(), {
      description: 'All other fields of the line, such as `thread`, `skill` and `correlationId`.',
    }),
  },
  closed,
);
/** One line of a node's log. */
export type ClusterLogLineView = Static<typeof LineSchema>;

/** Only an admin sees the lines of other tenants. A node of an earlier release does not filter them. */
export const linesVisibleTo = (
  { role, tenant }: Session['caller'],
  lines: readonly LogLine[],
): readonly LogLine[] =>
  hasRole(role, 'admin') ? lines : lines.filter((line) => isVisibleTo(tenant, line));

/** Fails with ARGUMENT_INVALID. */
function nodeIdOf(wanted: string, names: ReadonlyMap<string, string>): Result<string> {
  const [id] = isNodeId(wanted) ? [wanted] : ([...names].find(([, name]) => name === wanted) ?? []);
  if (id !== undefined) return success(id);
  const expected = [...names.values()].join(', ') || 'the ID of a node';
  return failure('ARGUMENT_INVALID', { argument: 'query/node', found: wanted, expected });
}

/** A line has either the run ID or the correlation ID, and can outlive the retention of its run. */
async function idsOf({ node, caller }: Session, run: string): Promise<Result<readonly string[]>> {
  const tenant = hasRole(caller.role, 'admin') ? undefined : caller.tenant;
  const found = await node.post<RunReport>('/v1/queries', { kind: 'run', run, tenant });
  const ofTrace = isCorrelationId(run) ? [traceKeyOf(run)] : [];
  if (found.ok) return success([found.value.run.runId, found.value.run.correlationId, ...ofTrace]);
  return found.error.code === 'RUN_NOT_FOUND' ? success([run, ...ofTrace]) : found;
}

export const CLUSTER_LOGS: Operation = operation('listClusterLogs', {
  method: 'GET',
  path: '/v1/logs',
  role: 'operator',
  status: 200,
  isCostly: true,
  summary:
    "Lists the newest log lines of all reachable nodes, oldest first. Only an admin sees other tenants' lines.",
  query: Type.Object(
    {
      level: Type.Optional(
        Type.Unsafe<LogLine['level']>({ ...LevelSchema, description: 'The minimum level.' }),
      ),
      node: Type.Optional(
        Type.String({ maxLength: 200, description: 'The name or ID of a node.' }),
      ),
      run: Type.Optional(
        Type.String({
          pattern: '^((run-)?[0-9a-f]{16}|[0-9a-f]{32})$',
          description: 'A run ID, correlation ID or trace ID.',
          examples: ['run-8471ce826c162e2d'],
        }),
      ),
      since: Type.Optional(time('Selects lines written at or after this time.')),
      until: Type.Optional(time('Selects lines written before this time.')),
      limit: Type.Optional(
        Type.Integer({
          minimum: 1,
          maximum: LINES_MAX,
          description: `Default ${LINES_DEFAULT}.`,
        }),
      ),
    },
    closed,
  ),
  answer: Type.Object(
    {
      lines: Type.Array(LineSchema),
      isTruncated: Type.Boolean({
        description: 'The limit was reached, so older lines may match too.',
      }),
    },
    closed,
  ),
  handle: async (request) => {
    const { level, node, run, since, until, limit = LINES_DEFAULT } = request.query;
    const range = timeRangeOf(since, until);
    if (!range.ok) return range;
    const names = await nodeNames(request.node);
    const writer = node === undefined ? success(undefined) : nodeIdOf(node, names);
    if (!writer.ok) return writer;
    const ids = run === undefined ? success([]) : await idsOf(request, run);
    if (!ids.ok) return ids;
    const found = await request.node.post<readonly LogLine[]>('/v1/queries', {
      kind: 'logs',
      ...range.value,
      level,
      node: writer.value,
      tenant: hasRole(request.caller.role, 'admin') ? undefined : request.caller.tenant,
      of: ids.value,
      limit,
    });
    if (!found.ok) return found;
    const lines = renameNodes(linesVisibleTo(request.caller, found.value), names).map(viewOf);
    return success({ lines, isTruncated: found.value.length === limit });
  },
});

function viewOf({ time: at, level, node, message, ...fields }: LogLine): ClusterLogLineView {
  return { at, level, node, message, fields };
}
