import Type from 'typebox';
import {
  invariant,
  isRunId,
  newRunId,
  type RunId,
  success,
  type TenantId,
} from '../../../contracts/index.ts';
import {
  BusinessKeySchema,
  CarriedContextSchema,
  CeilingSchema,
  GrantSchema,
  PlanSchema,
  StartSignalSchema,
  TraceHeadersSchema,
} from '../../../contracts/schemas.ts';
import { realPorts } from '../../../host/index.ts';
import {
  CodeTargetSchema,
  callRunOperation,
  RUN_OPERATIONS,
  type RunOperation,
  StreamPollSchema,
} from '../../../runs/index.ts';
import {
  type Query,
  type SkeinNode,
  SpanRecordSchema,
  TriggerRequestSchema,
  tracingOf,
} from '../../../runtime/index.ts';
import { HALT_TEXT_MAX } from '../../../sandbox/index.ts';
import {
  anyNode,
  oneNode,
  owningNode,
  queryGroup,
  servingNodesOf,
  traceOfGroup,
} from '../group-queries.ts';
import {
  REQUEST_SPANS_MAX,
  REQUEST_SPANS_PATH,
  RUN_OWNERS_PATH,
  RUN_STARTS_PATH,
  RUN_STREAM_PATH,
} from '../protocol.ts';
import { runnerOf, streamRun } from '../run-lines.ts';
import { servingNodeOf } from '../run-owners.ts';
import { type RunStart, startWith } from '../run-start.ts';
import {
  ApiCall,
  closed,
  get,
  type Handlers,
  idempotencyKey,
  post,
  type Route,
  text,
  viewer,
} from './route.ts';

function dependenciesOf({
  callLimits,
}: SkeinNode): NonNullable<SkeinNode['callLimits']>['control'] {
  invariant(callLimits !== undefined, 'a running node has its call limits');
  return callLimits.control;
}

const Target = Type.Union([
  // The caller parses plan text, because YAML can cost more CPU than a node can spare.
  closed({
    kind: Type.Literal('plan'),
    plan: Type.Unknown(),
    folder: Type.Optional(Type.String()),
  }),
  closed({ kind: Type.Literal('skill'), skill: text(), deployment: Type.Optional(text()) }),
  CodeTargetSchema,
]);
const Run = closed({
  runId: Type.Optional(Type.String({ pattern: '^run-[0-9a-f]{16}$' })),
  idempotencyKey,
  key: Type.Optional(BusinessKeySchema),
  signal: Type.Optional(StartSignalSchema),
  startByMs: Type.Optional(Type.Number()),
  by: Type.Optional(Type.String()),
  target: Target,
  input: Type.Optional(Type.Unknown()),
  labels: Type.Optional(PlanSchema.properties.labels),
  grants: Type.Optional(GrantSchema),
  profile: Type.Optional(CeilingSchema),
  tenant: Type.Optional(text(64)),
  origin: Type.Optional(Type.Object({})),
  callerTrace: Type.Optional(TraceHeadersSchema),
  context: Type.Optional(CarriedContextSchema),
});
const Start = closed({
  ...Run.properties,
  tenant: text(64),
  start: closed({
    calls: Type.Array(ApiCall),
    once: Type.Optional(closed({ key: Type.String(), digest: text() })),
    waitMs: Type.Number({ minimum: 0 }),
    withReport: Type.Boolean(),
    outputMs: Type.Optional(Type.Number({ minimum: 0, maximum: 60_000 })),
  }),
});
const Cancel = closed({
  ...RUN_OPERATIONS.cancel.args,
  graceful: Type.Optional(closed({ tenant: viewer.tenant, idempotencyKey: text(255) })),
});
const ScheduleAction = Type.Enum(['run', 'pause', 'resume']);
/** Defines the route of an operation on one run. A read without arguments is a GET. */
function runRoute(action: string, operation: RunOperation): Route {
  const { args, options, access } = operation;
  const path = `/v1/runs/:id/${action}`;
  const handlers: Handlers<Readonly<Record<string, unknown>> | undefined> = {
    node: ({ runs }, { name, body }) => callRunOperation(runs, operation, name, body),
    group: owningNode,
  };
  if (access === 'read' && !args) return get(path, handlers);
  return post(path, closed({ ...args, ...options }), handlers);
}

export const RUN_ROUTES: readonly Route[] = [
  post('/v1/runs', Run, {
    isLines: true,
    node: (node, call) => streamRun(runnerOf(node), call),
    group: ({ runs }, call) => streamRun(runs.run.bind(runs), call),
  }),
  post(RUN_STARTS_PATH, Start, {
    isLines: true,
    node: (node, call) => {
      const query = (asked: object) => node.query(asked as Query);
      return startWith({ query, run: runnerOf(node) }, call.body as unknown as RunStart, call);
    },
    group: (group, call) => {
      const query = (body: object) =>
        queryGroup(group, { ...call, path: '/v1/queries', body, isFrequent: true });
      const run = group.runs.run.bind(group.runs);
      return startWith({ query, run }, call.body as unknown as RunStart, call);
    },
  }),
  post(RUN_OWNERS_PATH, closed({}), {
    node: (node) => success([servingNodeOf(node.id, node.facts())]),
    group: (group) => success(servingNodesOf(group)),
  }),
  post('/v1/runs/:id/follow', closed({}), {
    isLines: true,
    node: async ({ runs }, { name, write, signal }) => {
      const outcome = await runs.follow(name, (event) => write({ event }), signal);
      return outcome.ok ? success({ outcome: outcome.value }) : outcome;
    },
    group: ({ runs }, { name, write, signal }) =>
      runs.follow(name, (event) => write({ event }), signal),
  }),
  post('/v1/runs/:id/cancel', Cancel, {
    node: ({ runs, gateway }, { name, body: { by, graceful } }) =>
      graceful && isRunId(name)
        ? gateway.deliver({
            action: 'cancel',
            run: name,
            by,
            tenant: graceful.tenant as TenantId,
            idempotencyKey: graceful.idempotencyKey,
          })
        : runs.cancel(name, by),
    group: owningNode,
  }),
  ...Object.entries(RUN_OPERATIONS)
    .filter(([action]) => action !== 'cancel')
    .map(([action, operation]) => runRoute(action, operation)),
  post('/v1/triggers', TriggerRequestSchema, {
    node: ({ triggers }, { body }) => triggers.answer(body),
    group: anyNode,
  }),
  get('/v1/schedules', { node: ({ schedules }) => schedules.list(), group: anyNode }),
  post(
    '/v1/schedules/:name',
    closed({
      wish: ScheduleAction,
      by: Type.Optional(text(HALT_TEXT_MAX)),
      runId: Run.properties.runId,
      /** Selects a schedule that this tenant has set, instead of a configured one. */
      tenant: Run.properties.tenant,
    }),
    {
      node: ({ schedules, triggers }, { name: id, body: { wish, by, runId, tenant } }) => {
        if (tenant === undefined)
          return wish === 'run'
            ? schedules.trigger(id, by, runId as RunId | undefined)
            : schedules.steer(id, wish, by);
        const own = { tenant: tenant as TenantId, id };
        return triggers.answer(
          wish === 'run'
            ? { kind: 'runSchedule', ...own, runId: runId ?? newRunId(realPorts.random) }
            : { kind: 'controlSchedule', ...own, action: wish },
        );
      },
      group: owningNode,
    },
  ),
  get('/v1/traces/:id', {
    node: async (node, { name }) => success(await node.trace(name)),
    group: traceOfGroup,
  }),
  post(
    '/v1/traces',
    closed({
      id: Type.String({ pattern: '^[0-9a-f]{32}$' }),
      tenant: Type.Optional(Type.String()),
    }),
    {
      node: (node, { body }) => tracingOf(node).whole(body.id, body.tenant),
      group: oneNode,
    },
  ),
  post(
    REQUEST_SPANS_PATH,
    closed({ spans: Type.Array(SpanRecordSchema, { maxItems: REQUEST_SPANS_MAX }) }),
    {
      node: (node, { body }) => {
        tracingOf(node).addRequests(body.spans);
        return success({});
      },
      group: oneNode,
    },
  ),
  post('/v1/queries', Type.Unknown(), {
    node: (node, { body }) => node.query(body as Query),
    group: queryGroup,
  }),
  post('/v1/replicas', closed({ tenant: Type.String() }), {
    node: ({ replicas }, { body }) => success(replicas.list(body.tenant)),
    group: oneNode,
  }),
  get('/v1/tenants/:name/tools', {
    node: (node, { name }) => dependenciesOf(node).list(name),
    group: oneNode,
  }),
  ...(['pause', 'resume'] as const).map((action) =>
    post(`/v1/tenants/:name/tools/${action}`, closed({ name: text(300), by: text(300) }), {
      node: (node, { name: tenant, body }) =>
        dependenciesOf(node).setPaused(tenant, body.name, action === 'pause' ? body.by : undefined),
      group: oneNode,
    }),
  ),
  post(RUN_STREAM_PATH, StreamPollSchema, {
    node: ({ gateway }, { body }) => gateway.readStream(body),
    group: anyNode,
  }),
];
