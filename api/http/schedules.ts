/** The operations on the schedules that start a tenant's runs. The schedules of other tenants are invisible. */

import Type, { type Static } from 'typebox';
import { closed, failure, newRunId, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { ScheduleView } from '../../runs/index.ts';
import { type Caller, hasRole } from './api-keys.ts';
import { type Operation, operation, type Session } from './operation.ts';
import { withStartAdvice } from './repeat-advice.ts';
import { RunSummarySchema } from './run-views.ts';
import { nameOf, refuseUnlisted } from './tenant-runs.ts';

const time = Type.String({ format: 'date-time' });

const ScheduleStatusSchema = Type.Object(
  {
    name: Type.String({ examples: ['nightly-report'] }),
    cron: Type.String({ examples: ['0 2 * * *'] }),
    timeZone: Type.String({ examples: ['Europe/Vienna'] }),
    target: Type.String({
      description: 'The plan, workflow or skill that it runs.',
      examples: ['report'],
    }),
    overlap: Type.Unsafe<ScheduleView['overlap']>({
      type: 'string',
      enum: ['skip', 'wait', 'allow'],
      description: 'What happens if the previous run has not finished.',
    }),
    isPaused: Type.Boolean({ examples: [false] }),
    nextAt: Type.Union([time, Type.Null()], { description: 'Null while the schedule is paused.' }),
    last: Type.Union([
      Type.Object(
        {
          run: RunSummarySchema.properties.id,
          at: time,
          state: Type.Union([RunSummarySchema.properties.state, Type.Null()], {
            description: 'Null if the run is no longer retained.',
          }),
          isCancelled: Type.Optional(
            Type.Literal(true, {
              description: 'Present if the run was cancelled. Its state is then `failed`.',
            }),
          ),
        },
        closed,
      ),
      Type.Null(),
    ]),
    skipped: Type.Integer({
      minimum: 0,
      description:
        'How often no run started, because the previous one was unfinished or no node was available.',
    }),
    error: Type.Union([Type.String(), Type.Null()], {
      description: 'Set if the last run could not start. Only operators see the reason.',
    }),
  },
  closed,
);
/** A schedule, with its next time and its last run. */
export type ScheduleStatusView = Static<typeof ScheduleStatusSchema>;

/** The reason may name the node's files. */
const HIDDEN_ERROR = 'The last run could not start. An operator can see the reason.';

function statusOf(view: ScheduleView, { role }: Caller): ScheduleStatusView {
  const { name, cron, timeZone, target, overlap, isPaused, nextAtMs, last, skipped, error } = view;
  return {
    name,
    cron,
    timeZone,
    target,
    overlap,
    isPaused,
    nextAt: nextAtMs === null ? null : new Date(nextAtMs).toISOString(),
    last: last && {
      run: last.runId,
      at: new Date(last.atMs).toISOString(),
      state: last.state,
      ...(last.isCancelled && { isCancelled: true }),
    },
    skipped,
    error: error === null || hasRole(role, 'operator') ? error : HIDDEN_ERROR,
  };
}

async function schedulesOf({ node, caller }: Session): Promise<Result<readonly ScheduleView[]>> {
  const all = await node.get<readonly ScheduleView[]>('/v1/schedules');
  return all.ok ? success(all.value.filter(({ tenant }) => tenant === caller.tenant)) : all;
}

const scheduleAction = (action: 'pause' | 'resume' | 'run', summary: string): Operation =>
  operation(`${action}Schedule`, {
    method: 'POST',
    path: `/v1/schedules/{id}/${action}`,
    role: 'runner',
    status: 200,
    summary,
    body: Type.Object({}, closed),
    answer: ScheduleStatusSchema,
    handle: async (request) => {
      const { caller, node, name, quotas } = request;
      const own = await schedulesOf(request);
      if (!own.ok) return own;
      const schedule = own.value.find((each) => each.name === name);
      if (!schedule) return failure('SCHEDULE_NOT_FOUND', { schedule: name });
      const permitted = await request.permit(name);
      if (!permitted.ok) return permitted;
      const path = `/v1/schedules/${encodeURIComponent(name)}`;
      const runId = action === 'run' ? newRunId(realPorts.random) : undefined;
      const post = () => node.post<ScheduleView>(path, { wish: action, by: nameOf(caller), runId });
      // An extra run is the tenant's request, so its quotas apply.
      const done = await (action === 'run'
        ? quotas.admit(
            { tenant: caller.tenant, node, isNewRun: true },
            async ({ skills }) => refuseUnlisted(schedule.skills, skills, caller.tenant) ?? post(),
          )
        : post());
      if (done.ok) return success(statusOf(done.value, caller));
      return runId ? withStartAdvice({}, done.error, runId) : done;
    },
  });

export const SCHEDULE_OPERATIONS: readonly Operation[] = [
  operation('listSchedules', {
    method: 'GET',
    path: '/v1/schedules',
    role: 'reader',
    status: 200,
    summary: "Lists the tenant's schedules, with the next time and the last run of each.",
    answer: Type.Object({ schedules: Type.Array(ScheduleStatusSchema) }, closed),
    handle: async (request) => {
      const own = await schedulesOf(request);
      if (!own.ok) return own;
      const byName = own.value.toSorted((a, b) => a.name.localeCompare(b.name, 'en'));
      return success({ schedules: byName.map((each) => statusOf(each, request.caller)) });
    },
  }),
  scheduleAction('pause', 'Pauses a schedule: it starts no runs until it is resumed.'),
  scheduleAction('resume', 'Resumes a paused schedule from its next time.'),
  scheduleAction('run', "Starts a schedule's run now. `error` is set if the run could not start."),
];
