/** The operation that groups failed runs by cause. */
import Type, { type Static } from 'typebox';
import { closed, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type RunReport, type RunSummary, withPlainStates } from '../../runs/index.ts';
import { type FailedRuns, failedRunsOf, listFailedSince } from '../../runtime/index.ts';
import { DIAGNOSIS_FIELDS, GroupBySchema, WordingsSchema } from './diagnosis.ts';
import { type Operation, operation } from './operation.ts';
import { FILTER_PARAMETERS, selectionOf } from './run-filter.ts';
import { redactedError, redactedReport } from './tenant-commands/redaction.ts';

const DAY_MS = 86_400_000;
/** Each run that is examined loads its event history. */
const RUNS_MAX = 200;

const text = Type.String();
const orNull = (description: string) => Type.Union([text, Type.Null()], { description });

const CauseSchema = Type.Object(
  {
    tenant: Type.Union([text, Type.Null()]),
    workflow: text,
    version: orNull('The deployment as `NAME@VERSION`, if the code is that of one.'),
    step: orNull('The step whose error ended the runs.'),
    skill: orNull('The skill or tool that this step called.'),
    code: text,
    at: orNull('The source position, such as `order.ts:12:5`.'),
    message: Type.String({ description: 'The message of the newest failure.' }),
    wordings: WordingsSchema,
    ...DIAGNOSIS_FIELDS,
    lastAt: Type.String({ format: 'date-time' }),
    runs: Type.Array(text, { description: 'Run IDs, newest first.' }),
  },
  closed,
);

const FailedRunsSchema = Type.Object(
  {
    causes: Type.Array(CauseSchema, { description: 'Most frequent first.' }),
    isTruncated: Type.Boolean({ description: 'Older failed runs are left out.' }),
  },
  closed,
);
/** The failed runs, grouped by cause. */
export type FailedRunsView = Static<typeof FailedRunsSchema>;

const viewOf = ({
  plan,
  why,
  wordings,
  at = null,
  lastAtMs,
  runs,
  ...cause
}: FailedRuns): Static<typeof CauseSchema> => ({
  ...cause,
  workflow: plan,
  at,
  message: why,
  wordings: [...wordings],
  lastAt: new Date(lastAtMs).toISOString(),
  runs: [...runs],
});

export const FAILED_RUNS: Operation = operation('listFailedRuns', {
  method: 'GET',
  path: '/v1/failed-runs',
  role: 'reader',
  status: 200,
  isCostly: true,
  summary: "Groups the tenant's newest failed runs by cause, and explains the known failures.",
  query: Type.Object(
    {
      since: Type.Optional(
        Type.String({
          format: 'date-time',
          description: 'Selects runs that failed at or after this time. Default: a day ago.',
        }),
      ),
      workflow: FILTER_PARAMETERS.workflow,
      allTenants: FILTER_PARAMETERS.allTenants,
      groupBy: GroupBySchema,
      limit: Type.Optional(
        Type.Integer({
          minimum: 1,
          maximum: RUNS_MAX,
          description: `How many runs to examine. Default ${RUNS_MAX}.`,
        }),
      ),
    },
    closed,
  ),
  answer: FailedRunsSchema,
  handle: async ({ node, caller, query: { groupBy = 'message', limit = RUNS_MAX, ...filter } }) => {
    const selection = selectionOf({ ...filter, states: ['failed'] }, caller);
    if (!selection.ok) return selection;
    const { sinceMs = realPorts.clock.wallMs() - DAY_MS, ...others } = selection.value;
    const { tenant } = others;
    const query = { kind: 'runs', ...withPlainStates(others), limit: limit + 1 };
    const listed = await listFailedSince(sinceMs, (period) =>
      node.post('/v1/queries', { ...query, ...period }),
    );
    if (!listed.ok) return listed;
    const read = async ({ runId: run }: RunSummary): Promise<Result<RunReport>> => {
      const found = await node.post<RunReport>('/v1/queries', { kind: 'run', run, tenant });
      return found.ok
        ? success(redactedReport(found.value))
        : { ok: false, error: redactedError(found.error) };
    };
    const causes = await failedRunsOf(listed.value.slice(0, limit), read, groupBy);
    return success({ causes: causes.map(viewOf), isTruncated: listed.value.length > limit });
  },
});
