/** The operations on jobs, which apply an action to all runs of a filter. */
import Type from 'typebox';
import {
  closed,
  failure,
  generatedKey,
  JOB_ACTIONS,
  JOB_OUTCOMES,
  JOB_RATE,
  JOB_STATES,
  type JobReport,
  type Result,
  SKIP_REASONS,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { JobResults } from '../../runtime/index.ts';
import { jobCallerOf } from './auth.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';
import { FILTER_PARAMETERS, FilterSchema, selectionOf, tenantFor } from './run-filter.ts';
import { detailOf } from './run-views.ts';
import { nameOf } from './tenant-runs.ts';

const text = Type.String();
const time = Type.String({ format: 'date-time' });
const count = Type.Integer({ minimum: 0 });
const action = Type.Enum([...JOB_ACTIONS]);
const flag = (description: string) => Type.Optional(Type.Boolean({ description }));

const ReportSchema = Type.Object(
  {
    id: text,
    action,
    newCode: Type.Boolean(),
    dryRun: Type.Boolean(),
    state: Type.Enum([...JOB_STATES]),
    by: text,
    requestedAt: time,
    finishedAt: Type.Optional(time),
    perSecond: count,
    runs: Type.Object(
      { selected: count, pending: count, done: count, skipped: count, failed: count },
      closed,
    ),
    reasons: Type.Record(text, count, {
      description: 'The number of skipped and failed runs for each reason.',
    }),
    problem: Type.Optional(
      Type.String({ description: 'The error code that delays the job, or has ended it early.' }),
    ),
  },
  closed,
);

const ResultSchema = Type.Object(
  {
    run: text,
    tenant: text,
    outcome: Type.Enum([...JOB_OUTCOMES]),
    reason: Type.Optional(
      Type.String({
        description: `The error code of a failed action, or why the run was skipped: ${Object.keys(SKIP_REASONS).join(', ')}.`,
      }),
    ),
    detail: Type.Optional(
      Type.String({
        description:
          "The run's state for RUN_CONFLICT, its code after an upgrade, or the message of one of the first 100 errors.",
      }),
    ),
  },
  closed,
);

const RequestSchema = Type.Object(
  {
    action,
    filter: FilterSchema,
    newCode: flag('For `retry`: uses the current code of each workflow and of its skills.'),
    signal: Type.Optional(
      Type.Object(
        {
          name: Type.String({ minLength: 1, maxLength: 200 }),
          value: Type.Optional(Type.Unknown()),
        },
        { ...closed, description: 'For `signal`: what each run receives.' },
      ),
    ),
    dryRun: flag('Lists the runs, and acts on none.'),
    perSecond: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: JOB_RATE.max,
        description: `Default ${JOB_RATE.usual}.`,
      }),
    ),
    limit: Type.Optional(
      Type.Integer({ minimum: 1, description: 'Ends the job once this many runs are `done`.' }),
    ),
  },
  closed,
);

const { allTenants } = FILTER_PARAMETERS;
const ScopeSchema = Type.Object({ allTenants }, closed);
const reading = { method: 'GET', role: 'reader', status: 200, query: ScopeSchema } as const;

/** Sends a request about the jobs of the caller's tenant, or about those for all tenants. */
async function ask<Answer>(
  { node, caller, query }: ApiRequest<{ readonly allTenants?: 'true' }>,
  what: string,
  body: object = {},
): Promise<Result<Answer>> {
  const tenant = tenantFor(caller, query.allTenants);
  return tenant.ok ? node.post(`/v1/jobs/${what}`, { tenant: tenant.value, ...body }) : tenant;
}

export const JOB_OPERATIONS: readonly Operation[] = [
  operation('createJob', {
    method: 'POST',
    path: '/v1/jobs',
    role: 'runner',
    status: 202,
    summary: 'Retries, cancels, pauses, resumes, signals or upgrades all runs that match a filter.',
    body: RequestSchema,
    bodyAdvice: 'a smaller signal value, or fewer IDs',
    takesIdempotencyKey: true,
    answer: ReportSchema,
    handle: async ({ body: { filter, ...request }, caller, node, permit, idempotencyKey }) => {
      const selected = selectionOf(filter, caller);
      if (!selected.ok) return selected;
      const { tenant, ...selection } = selected.value;
      // A filter whose variables were all unset must not select everything.
      if (Object.values(selection).flat().length === 0) {
        const expected = 'at least one condition, such as "states": ["open"]';
        return failure('ARGUMENT_INVALID', { argument: 'filter', found: 'none', expected });
      }
      const permitted = await permit(tenant ?? '*');
      if (!permitted.ok) return permitted;
      return node.post('/v1/jobs', {
        ...request,
        tenant,
        selection,
        by: nameOf(caller),
        caller: jobCallerOf(caller),
        idempotencyKey: idempotencyKey ?? generatedKey(realPorts.random),
      });
    },
  }),
  operation('listJobs', {
    ...reading,
    path: '/v1/jobs',
    summary: 'Lists the unfinished jobs and the last 100 finished ones, newest first.',
    answer: Type.Object({ jobs: Type.Array(ReportSchema) }, closed),
    handle: async (request) => {
      const jobs = await ask<readonly JobReport[]>(request, 'list');
      return jobs.ok ? success({ jobs: jobs.value }) : jobs;
    },
  }),
  operation('getJob', {
    ...reading,
    path: '/v1/jobs/{id}',
    summary: 'Returns the progress of a job.',
    answer: ReportSchema,
    handle: (request) => ask(request, 'report', { id: request.name }),
  }),
  operation('listJobRuns', {
    ...reading,
    path: '/v1/jobs/{id}/runs',
    summary: 'Lists the runs of a job with their outcomes, oldest first, once all are selected.',
    query: Type.Object(
      {
        allTenants,
        cursor: Type.Optional(
          Type.String({
            pattern: '^\\d{1,6}$',
            description: 'The `next` value of the previous page.',
          }),
        ),
      },
      closed,
    ),
    answer: Type.Object(
      { runs: Type.Array(ResultSchema), next: Type.Union([text, Type.Null()]) },
      closed,
    ),
    handle: async (request) => {
      const page = Number(request.query.cursor ?? 0);
      const found = await ask<JobResults>(request, 'results', { id: request.name, page });
      if (!found.ok) return found;
      const runs = found.value.results.map(({ error, ...result }) =>
        error ? { ...result, detail: detailOf(error) } : result,
      );
      return success({ runs, next: found.value.next?.toString() ?? null });
    },
  }),
  operation('cancelJob', {
    method: 'POST',
    path: '/v1/jobs/{id}/cancel',
    role: 'runner',
    status: 202,
    summary: 'Stops a job within about a second. What it has done is not undone.',
    query: ScopeSchema,
    answer: ReportSchema,
    handle: async (request) => {
      const permitted = await request.permit(request.name.slice(0, 100));
      const order = { id: request.name, by: nameOf(request.caller) };
      return permitted.ok ? ask(request, 'cancel', order) : permitted;
    },
  }),
];
