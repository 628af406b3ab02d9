/** The operations that list and count a tenant's runs. Both take the same filters. */

import Type, { type Static } from 'typebox';
import { closed, failure, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  BUCKETS_MAX,
  percentileOf,
  type RunOrder,
  type RunSummary,
  type RunTotals,
  sumTotals,
  withPlainStates,
} from '../../runs/index.ts';
import { type Operation, operation } from './operation.ts';
import { CursorSchema, cursorOf, pageStartOf } from './run-cursors.ts';
import { FILTER_PARAMETERS, selectionOf } from './run-filter.ts';
import { ListedRunSchema, listedRunOf } from './run-views.ts';

const time = (description: string) => Type.String({ format: 'date-time', description });
const count = (example: number, description?: string) =>
  Type.Integer({ minimum: 0, examples: [example], ...(description ? { description } : {}) });
const percentile = (example: number) => Type.Number({ examples: [example] });

const totals = {
  runs: count(120),
  states: Type.Object(
    {
      running: count(2),
      waiting: count(1),
      paused: count(0),
      succeeded: count(113),
      failed: count(3, 'Does not include cancelled runs.'),
      cancelled: count(1),
    },
    closed,
  ),
  codes: Type.Record(Type.String(), Type.Integer({ minimum: 1 }), {
    description: 'The number of failed runs for each error code.',
    examples: [{ SKILL_FAILED: 3 }],
  }),
  latencyMs: Type.Union(
    [
      Type.Object({ p50: percentile(42), p95: percentile(180), p99: percentile(410) }, closed),
      Type.Null(),
    ],
    {
      description:
        'Percentiles of `elapsedMs` of the succeeded and failed runs, to within 2%. Null if there are none.',
    },
  ),
};
const TotalsSchema = Type.Object(totals, closed);
/** The counts and latency of a set of runs. */
export type RunTotalsView = Static<typeof TotalsSchema>;

const StatisticsSchema = Type.Object(
  {
    total: TotalsSchema,
    buckets: Type.Array(
      Type.Object({ since: time('The start of the bucket.'), ...totals }, closed),
      {
        description:
          'The runs that started in each interval, oldest first. Empty without `bucketMs`.',
      },
    ),
    workflows: Type.Optional(
      Type.Array(Type.Object({ workflow: Type.String(), ...totals }, closed), {
        description:
          'With `by=workflow`, the 50 workflows and skills with the most runs, in that order. If the runs have more than 50, the figures can be too low.',
      }),
    ),
    plans: Type.Optional(
      Type.Array(Type.Object({ plan: Type.String(), ...totals }, closed), {
        description: 'The same figures with `by=plan`.',
      }),
    ),
  },
  closed,
);
/** The counts and latency of all matching runs, and of those that started in each interval. */
export type RunStatisticsView = Static<typeof StatisticsSchema>;

const invalid = (name: string, found: string, expected: string) =>
  failure('ARGUMENT_INVALID', { argument: `query/${name}`, found, expected });

function totalsOf(found: RunTotals): RunTotalsView {
  const {
    running = 0,
    waiting = 0,
    paused = 0,
    succeeded = 0,
    failed = 0,
    cancelled = 0,
  } = found.states;
  const at = (percent: number): number => Number(percentileOf(found, percent)?.toPrecision(4));
  return {
    runs: running + waiting + paused + succeeded + failed + cancelled,
    states: { running, waiting, paused, succeeded, failed, cancelled },
    codes: found.codes,
    latencyMs: succeeded + failed === 0 ? null : { p50: at(50), p95: at(95), p99: at(99) },
  };
}

const listRuns = operation('listRuns', {
  method: 'GET',
  path: '/v1/runs',
  role: 'reader',
  status: 200,
  summary: 'Lists runs, by default newest first.',
  query: Type.Object(
    {
      ...FILTER_PARAMETERS,
      order: Type.Optional(
        Type.Unsafe<RunOrder>({
          type: 'string',
          enum: ['newest', 'oldest', 'slowest'],
          description:
            'Default `newest`. `slowest` sorts by `elapsedMs`, with unfinished runs last.',
        }),
      ),
      limit: Type.Optional(Type.Integer({ minimum: 1, maximum: 200, description: 'Default 20.' })),
      cursor: Type.Optional(CursorSchema),
    },
    closed,
  ),
  answer: Type.Object(
    {
      runs: Type.Array(ListedRunSchema),
      next: Type.Union([Type.String(), Type.Null()], {
        description: 'The cursor of the next page, or null on the last page.',
      }),
    },
    closed,
  ),
  handle: async ({ caller, node, query: { cursor, limit = 20, order = 'newest', ...filters } }) => {
    const selection = selectionOf(filters, caller);
    if (!selection.ok) return selection;
    const pageStart = pageStartOf(cursor, order);
    if (!pageStart.ok) return pageStart;
    const { skipped, ...start } = pageStart.value;
    const found = await node.post<readonly RunSummary[]>('/v1/queries', {
      kind: 'runs',
      ...withPlainStates(selection.value),
      ...start,
      order,
      withLabels: true,
      limit: skipped + limit + 1,
    });
    if (!found.ok) return found;
    const page = found.value.slice(skipped, skipped + limit);
    const last = found.value.length > skipped + limit ? page.at(-1) : undefined;
    const runs = page.map((run) => ({
      ...listedRunOf(run),
      ...(filters.allTenants && { tenant: run.tenant }),
    }));
    return success({ runs, next: last ? cursorOf(last, order) : null });
  },
});

const getRunStatistics = operation('getRunStatistics', {
  method: 'GET',
  path: '/v1/run-statistics',
  role: 'reader',
  status: 200,
  summary: 'Counts runs by state and error code, with latency percentiles, in total and over time.',
  query: Type.Object(
    {
      ...FILTER_PARAMETERS,
      bucketMs: Type.Optional(
        Type.Integer({
          minimum: 1_000,
          maximum: 366 * 86_400_000,
          description: `Divides the time from \`since\` to \`until\` (default: now) into at most ${BUCKETS_MAX} buckets of this length.`,
        }),
      ),
      by: Type.Optional(
        Type.Enum(['workflow', 'plan'], {
          description: 'Adds the figures of each workflow. It cannot be combined with `bucketMs`.',
        }),
      ),
    },
    closed,
  ),
  answer: StatisticsSchema,
  handle: async ({ caller, node, query: { bucketMs, by, ...filters } }) => {
    const selection = selectionOf(filters, caller);
    if (!selection.ok) return selection;
    if (bucketMs !== undefined && filters.since === undefined)
      return invalid('since', 'nothing', 'a time, because `bucketMs` is given');
    if (bucketMs !== undefined && by !== undefined)
      return invalid('by', by, 'nothing, because `bucketMs` is given');
    // The first bucket exists even if the client's clock is ahead.
    const { sinceMs = 0, untilMs = Math.max(realPorts.clock.wallMs(), sinceMs) + 1 } =
      selection.value;
    const found = await node.post<readonly RunTotals[]>('/v1/queries', {
      kind: 'run-statistics',
      ...withPlainStates(selection.value),
      ...(bucketMs === undefined ? {} : { untilMs, bucketMs }),
      ...(by && { by: 'plan' }),
    });
    if (!found.ok) return found;
    const buckets =
      bucketMs === undefined
        ? []
        : found.value.map((each, at) => ({
            since: new Date(sinceMs + at * bucketMs).toISOString(),
            ...totalsOf(each),
          }));
    const total = sumTotals(found.value);
    const plans = (total.plans ?? []).map((each) => ({
      plan: each.plan,
      ...totalsOf(each.totals),
    }));
    const workflows = plans.map(({ plan, ...figures }) => ({ workflow: plan, ...figures }));
    const breakdown = by && (by === 'plan' ? { plans } : { workflows });
    return success({ total: totalsOf(total), buckets, ...breakdown });
  },
});

export const RUN_SEARCH_OPERATIONS: readonly Operation[] = [listRuns, getRunStatistics];
