/** The filter that selects runs, for a list, a count and a job. */
import Type, { type Static, type TSchema } from 'typebox';
import {
  CALLER_ID_LENGTH_MAX,
  DEPLOYMENT_LABEL,
  FILTER_STATES,
  failure,
  isRunId,
  type Result,
  runIdForKey,
  success,
} from '../../contracts/index.ts';
import type { RunSelection } from '../../runs/index.ts';
import { byIndexedName } from '../../runtime/index.ts';
import { type Caller, hasRole } from './api-keys.ts';
import { RunSummarySchema } from './run-views.ts';
import { timeRangeOf } from './time-range.ts';

/** The second form is that of a value with several lines. */
const label = Type.Union(
  [
    Type.String({ pattern: '^[^=]+=.*$', maxLength: 320 }),
    Type.String({ pattern: '^[^=]+=', maxLength: 320 }),
  ],
  { examples: ['team=a'], takes: 'name=value, of up to 320 characters' },
);
const time = (description: string) =>
  Type.Optional(Type.String({ format: 'date-time', description }));

const fieldsWith = <Flag extends TSchema>(flag: (description: string) => Flag) => ({
  states: Type.Optional(
    Type.Array(Type.Enum([...FILTER_STATES]), {
      minItems: 1,
      description:
        'Selects the runs in any of these states. `open` is any unfinished run, and `failed` excludes cancelled runs.',
    }),
  ),
  state: Type.Optional(RunSummarySchema.properties.state),
  workflow: Type.Optional(
    Type.String({
      maxLength: 200,
      description: 'The name of a workflow. `*` stands for any text, as in `book*`.',
    }),
  ),
  plan: Type.Optional(Type.String({ maxLength: 200, description: 'An alias of `workflow`.' })),
  version: Type.Optional(
    Type.String({
      pattern: '^[^@]+@[^@]+$',
      maxLength: 200,
      takes: 'a deployment as NAME@VERSION',
      description: 'The deployment whose code the run executes, as `NAME@VERSION`.',
      examples: ['shop@3f2a9c1b7e04'],
    }),
  ),
  skill: Type.Optional(Type.String({ maxLength: 200 })),
  code: Type.Optional(
    Type.String({
      maxLength: 64,
      description: 'The error code with which the run failed, in upper or lower case.',
    }),
  ),
  ids: Type.Optional(
    Type.Array(
      Type.String({
        minLength: 1,
        maxLength: CALLER_ID_LENGTH_MAX,
        examples: ['run-8471ce0b5d3f9a26'],
      }),
      {
        minItems: 1,
        maxItems: 1_000,
        description:
          "Selects only these runs, each by its run ID or by the `id` with which the caller's tenant started it.",
      },
    ),
  ),
  idPrefix: Type.Optional(
    Type.String({
      pattern: '^(run-)?[0-9a-f]{1,16}$',
      description: 'The start of the run ID, with or without `run-`.',
      examples: ['run-8471ce'],
    }),
  ),
  label: Type.Optional(label),
  labels: Type.Optional(
    Type.Array(label, {
      maxItems: 8,
      description: 'The labels that a run must have. In a query, repeat the parameter for each.',
    }),
  ),
  since: time('Selects runs that started at or after this time.'),
  until: time('Selects runs that started before this time.'),
  endedSince: time('Selects runs that finished at or after this time.'),
  endedUntil: time('Selects runs that finished before this time.'),
  withoutExperiments: Type.Optional(
    flag('Excludes runs started by chaos experiments or to score skills.'),
  ),
  withoutCancelled: Type.Optional(flag('Excludes cancelled runs, whose `state` is `failed`.')),
  allTenants: Type.Optional(flag('Covers all tenants. It requires the admin role.')),
});

/** The filter as the parameters of a query. */
export const FILTER_PARAMETERS = fieldsWith((description) => Type.Literal('true', { description }));
/** The filter as an object in a body. */
export const FilterSchema = Type.Object(
  fieldsWith((description) => Type.Boolean({ description })),
  { additionalProperties: false, description: 'A run must match every field that is given.' },
);

type Flags = 'withoutExperiments' | 'withoutCancelled' | 'allTenants';
type Filter = Omit<Static<typeof FilterSchema>, Flags> & Partial<Record<Flags, boolean | 'true'>>;

/** Returns the tenant of a request, or undefined for all tenants. Fails with ROLE_MISSING. */
export function tenantFor(
  caller: Caller,
  allTenants: boolean | 'true' | undefined,
): Result<string | undefined> {
  if (!allTenants) return success(caller.tenant);
  return hasRole(caller.role, 'admin')
    ? success(undefined)
    : failure('ROLE_MISSING', { role: 'admin', has: caller.role });
}

/** Fails with ARGUMENT_INVALID if the range is empty. */
function rangeOf(filter: Filter, names: readonly ['since' | 'endedSince', 'until' | 'endedUntil']) {
  const [since, until] = names.map((name) => filter[name]);
  const range = timeRangeOf(since, until, names);
  if (!range.ok) return range;
  const { sinceMs = -Infinity, untilMs = Infinity } = range.value;
  const problem = { found: String(until), expected: `a time after ${since}` };
  return untilMs > sinceMs
    ? range
    : failure('ARGUMENT_INVALID', { argument: `query/${names[1]}`, ...problem });
}

/** Fails with ARGUMENT_INVALID or ROLE_MISSING. */
export function selectionOf(filter: Filter, caller: Caller): Result<RunSelection> {
  const named = byIndexedName(filter);
  if (!named.ok) return named;
  const tenant = tenantFor(caller, filter.allTenants);
  if (!tenant.ok) return tenant;
  const started = rangeOf(filter, ['since', 'until']);
  if (!started.ok) return started;
  const ended = rangeOf(filter, ['endedSince', 'endedUntil']);
  if (!ended.ok) return ended;
  const { state, states, plan, skill, label, labels, version, code, ids, idPrefix } = named.value;
  if (state && states) {
    const problem = { found: 'both state and states', expected: 'one of them' };
    return failure('ARGUMENT_INVALID', { argument: 'filter', ...problem });
  }
  const selection: Record<string, unknown> = {
    tenant: tenant.value,
    state,
    states,
    plan,
    skill,
    label,
    labels: version ? [...(labels ?? []), `${DEPLOYMENT_LABEL}=${version}`] : labels,
    code: code?.toUpperCase(),
    of: ids?.map((id) => (isRunId(id) ? id : runIdForKey(caller.tenant, id))),
    prefix: idPrefix?.replace(/^(run-)?/, 'run-'),
    ...started.value,
    endedSinceMs: ended.value.sinceMs,
    endedUntilMs: ended.value.untilMs,
    withoutExperiments: filter.withoutExperiments ? true : undefined,
    withoutCancelled: filter.withoutCancelled ? true : undefined,
  };
  return success(
    Object.fromEntries(Object.entries(selection).filter(([, value]) => value !== undefined)),
  );
}
