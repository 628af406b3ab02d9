/** The operations on the schedules that start a tenant's runs. The schedules of other tenants are invisible. */

import Type, { type Static } from 'typebox';
import { closed, newRunId, type Result, success } from '../../contracts/index.ts';
import { PageSchema, ScheduleDefinitionSchema } from '../../contracts/schemas.ts';
import { realPorts } from '../../host/index.ts';
import { refuseUnlisted, type ScheduleView } from '../../runs/index.ts';
import type { AnyScheduleView } from '../../runtime/index.ts';
import { type Caller, hasRole } from './api-keys.ts';
import { type ApiRequest, type Operation, operation, type Session } from './operation.ts';
import { withStartAdvice } from './repeat-advice.ts';
import { RunSummarySchema } from './run-views.ts';
import { nameOf, runIdFor, tenantRun } from './tenant-runs.ts';
import { askTriggers, changeTriggers, NextPageSchema } from './triggers.ts';

const time = Type.String({ format: 'date-time' });

const ScheduleStatusSchema = Type.Object(
  {
    name: Type.String({ examples: ['nightly-report'] }),
    cron: Type.String({
      examples: ['0 2 * * *'],
      description: 'An interval is shown as `@every 5m`.',
    }),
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
        'How often no run started, because the previous one was unfinished, no node was available, or the start was refused.',
    }),
    error: Type.Union([Type.String(), Type.Null()], {
      description:
        'Set if the last run could not start. For a configured schedule, only operators see the reason.',
    }),
    warning: Type.Optional(
      Type.String({
        description: 'Present if the cron expression or the time zone can be read in two ways.',
      }),
    ),
    definition: Type.Optional(
      Type.Object(ScheduleDefinitionSchema.properties, {
        ...closed,
        description: 'Present if the tenant has set the schedule. A list leaves out `input`.',
      }),
    ),
  },
  closed,
);
/** A schedule, with its next time and its last run. */
export type ScheduleStatusView = Static<typeof ScheduleStatusSchema>;

/** The reason may name the node's files. */
const HIDDEN_ERROR = 'The last run could not start. An operator can see the reason.';

export const shownErrorOf = (
  { error, definition }: AnyScheduleView,
  { role }: Pick<Caller, 'role'>,
): string | null =>
  error === null || definition || hasRole(role, 'operator') ? error : HIDDEN_ERROR;

export function statusOf(view: AnyScheduleView, caller: Pick<Caller, 'role'>): ScheduleStatusView {
  const { name, cron, timeZone, target, overlap, isPaused, nextAtMs, last, skipped, definition } =
    view;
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
    error: shownErrorOf(view, caller),
    ...(view.warning !== undefined && { warning: view.warning }),
    ...(definition && { definition }),
  };
}

/** Returns the tenant's schedules in the operator's configuration. */
export async function schedulesOf({
  node,
  caller,
}: Pick<Session, 'node' | 'caller'>): Promise<Result<readonly ScheduleView[]>> {
  const all = await node.get<readonly ScheduleView[]>('/v1/schedules');
  return all.ok ? success(all.value.filter(({ tenant }) => tenant === caller.tenant)) : all;
}

async function findSchedule(session: Session, id: string): Promise<Result<AnyScheduleView>> {
  const { tenant } = session.caller;
  const own = await askTriggers<AnyScheduleView>(session.node, {
    kind: 'controlSchedule',
    tenant,
    id,
    action: 'get',
  });
  if (own.ok || own.error.code !== 'SCHEDULE_NOT_FOUND') return own;
  const configured = await schedulesOf(session);
  if (!configured.ok) return configured;
  const found = configured.value.find(({ name }) => name === id);
  return found ? success(found) : own;
}

export type ScheduleAction = 'pause' | 'resume' | 'run';

/** Acts on the schedule of the caller's tenant that the request names, whether the tenant has set it or an operator. */
export async function actOnSchedule(
  request: ApiRequest<unknown, unknown>,
  action: ScheduleAction,
): Promise<Result<AnyScheduleView>> {
  const { caller, node, name, quotas, idempotencyKey } = request;
  const found = await findSchedule(request, name);
  if (!found.ok) return found;
  const schedule = found.value;
  const permitted = await request.permit(schedule.definition ? '' : name, `${action}Schedule`);
  if (!permitted.ok) return permitted;
  const hasKey = action === 'run' && idempotencyKey !== undefined;
  // The key of a start has no line break, so it cannot name the same run.
  const runId = hasKey
    ? runIdFor(caller, `schedule\n${name}\n${idempotencyKey}`)
    : newRunId(realPorts.random);
  // A repeat starts nothing, so the quotas do not apply and the schedule keeps its last run.
  if (hasKey && (await tenantRun(request, runId)).ok) return found;
  const post = (): Promise<Result<AnyScheduleView>> => {
    const own = { tenant: caller.tenant, id: name };
    if (schedule.definition)
      return askTriggers(
        node,
        action === 'run'
          ? { kind: 'runSchedule', ...own, runId }
          : { kind: 'controlSchedule', ...own, action },
      );
    const body = { wish: action, by: nameOf(caller), ...(action === 'run' && { runId }) };
    return node.post(`/v1/schedules/${encodeURIComponent(name)}`, body);
  };
  // An extra run is the tenant's request, so its quotas apply.
  const done = await (action === 'run'
    ? quotas.admit(
        { tenant: caller.tenant, node, isNewRun: true },
        async ({ skills }) => refuseUnlisted(schedule.skills, skills, caller.tenant) ?? post(),
      )
    : post());
  return !done.ok && action === 'run' ? withStartAdvice(request, done.error, runId) : done;
}

const scheduleAction = (action: ScheduleAction, summary: string): Operation =>
  operation(`${action}Schedule`, {
    method: 'POST',
    path: `/v1/schedules/{id}/${action}`,
    role: 'runner',
    status: 200,
    summary,
    body: Type.Object({}, closed),
    answer: ScheduleStatusSchema,
    ...(action === 'run' && { takesIdempotencyKey: true }),
    handle: async (request) => {
      const done = await actOnSchedule(request, action);
      return done.ok ? success(statusOf(done.value, request.caller)) : done;
    },
  });

export const SCHEDULE_OPERATIONS: readonly Operation[] = [
  operation('listSchedules', {
    method: 'GET',
    path: '/v1/schedules',
    role: 'reader',
    status: 200,
    summary:
      "Lists the tenant's schedules, with the next time and the last run of each. The first page also has all that the operator has configured.",
    query: PageSchema,
    answer: Type.Object(
      { schedules: Type.Array(ScheduleStatusSchema), next: NextPageSchema },
      closed,
    ),
    handle: async (request) => {
      const { node, caller, query } = request;
      const configured = query.after ? success([]) : await schedulesOf(request);
      if (!configured.ok) return configured;
      const own = await askTriggers<{ schedules: AnyScheduleView[]; next: string | null }>(node, {
        kind: 'listSchedules',
        tenant: caller.tenant,
        page: query,
      });
      if (!own.ok) return own;
      const byName = configured.value.toSorted((a, b) => a.name.localeCompare(b.name, 'en'));
      const schedules = [...byName, ...own.value.schedules].map((each) => statusOf(each, caller));
      return success({ schedules, next: own.value.next });
    },
  }),
  operation('getSchedule', {
    method: 'GET',
    path: '/v1/schedules/{id}',
    role: 'reader',
    status: 200,
    summary: 'Returns a schedule with its next time and its last run.',
    answer: ScheduleStatusSchema,
    handle: async (request) => {
      const found = await findSchedule(request, request.name);
      return found.ok ? success(statusOf(found.value, request.caller)) : found;
    },
  }),
  operation('setSchedule', {
    method: 'POST',
    path: '/v1/schedules/{id}',
    role: 'runner',
    status: 200,
    summary: 'Creates or replaces a schedule. It keeps its next time unless its times change.',
    body: ScheduleDefinitionSchema,
    bodyAdvice: 'a smaller input',
    answer: ScheduleStatusSchema,
    handle: async (request) => {
      const { caller, name: id, body: definition } = request;
      const set = await changeTriggers<AnyScheduleView>(request, {
        kind: 'setSchedule',
        tenant: caller.tenant,
        id,
        definition,
      });
      return set.ok ? success(statusOf(set.value, caller)) : set;
    },
  }),
  operation('deleteSchedule', {
    method: 'POST',
    path: '/v1/schedules/{id}/delete',
    role: 'runner',
    status: 200,
    summary: 'Deletes a schedule that the tenant has set, if it exists. Its runs continue.',
    body: Type.Object({}, closed),
    answer: Type.Object({}, closed),
    handle: (request) =>
      changeTriggers(request, {
        kind: 'deleteSchedule',
        tenant: request.caller.tenant,
        id: request.name,
      }),
  }),
  scheduleAction('pause', 'Pauses a schedule: it starts no runs until it is resumed.'),
  scheduleAction('resume', 'Resumes a paused schedule from its next time.'),
  scheduleAction(
    'run',
    "Starts a schedule's run now, whatever its `overlap` and even if it is paused. `error` is set if the run could not start.",
  ),
];
