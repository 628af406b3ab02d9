/**
 * The table of HTTP API operations, from which routing, validation and the OpenAPI document are
 * derived.
 */

import Type, { type Static, type TSchema } from 'typebox';
import {
  CALLER_ID_LENGTH_MAX,
  closed,
  failure,
  generatedKey,
  type Plan,
  type Result,
  readTraceHeaders,
  sleep,
  success,
  withCallerTrace,
} from '../../contracts/index.ts';
import {
  BusinessKeySchema,
  CallerContextSchema,
  DeploymentIdSchema,
  PlanSchema,
  StartBySchema,
  StartSignalSchema,
} from '../../contracts/schemas.ts';
import { realPorts } from '../../host/index.ts';
import { forkIdForKey, RUN_OPERATIONS, readPlan } from '../../runs/index.ts';
import type { Forecast } from '../../runtime/index.ts';
import { actOnRun } from '../control/run-actions.ts';
import { ACTOR_ACCESS_OPERATIONS } from './actor-access.ts';
import { ACTOR_INSPECTION_OPERATIONS } from './actor-inspection.ts';
import { ACTOR_REPAIR_OPERATIONS } from './actor-repairs.ts';
import { LIST_REPLICAS } from './app-replicas.ts';
import { APPROVAL_OPERATIONS } from './approvals.ts';
import { CLUSTER_OPERATIONS } from './cluster.ts';
import { CLUSTER_LOGS } from './cluster-logs.ts';
import { ADMIN_OPERATIONS } from './configuration.ts';
import { DEPENDENCY_OPERATIONS } from './dependencies.ts';
import { DEPLOYMENT_OPERATIONS } from './deployments.ts';
import { DURABLE_ACTOR_OPERATIONS } from './durable-actors.ts';
import { ERASURE_OPERATIONS } from './erasures.ts';
import { EXPERIMENT_OPERATIONS } from './experiments.ts';
import type { HttpExtension } from './extension.ts';
import { FAILED_RUNS } from './failed-runs.ts';
import { FAILED_TURNS } from './failed-turns.ts';
import { ForecastSchema, forecastOf, PlanTextSchema } from './forecasts.ts';
import { JOB_OPERATIONS } from './jobs.ts';
import { SESSION_OPERATIONS } from './login/session-operations.ts';
import { NODE_OPERATIONS } from './nodes.ts';
import { type ApiRequest, INPUT_BYTES, type Operation, operation } from './operation.ts';
import { POLICY_OPERATIONS } from './policy.ts';
import { REMOTE_CONTROL } from './remote-control.ts';
import { mayHaveActed, runContinues, withRepeatAdvice, withStartAdvice } from './repeat-advice.ts';
import { CODE_OPERATIONS } from './run-code.ts';
import { RUN_DETAIL_OPERATIONS } from './run-details.ts';
import { forkWithinQuotas, retryWithinQuotas } from './run-quotas.ts';
import { RUN_RESULT_OPERATIONS } from './run-results.ts';
import { RUN_SEARCH_OPERATIONS } from './run-search.ts';
import { RUN_STREAM_OPERATIONS } from './run-streams.ts';
import { explainedViewOf, RunSchema, type RunView } from './run-views.ts';
import { SCHEDULE_OPERATIONS } from './schedules.ts';
import { SKILL_OPERATIONS } from './skills.ts';
import { TENANT_HEALTH } from './tenant-health.ts';
import {
  awaitedRun,
  latestRun,
  nameOf,
  startAndReport,
  startRun,
  targetFor,
  tenantRun,
  WaitSchema,
} from './tenant-runs.ts';
import { TENANT_OPERATIONS } from './tenants.ts';
import { TRIGGER_OPERATIONS } from './triggers.ts';
import { USAGE_OPERATIONS } from './usage.ts';

/** This lies above the 2 MiB that a workflow takes by default. */
const SIGNAL_BYTES = 4 * 1024 * 1024;
const PLAN_TEXT_BYTES = 1024 * 1024;
const POLL_MS = 20;
const POLLS_MAX = 50;

const anyJson = Type.Unknown({ description: 'Any JSON.' });

const CreateRun = Type.Object(
  {
    workflow: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: 200,
        description: 'The name of a workflow. Give exactly one of `workflow`, `plan` and `skill`.',
      }),
    ),
    plan: Type.Optional(Type.Unsafe<Plan>({ description: 'A plan, as in a plan file.' })),
    skill: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: 200,
        examples: ['hello'],
        description: '`name` or `name@range`.',
      }),
    ),
    deployment: Type.Optional(DeploymentIdSchema),
    input: Type.Optional(Type.Unknown({ description: 'Any JSON.', examples: [{ name: 'Ada' }] })),
    id: Type.Optional(
      Type.String({
        maxLength: CALLER_ID_LENGTH_MAX,
        description:
          'Your own ID for the run, which every `/v1/runs/{id}` accepts. It replaces `Idempotency-Key`: a repeat with the same workflow and input returns the first run.',
      }),
    ),
    trace: Type.Optional(
      Type.Object(
        { traceparent: Type.String(), tracestate: Type.Optional(Type.String()) },
        { ...closed, description: 'Takes precedence over the headers of the same names.' },
      ),
    ),
    key: Type.Optional(BusinessKeySchema),
    signal: Type.Optional(StartSignalSchema),
    startBy: Type.Optional(StartBySchema),
    context: Type.Optional(CallerContextSchema),
    // The limit leaves room for the labels that the server adds.
    labels: Type.Optional(
      Type.Unsafe<Readonly<Record<string, string>>>({
        ...PlanSchema.properties.labels,
        maxProperties: 30,
      }),
    ),
  },
  closed,
);
/** A client cannot set `target`, which could name the node's files. */
const Fork = Type.Pick(
  Type.Object(RUN_OPERATIONS.fork.options),
  ['from', 'input', 'newCode', 'skills', 'mayRepeat'],
  closed,
);
const Cancel = Type.Object(
  {
    graceful: Type.Optional(
      Type.Boolean({
        description:
          'Makes the request safe to repeat: it never cuts the clean-up of a workflow short, and it succeeds if the run has finished.',
      }),
    ),
  },
  closed,
);
const text = Type.String();

const runView = async (
  request: Pick<ApiRequest, 'node' | 'caller'>,
  run: string,
): Promise<Result<RunView>> => {
  const found = await tenantRun(request, run);
  return found.ok ? success(explainedViewOf(found.value)) : found;
};

/** Reads a run that the request has started. */
async function newRunView(
  request: Pick<ApiRequest, 'node' | 'caller' | 'idempotencyKey'>,
  run: string,
): Promise<Result<RunView>> {
  const view = await runView(request, run);
  return view.ok ? view : runContinues(request, run, view.error);
}

/** The states that a run is in until an action takes effect. */
const STATES_BEFORE: Readonly<Record<string, readonly string[]>> = {
  resume: ['paused'],
  retry: ['failed'],
  pause: ['running', 'waiting'],
};

/** Returns the run once an action has taken effect, or after a short timeout. */
async function afterAction(
  request: ApiRequest,
  run: string,
  action: string,
): Promise<Result<RunView>> {
  for (let polls = 0; ; polls++) {
    const now = await runView(request, run);
    const hasChanged = !now.ok || !STATES_BEFORE[action]?.includes(now.value.state);
    if (hasChanged || polls === POLLS_MAX) return now;
    await sleep(realPorts.timers, POLL_MS);
  }
}

/** Defines an action on a run, or on its latest continuation. The response is the state afterwards. */
const runAction = <B extends TSchema>(
  action: 'cancel' | 'pause' | 'resume' | 'retry' | 'signal' | 'upgrade',
  summary: string,
  body: B,
  orderOf: (request: ApiRequest<unknown, Static<B>>) => object = () => ({}),
): Operation =>
  operation(`${action}Run`, {
    method: 'POST',
    path: `/v1/runs/{id}/${action}`,
    summary,
    role: 'runner',
    status: 200,
    body,
    answer: RunSchema,
    maxBodyBytes: SIGNAL_BYTES,
    handle: async (request) => {
      const { caller, node, name } = request;
      const found = await latestRun(request, name);
      if (!found.ok) return found;
      const { runId } = found.value.run;
      const permitted = await request.permit(runId);
      if (!permitted.ok) return permitted;
      const order = action === 'resume' ? {} : { by: nameOf(caller), ...orderOf(request) };
      const post = (more = {}) => actOnRun(node, action, runId, { ...order, ...more });
      const done = await (action === 'retry'
        ? retryWithinQuotas(request, found.value, post)
        : withCallerTrace<unknown>(action === 'signal' ? request.callerTrace : undefined, post));
      const view = done.ok ? await afterAction(request, runId, action) : done;
      // A repeat of any other action changes nothing.
      if (view.ok || (action !== 'signal' && action !== 'retry')) return view;
      return done.ok
        ? mayHaveActed(request, view.error, runId)
        : withRepeatAdvice(request, view, runId);
    },
  });

const nothing = Type.Object({}, closed);

const OPERATIONS: readonly Operation[] = [
  operation('createRun', {
    method: 'POST',
    path: '/v1/runs',
    role: 'runner',
    status: 201,
    summary: 'Starts a run of a workflow, a plan or a skill.',
    query: WaitSchema,
    body: CreateRun,
    hasMinimalAnswer: true,
    isOnSocket: true,
    takesIdempotencyKey: true,
    answer: RunSchema,
    maxBodyBytes: INPUT_BYTES,
    handle: async ({ body: { trace, workflow, ...fields }, ...given }) => {
      if (workflow !== undefined && (fields.plan ?? fields.skill) !== undefined)
        return failure('ARGUMENT_INVALID', {
          argument: 'body',
          found: `both workflow and ${fields.skill === undefined ? 'plan' : 'skill'}`,
          expected: 'exactly one of them',
        });
      // A repeat of a keyed start matches whichever of the two fields names the workflow.
      const body = workflow === undefined ? fields : { ...fields, skill: workflow };
      const request = {
        ...given,
        body,
        operations: given.deferPermit(body.signal ? ['signalRun'] : []),
        idempotencyKey: body.id ?? given.idempotencyKey,
        callerTrace: readTraceHeaders(trace) ?? given.callerTrace,
      };
      // A client that waits needs to know how the run has ended.
      if (given.prefersMinimal && !given.query.waitMs) {
        const started = await startRun(request);
        return started.ok ? success({ id: started.value }) : started;
      }
      const report = await startAndReport(request);
      return report.ok ? success(explainedViewOf(report.value)) : report;
    },
  }),
  operation('forecastPlan', {
    method: 'POST',
    path: '/v1/plans/forecast',
    role: 'reader',
    status: 200,
    summary:
      'Forecasts the steps, duration, cost and policy decisions of a plan without running it.',
    body: PlanTextSchema,
    answer: ForecastSchema,
    maxBodyBytes: PLAN_TEXT_BYTES,
    isReadOnly: true,
    isCostly: true,
    handle: async (request) => {
      const { text: written, input } = request.body;
      const plan = readPlan(written);
      if (!plan.ok) return plan;
      const target = targetFor({ ...request, body: { plan: plan.value } });
      if (!target.ok) return target;
      const { tenant } = request.caller;
      const run = { target: target.value, tenant, ...(input === undefined ? {} : { input }) };
      const forecast = await request.node.post<Forecast>('/v1/queries', {
        kind: 'simulate',
        request: run,
      });
      return forecast.ok ? success(forecastOf(plan.value, forecast.value)) : forecast;
    },
  }),
  ...RUN_SEARCH_OPERATIONS,
  operation('getRun', {
    method: 'GET',
    path: '/v1/runs/{id}',
    role: 'reader',
    status: 200,
    answer: RunSchema,
    query: Type.Object(
      {
        ...WaitSchema.properties,
        latest: Type.Optional(
          Type.Literal('true', {
            description: 'Returns the latest run of a workflow that has continued as new.',
          }),
        ),
      },
      closed,
    ),
    summary:
      "Returns a run by its ID, the caller's ID or its correlation ID, with its output if it has succeeded.",
    handle: async (request) => {
      const { waitMs, latest } = request.query;
      if (!waitMs && !latest) return runView(request, request.name);
      const found = await awaitedRun(request, request.name, waitMs);
      return found.ok ? success(explainedViewOf(found.value)) : found;
    },
  }),
  ...RUN_RESULT_OPERATIONS,
  operation('followRun', {
    method: 'GET',
    path: '/v1/runs/{id}/events',
    role: 'reader',
    status: 200,
    answer: null,
    eventSchema: 'RunEvent',
    summary: "Streams a run's past and future events until it finishes.",
    handle: async (request) => {
      const found = await tenantRun(request, request.name);
      if (!found.ok) return found;
      const { runId: run, elapsedMs, changedAtMs } = found.value.run;
      return success({ run, version: elapsedMs === null ? null : changedAtMs });
    },
  }),
  operation('forkRun', {
    method: 'POST',
    path: '/v1/runs/{id}/fork',
    role: 'runner',
    status: 201,
    summary: 'Starts a new run that reuses the results of a finished run up to a step.',
    body: Fork,
    takesIdempotencyKey: true,
    answer: RunSchema,
    maxBodyBytes: INPUT_BYTES,
    handle: async (request) => {
      const { caller, node, name, body, idempotencyKey } = request;
      const found = await tenantRun(request, name);
      if (!found.ok) return found;
      const { runId } = found.value.run;
      const permitted = await request.permit(runId);
      if (!permitted.ok) return permitted;
      // A key determines the fork's ID, so that a request without an answer can name it.
      const key = idempotencyKey ?? generatedKey(realPorts.random);
      const forkId = forkIdForKey(runId, key);
      const order = { by: nameOf(caller), ...body, idempotencyKey: key };
      const post = () => actOnRun(node, 'fork', runId, order);
      const forked = await forkWithinQuotas(request, found.value, post);
      return forked.ok
        ? newRunView(request, forked.value.runId)
        : withStartAdvice(request, forked.error, forkId);
    },
  }),
  runAction(
    'cancel',
    'Cancels a run and its running steps.',
    Cancel,
    ({ body, caller, idempotencyKey = generatedKey(realPorts.random) }) =>
      body.graceful ? { graceful: { tenant: caller.tenant, idempotencyKey } } : {},
  ),
  runAction('pause', 'Pauses a run: no further steps start until it is resumed.', nothing),
  runAction('resume', 'Resumes a paused run.', nothing),
  {
    ...runAction(
      'retry',
      'Retries a failed run from the point of failure.',
      Type.Object({ newCode: RUN_OPERATIONS.retry.options.newCode }, closed),
      ({ body, idempotencyKey }) => ({ ...body, idempotencyKey }),
    ),
    takesIdempotencyKey: true,
  },
  runAction(
    'upgrade',
    'Moves an unfinished workflow to its current code, if that replays its history.',
    nothing,
  ),
  operation('queryRun', {
    method: 'POST',
    path: '/v1/runs/{id}/query',
    role: 'reader',
    status: 200,
    summary: "Reads a workflow's state through one of its queries, without changing the run.",
    body: Type.Object(RUN_OPERATIONS.query.args, closed),
    answer: Type.Object({ value: anyJson }, closed),
    maxBodyBytes: SIGNAL_BYTES,
    isReadOnly: true,
    isCostly: true,
    handle: async (request) => {
      const found = await latestRun(request, request.name);
      if (!found.ok) return found;
      const answer = await actOnRun(request.node, 'query', found.value.run.runId, request.body);
      return answer.ok ? success({ value: answer.value ?? null }) : answer;
    },
  }),
  {
    ...runAction(
      'signal',
      'Sends a signal that a step of the run waits for.',
      Type.Object({ name: Type.String({ maxLength: 200 }), value: Type.Optional(anyJson) }, closed),
      ({ body, idempotencyKey }) => ({ ...body, idempotencyKey }),
    ),
    takesIdempotencyKey: true,
  },
  operation('updateRun', {
    method: 'POST',
    path: '/v1/runs/{id}/update',
    role: 'runner',
    status: 200,
    summary: "Calls a handler of a workflow, and responds with the handler's result or error.",
    body: Type.Object(
      {
        ...RUN_OPERATIONS.update.args,
        value: Type.Optional(anyJson),
        timeoutMs: Type.Optional(
          Type.Integer({
            minimum: 1,
            maximum: 240_000,
            description: 'How long to wait for the reply. Default 30,000.',
          }),
        ),
      },
      closed,
    ),
    takesIdempotencyKey: true,
    answer: Type.Object({ value: anyJson }, closed),
    maxBodyBytes: SIGNAL_BYTES,
    handle: async (request) => {
      const { caller, node, name, body, idempotencyKey } = request;
      const found = await latestRun(request, name);
      if (!found.ok) return found;
      const { runId } = found.value.run;
      const permitted = await request.permit(runId);
      if (!permitted.ok) return permitted;
      const order = { by: nameOf(caller), ...body, idempotencyKey };
      const reply = await withCallerTrace(request.callerTrace, (traced) =>
        actOnRun(node, 'update', runId, { ...order, ...traced }),
      );
      return reply.ok
        ? success({ value: reply.value ?? null })
        : withRepeatAdvice(request, reply, runId);
    },
  }),
  ...RUN_DETAIL_OPERATIONS,
  ...SCHEDULE_OPERATIONS,
  ...TRIGGER_OPERATIONS,
  ...USAGE_OPERATIONS,
  ...CODE_OPERATIONS,
  ...APPROVAL_OPERATIONS,
  ...POLICY_OPERATIONS,
  ...DURABLE_ACTOR_OPERATIONS,
  ...ACTOR_ACCESS_OPERATIONS,
  ...RUN_STREAM_OPERATIONS,
  ...ACTOR_INSPECTION_OPERATIONS,
  ...ACTOR_REPAIR_OPERATIONS,
  FAILED_RUNS,
  FAILED_TURNS,
  ...CLUSTER_OPERATIONS,
  TENANT_HEALTH,
  ...ADMIN_OPERATIONS,
  ...NODE_OPERATIONS,
  CLUSTER_LOGS,
  ...EXPERIMENT_OPERATIONS,
  REMOTE_CONTROL,
  operation('getCaller', {
    method: 'GET',
    path: '/v1/caller',
    role: 'reader',
    status: 200,
    summary: "Returns the name, tenant and role of the caller's API key or session.",
    answer: Type.Object({ name: text, tenant: text, role: text }, closed),
    handle: async ({ caller: { name, tenant, role } }) => success({ name, tenant, role }),
  }),
  ...SKILL_OPERATIONS,
  ...TENANT_OPERATIONS,
  ...SESSION_OPERATIONS,
  ...ERASURE_OPERATIONS,
  ...JOB_OPERATIONS,
  ...DEPLOYMENT_OPERATIONS,
  LIST_REPLICAS,
  ...DEPENDENCY_OPERATIONS,
];

/** Returns the built-in operations, followed by those of the extensions. */
export const operationsWith = (extensions: readonly HttpExtension[]): readonly Operation[] => [
  ...OPERATIONS,
  ...extensions.flatMap((extension) => extension.operations ?? []),
];
