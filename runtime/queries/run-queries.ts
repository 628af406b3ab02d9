/** Validates and answers the queries that list or count runs. */
import Type from 'typebox';
import {
  checker,
  type Failure,
  FILTER_STATES,
  failure,
  preview,
  type Result,
} from '../../contracts/index.ts';
import {
  BUCKETS_MAX,
  type ListPosition,
  type RunFilter,
  type RunSelection,
  type RunStatisticsQuery,
  type RunSummary,
  type RunTable,
  type RunTotals,
  refuseBeforeUpgrade,
} from '../../runs/index.ts';

const RUNS_MAX = 1_000;

const checkOptions = checker(
  Type.Object({
    labels: Type.Optional(Type.Array(Type.String(), { maxItems: 32 })),
    states: Type.Optional(
      Type.Array(Type.Enum([...FILTER_STATES, 'interrupted']), { minItems: 1 }),
    ),
    order: Type.Optional(Type.Enum(['newest', 'oldest', 'slowest'])),
    bucketMs: Type.Optional(Type.Integer({ minimum: 1 })),
    traceId: Type.Optional(Type.String({ pattern: '^[0-9a-f]{32}$' })),
  }),
);

const invalid = (argument: string, found: unknown, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument, found: preview(found), expected });

/** Callers may pass null for a filter that they do not set. */
const withoutNulls = <T extends object>(query: T): T =>
  Object.fromEntries(
    Object.entries(query).filter(([name, value]) =>
      value === null ? name === 'after' || name === 'limit' : value !== undefined,
    ),
  ) as T;

function refuseOptions(query: RunSelection): Failure | undefined {
  for (const name of ['sinceMs', 'untilMs', 'endedSinceMs', 'endedUntilMs'] as const) {
    const atMs: unknown = query[name] ?? 0;
    if (typeof atMs !== 'number' || Number.isNaN(atMs))
      return invalid(name, String(atMs), 'milliseconds since the Unix epoch');
  }
  const checked = checkOptions(query);
  if (checked.ok) return undefined;
  const { pointer, found, expected } = checked.mismatch;
  return failure('ARGUMENT_INVALID', { argument: pointer.slice(1), found, expected });
}

const NEW_FILTERS = ['states', 'endedSinceMs', 'endedUntilMs'];

/** A node of the previous release ignores these filters, so it would answer with other runs. */
export function refuseNewFilters(query: object, format: number | undefined): Failure | undefined {
  const name = NEW_FILTERS.find((each) => Reflect.get(query, each) !== undefined);
  return name === undefined ? undefined : refuseBeforeUpgrade(name, format);
}

function isPosition(after: unknown): boolean {
  const { startedAtMs, runId, elapsedMs } = Object(after) as Partial<ListPosition>;
  return (
    Number.isFinite(startedAtMs) && typeof runId === 'string' && Number.isFinite(elapsedMs ?? 0)
  );
}

/** Fails with ARGUMENT_INVALID or a journal error. */
export async function listRuns(
  query: Partial<RunFilter>,
  runs: RunTable,
): Promise<Result<readonly RunSummary[]>> {
  const { limit = 20, ...filter } = withoutNulls(query);
  if (filter.after !== undefined && !isPosition(filter.after))
    return invalid('after', filter.after, 'the last run of the previous page');
  if (Number.isInteger(limit) && limit >= 1 && limit <= RUNS_MAX)
    return refuseOptions(filter) ?? runs.search({ ...filter, limit });
  const expected = `a whole number from 1 to ${RUNS_MAX}`;
  return failure('ARGUMENT_INVALID', { argument: 'limit', found: String(limit), expected });
}

/** Fails with ARGUMENT_INVALID or a journal error. */
export async function countRuns(
  given: RunStatisticsQuery,
  runs: RunTable,
): Promise<Result<readonly RunTotals[]>> {
  const query = withoutNulls(given);
  const refused = refuseOptions(query);
  if (refused) return refused;
  const { sinceMs = Number.NaN, untilMs = Number.NaN, bucketMs } = query;
  if (bucketMs === undefined) return runs.statistics(query);
  const buckets = Math.ceil((untilMs - sinceMs) / bucketMs);
  if (buckets >= 1 && buckets <= BUCKETS_MAX) return runs.statistics(query);
  const expected = `a length that divides the time range into 1 to ${BUCKETS_MAX} buckets`;
  return invalid('bucketMs', bucketMs, expected);
}
