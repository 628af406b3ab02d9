/**
 * The route table of the control socket: each route's body schema, its handler on a node, and its
 * handler on a group. A group forwards to its nodes unless only the supervisor knows the answer.
 */

import { resolve } from 'node:path';
import Type, { type Static, type TSchema } from 'typebox';
import type { ActorMessage, ProfileRequest } from '../../actors/index.ts';
import {
  type Checked,
  checker,
  failure,
  findMember,
  isRunId,
  LIMITS,
  type Result,
  type RunId,
  success,
  type TenantId,
  TOOL_ACCESS,
} from '../../contracts/index.ts';
import {
  BusinessKeySchema,
  CeilingSchema,
  DeployRequestSchema,
  GrantSchema,
  PlanSchema,
  StartSignalSchema,
  TraceHeadersSchema,
} from '../../contracts/schemas.ts';
import { realTimers } from '../../host/index.ts';
import {
  CodeTargetSchema,
  callRunOperation,
  RUN_OPERATIONS,
  type RunOperation,
  StreamPollSchema,
} from '../../runs/index.ts';
import {
  FaultRequestSchema,
  ProbeRequestSchema,
  type Query,
  RelaySchema,
  type SkeinNode,
  TenantChangeSchema,
  TriggerRequestSchema,
} from '../../runtime/index.ts';
import type { HaltRequest } from '../../sandbox/index.ts';
import { HALT_ID, HALT_TEXT_MAX, HaltScopeSchema } from '../../sandbox/index.ts';
import { isActorFile, loadSkillPackage, PromotionSchema } from '../../skills/index.ts';
import { freezeDatabases, thawDatabases } from '../../store/index.ts';
import { groupHalts, haltGroup, releaseGroup } from './group-halts.ts';
import { isInGroup, memberOfCluster, nodesOutsideGroup } from './group-members.ts';
import {
  activityOfGroup,
  actorsOfGroup,
  alertsOfGroup,
  anyNode,
  approvalsOfGroup,
  backUpGroup,
  type Call,
  everyNode,
  type Group,
  nodeNamed,
  oneNode,
  owningNode,
  queryGroup,
  traceOfGroup,
} from './group-queries.ts';
import { ACTOR_CALLS_PATH, RUN_STARTS_PATH, RUN_STREAM_PATH } from './protocol.ts';
import { runnerOf, streamRun } from './run-lines.ts';
import { type RunStart, startWith } from './run-start.ts';

type Answer = Result<unknown> | Promise<Result<unknown>>;

export interface Route {
  readonly method: string;
  /** A segment that starts with a colon is a parameter. The first parameter becomes `call.name`. */
  readonly path: string;
  check(body: unknown): Checked<unknown>;
  /**
   * The response is newline-delimited JSON: the lines passed to `call.write`, then the handler's
   * result.
   */
  readonly isLines: boolean;
  node?(node: SkeinNode, call: Call): Answer;
  group(group: Group, call: Call): Answer;
}

interface Handlers<Body> {
  readonly isLines?: boolean;
  /** Omitted for a route that only a group serves. */
  readonly node?: (node: SkeinNode, call: Call<Body>) => Answer;
  readonly group: (group: Group, call: Call<Body>) => Answer;
}

const get = (path: string, handlers: Handlers<undefined>): Route => ({
  method: 'GET',
  path,
  isLines: false,
  ...handlers,
  check: () => ({ ok: true, value: undefined }),
});

const post = <S extends TSchema>(path: string, body: S, handlers: Handlers<Static<S>>): Route => ({
  method: 'POST',
  path,
  isLines: false,
  ...handlers,
  check: checker(body),
});

const closed = <P extends Type.TProperties>(properties: P) =>
  Type.Object(properties, { additionalProperties: false });
const text = (maxLength?: number) =>
  Type.String({ minLength: 1, ...(maxLength === undefined ? {} : { maxLength }) });
const idempotencyKey = Type.Optional(Type.String());
const DAY_MS = 86_400_000;

const viewer = {
  tenant: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }),
  isOperator: Type.Boolean(),
};
const ApiCall = closed({
  operation: Type.String(),
  on: Type.String(),
  by: Type.String(),
  key: Type.String(),
  role: Type.String(),
  tenant: Type.String(),
});
const ActorSearch = closed({
  ...viewer,
  kind: text(),
  prefix: Type.Optional(Type.String()),
  after: Type.Optional(Type.String()),
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.actorsPerPage })),
});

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
  by: Type.Optional(Type.String()),
  target: Target,
  input: Type.Optional(Type.Unknown()),
  labels: Type.Optional(PlanSchema.properties.labels),
  grants: Type.Optional(GrantSchema),
  profile: Type.Optional(CeilingSchema),
  tenant: Type.Optional(text(64)),
  origin: Type.Optional(Type.Object({})),
  callerTrace: Type.Optional(TraceHeadersSchema),
});
const Start = closed({
  ...Run.properties,
  tenant: text(64),
  start: closed({
    calls: Type.Array(ApiCall),
    once: Type.Optional(closed({ key: Type.String(), digest: text() })),
    waitMs: Type.Number({ minimum: 0 }),
    withReport: Type.Boolean(),
  }),
});
const Cancel = closed({
  ...RUN_OPERATIONS.cancel.args,
  graceful: Type.Optional(closed({ tenant: viewer.tenant, idempotencyKey: text(255) })),
});
const ScheduleAction = Type.Union([
  ...(['run', 'pause', 'resume'] as const).map((options) => Type.Literal(options)),
]);
const UsageQuery = Type.Partial(
  closed({
    tenant: viewer.tenant,
    from: Type.String(),
    to: Type.String(),
    after: Type.String(),
    limit: Type.Integer({ minimum: 1 }),
  }),
);
const Apply = closed({
  items: Type.Record(Type.String(), Type.Union([Type.String(), Type.Null()])),
  by: text(HALT_TEXT_MAX),
  dryRun: Type.Optional(Type.Boolean()),
  revision: Type.Optional(text(64)),
  force: Type.Optional(Type.Boolean()),
});
const OptionalBy = { by: Type.Optional(text(HALT_TEXT_MAX)) };
const Sync = closed({ names: Type.Array(text(300), { maxItems: 100 }), by: text(HALT_TEXT_MAX) });
const Redeploy = closed({
  group: Type.Optional(Type.String({ maxLength: 64 })),
  file: Type.Optional(text()),
  node: Type.Optional(text(64)),
  recoverJournal: Type.Optional(Type.Boolean()),
  timeoutMs: Type.Integer({ minimum: 1, maximum: DAY_MS }),
});
const Drain = closed({ timeoutMs: Type.Integer({ minimum: 0, maximum: DAY_MS }) });
const Profile = closed({
  thread: text(64),
  kind: Type.Union([Type.Literal('cpu'), Type.Literal('heap')]),
  /** A new file on the node's machine. */
  file: text(4_096),
  forMs: Type.Integer({ minimum: 1, maximum: 600_000 }),
});
const Package = closed({
  /** The contents of the package file. */
  package: Type.String({ maxLength: LIMITS.packageBytes }),
  allowOlder: Type.Optional(Type.Boolean()),
});
const Deploy = closed({
  ...DeployRequestSchema.properties,
  access: Type.Enum(TOOL_ACCESS),
  isHosted: Type.Optional(Type.Boolean()),
});
const Erase = closed({
  target: Type.Union([
    Type.Literal('tenant'),
    closed({ run: text(64) }),
    closed({ label: text(1_000) }),
  ]),
  by: text(HALT_TEXT_MAX),
  idempotencyKey: Type.Optional(text(1_000)),
});
const Removal = closed({ name: text(64), by: text(HALT_TEXT_MAX) });
const Pin = closed({ ...Removal.properties, version: Type.Union([text(200), Type.Null()]) });
const Version = { name: text(64), version: text(200) };
/** A null reason restores the version. */
const Yank = closed({ ...Version, reason: Type.Union([text(200), Type.Null()]) });
const Vote = closed({
  approval: text(64),
  verdict: Type.Union([Type.Literal('approve'), Type.Literal('deny')]),
  by: text(64),
  reason: Type.Optional(text(500)),
  signature: text(100),
  idempotencyKey,
});
const haltFields = {
  reason: text(HALT_TEXT_MAX),
  by: text(HALT_TEXT_MAX),
  timeoutMs: Type.Integer({ minimum: 1, maximum: 600_000 }),
};
const Halt = closed({
  /** The caller chooses the ID, which makes the order idempotent. */
  id: Type.String({ pattern: HALT_ID.source }),
  /** In a group, a node scope may use the node's name instead of its ID. */
  scope: HaltScopeSchema,
  reach: Type.Union([Type.Literal('cluster'), Type.Literal('local')]),
  idempotencyKey,
  ...haltFields,
});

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

/** Defines a route that addresses one named node. */
const nodeRoute = <S extends TSchema>(
  what: string,
  schema: S,
  answer: (node: SkeinNode, body: Static<S>) => Answer,
): Route =>
  post(`/v1/nodes/:name/${what}`, schema, {
    node: (node, { name, body }) => checkNodeName(node, name) ?? answer(node, body),
    group: nodeNamed,
  });
/** Defines a route that inspects any node of the cluster. */
const memberRoute = (kind: 'overview' | 'status' | 'dead-letters'): Route =>
  get(`/v1/nodes/:name/${kind}`, {
    node: ({ members }, { name }) => members.ask(name, { kind }),
    group: memberOfCluster,
  });
/** A query on the accounts of any node of the cluster, which are read from its replicated log. */
const accountsRoute = <S extends TSchema>(
  what: string,
  schema: S,
  answer: (accounts: AccountsOfNode, body: Static<S>) => Answer,
): Route =>
  post(`/v1/nodes/:name/${what}`, schema, {
    node: async (node, { name, body }) => {
      const accounts = await node.accounts.of(name === 'self' ? node.id : name);
      return accounts.ok ? answer(accounts.value, body) : accounts;
    },
    group: nodeNamed,
  });
type AccountsOfNode = Extract<
  Awaited<ReturnType<SkeinNode['accounts']['of']>>,
  { ok: true }
>['value'];
const Id = closed({ id: text(300) });
const after = Type.Integer({ minimum: 0 });
const EventPoll = closed({
  kind: text(),
  key: text(),
  after: Type.Optional(after),
  waitMs: Type.Integer({ minimum: 0, maximum: 60_000 }),
});
const count = Type.Integer({ minimum: 0 });
const SubscriptionReport = closed({ gateway: text(64), open: count, slow: count, refused: count });
/** The ledger validates the other fields. */
const OperatorOrder = Type.Unsafe<Parameters<SkeinNode['accounts']['order']>[0]>(
  Type.Object({ kind: Type.Enum(['transfer', 'dismiss']) }),
);

export const ROUTES: readonly Route[] = [
  get('/v1/status', {
    node: async (node) => success(await node.status()),
    group: ({ operator, runs }) => success({ ...operator.status(), waitingRuns: runs.waiting }),
  }),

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
  get('/v1/alerts', {
    node: async ({ alerts }) => success(await alerts.list()),
    group: alertsOfGroup,
  }),
  post('/v1/alerts/test', closed({}), { node: ({ alerts }) => alerts.test(), group: anyNode }),
  get('/v1/activity', {
    node: async (node) =>
      success([{ name: node.id, state: node.facts().work, activity: await node.activity() }]),
    group: activityOfGroup,
  }),
  post('/v1/backups', closed({ folder: text(4_096) }), {
    node: (node, { body }) => node.backUp(body.folder),
    group: backUpGroup,
  }),
  post('/v1/backups/freeze', closed({ id: text() }), {
    node: (_node, { body }) => success({ inodes: freezeDatabases(body.id, realTimers) }),
    group: () => success({ inodes: [] }),
  }),
  post('/v1/backups/thaw', closed({ id: text() }), {
    node: (_node, { body }) => success(thawDatabases(body.id)),
    group: () => success(undefined),
  }),
  post(
    '/v1/memories/:agent/forget',
    closed({
      tenant: text(),
      ids: Type.Union([Type.Array(text(1_024)), Type.Literal('all')]),
      isIndex: Type.Optional(Type.Boolean()),
    }),
    {
      node: ({ memories }, { name, body: { tenant, ids, isIndex } }) =>
        memories[isIndex ? 'unindex' : 'forget'](
          { tenant: tenant as TenantId, agent: name },
          { ids },
        ),
      group: anyNode,
    },
  ),
  get('/v1/config', { node: ({ config }) => success(config.view()), group: anyNode }),
  post('/v1/config', Apply, { node: ({ config }, { body }) => config.apply(body), group: oneNode }),
  post('/v1/config/sync', Sync, {
    node: ({ config }, { body }) => config.sync(body.names, body.by),
    group: anyNode,
  }),
  post('/v1/rates', closed({ tenant: text(64) }), {
    node: async ({ config }, { body }) => success(await config.acquire(body.tenant)),
    group: oneNode,
  }),
  post('/v1/usage', UsageQuery, {
    node: ({ usage }, { body }) =>
      body.tenant === undefined ? usage.list(body) : usage.of(body.tenant, body),
    group: anyNode,
  }),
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
    }),
    {
      node: ({ schedules }, { name, body: { wish, by, runId } }) =>
        wish === 'run'
          ? schedules.trigger(name, by, runId as RunId | undefined)
          : schedules.steer(name, wish, by),
      group: owningNode,
    },
  ),
  get('/v1/traces/:id', {
    node: async (node, { name }) => success(await node.trace(name)),
    group: traceOfGroup,
  }),
  post('/v1/queries', Type.Unknown(), {
    node: (node, { body }) => node.query(body as Query),
    group: queryGroup,
  }),
  get('/v1/dead-letters', { node: (node) => success(node.deadLetters()), group: anyNode }),

  get('/v1/skills', {
    node: (node) => success(node.skills().map(({ manifest }) => manifest)),
    group: anyNode,
  }),
  get('/v1/tools', { node: (node) => success(node.publicTools()), group: anyNode }),
  post('/v1/tools', closed({ tenant: Type.String() }), {
    node: (node, { body }) => {
      const all = [...node.publicTools(), ...node.replicas.publicTools(body.tenant)];
      return success([...new Map(all.map((tool) => [tool.name, tool])).values()]);
    },
    group: oneNode,
  }),
  get('/v1/skills/:name', { node: (node, { name }) => node.describe(name), group: anyNode }),
  post('/v1/skills', closed({ folder: text(), ...OptionalBy }), {
    node: async (node, { body }) => {
      const skill = await (isActorFile(body.folder)
        ? node.describe(resolve(body.folder))
        : loadSkillPackage(body.folder));
      const added = skill.ok ? await node.register(skill.value, body) : skill;
      if (!added.ok) return added;
      const current = await node.describe(added.value.manifest.name);
      return success({
        ...added.value,
        defaultVersion: current.ok ? current.value.manifest.version : undefined,
      });
    },
    group: everyNode,
  }),
  post('/v1/contracts', closed({ skill: text(), profile: Type.Optional(CeilingSchema) }), {
    node: (node, { body: { skill, profile } }) =>
      node.resourceContract(skill, profile ? { profile } : {}),
    group: anyNode,
  }),

  post('/v1/tenant-access', closed({ tenant: text() }), {
    node: ({ tenants }, { body }) => tenants.accessOf(body.tenant),
    group: anyNode,
  }),
  post(
    '/v1/tenant-lists',
    closed({ prefix: Type.String(), after: Type.String(), limit: Type.Integer() }),
    {
      node: ({ tenants }, { body }) => tenants.list(body),
      group: anyNode,
    },
  ),
  post('/v1/tenants/:name/changes', closed({ change: TenantChangeSchema, by: text() }), {
    node: ({ tenants }, { name, body }) => tenants.change(name, body.change, body.by),
    group: anyNode,
  }),
  get('/v1/tenants/:name/secrets', {
    node: ({ tenants }, { name }) => tenants.secretsOf(name),
    group: anyNode,
  }),
  post('/v1/tenants/:name/erasures', Erase, {
    node: ({ erasures }, { name, body }) => erasures.request(name, body),
    group: anyNode,
  }),
  post('/v1/tenants/:name/erasures/report', closed({ id: Type.String() }), {
    node: ({ erasures }, { name, body }) => erasures.report(name, body.id),
    group: anyNode,
  }),

  get('/v1/tenants/:name/deployments', {
    node: ({ deployments }, { name }) => deployments.list(name),
    group: anyNode,
  }),
  post('/v1/tenants/:name/deployments', Deploy, {
    node: ({ deployments }, { name, body }) => deployments.deploy(name, body),
    group: anyNode,
  }),
  post(
    '/v1/tenants/:name/deployments/files',
    closed({ name: text(), version: Type.Optional(text()) }),
    {
      node: ({ deployments }, { name, body }) => deployments.files(name, body.name, body.version),
      group: anyNode,
    },
  ),
  post('/v1/tenants/:name/deployments/pin', Pin, {
    node: ({ deployments }, { name, body }) =>
      deployments.pin(name, body.name, body.version, body.by),
    group: anyNode,
  }),
  post(
    '/v1/tenants/:name/deployments/remove',
    closed({ ...Removal.properties, access: Type.Optional(Deploy.properties.access) }),
    {
      node: ({ deployments }, { name, body }) =>
        deployments.remove(name, body.name, body.by, body.access),
      group: oneNode,
    },
  ),
  get('/v1/tenants/:name/workflows', {
    node: ({ deployments }, { name }) => deployments.lookup.workflows(name),
    group: anyNode,
  }),

  get('/v1/registry', { node: (node) => success(node.registry()), group: anyNode }),
  post('/v1/packages', Package, {
    node: async (node, { body }) => {
      const published = await node.publish(body.package, { allowOlder: body.allowOlder ?? false });
      if (!published.ok) return published;
      const { manifest, contentHash } = published.value;
      return success({ name: manifest.name, version: manifest.version, contentHash });
    },
    group: anyNode,
  }),
  post('/v1/removals', closed({ ...Version, ...OptionalBy }), {
    node: (node, { body }) => node.remove(body.name, body.version, body),
    group: everyNode,
  }),
  post('/v1/yanks', Yank, {
    node: (node, { body }) => node.yank(body.name, body.version, body.reason ?? undefined),
    group: anyNode,
  }),

  get('/v1/approvals', { node: ({ approvals }) => approvals.list(), group: approvalsOfGroup }),
  get('/v1/tenants/:name/approvals', {
    node: ({ approvals }, { name }) => approvals.list(undefined, name),
    group: approvalsOfGroup,
  }),
  get('/v1/approvals/:id', {
    node: ({ approvals }, { name }) => approvals.show(name),
    group: owningNode,
  }),
  post('/v1/approvals', Vote, {
    node: ({ approvals }, { body }) => approvals.vote(body),
    group: owningNode,
  }),

  post('/v1/replicas', closed({ tenant: Type.String() }), {
    node: ({ replicas }, { body }) => success(replicas.list(body.tenant)),
    group: oneNode,
  }),
  get('/v1/workers', { node: ({ workers }) => workers.list(), group: anyNode }),

  get('/v1/actors', { node: ({ actors }) => success(actors.live()), group: actorsOfGroup }),
  post('/v1/actors', Type.Unknown(), {
    node: (node, { body }) => node.askExposed(body as ActorMessage),
    group: oneNode,
  }),
  post(ACTOR_CALLS_PATH, closed({ call: ApiCall, message: Type.Unknown() }), {
    node: async (node, { body: { call, message } }) => {
      const permitted = await node.query({ kind: 'permit', ...call });
      return permitted.ok ? node.askExposed(message as ActorMessage) : permitted;
    },
    group: oneNode,
  }),
  post('/v1/actor-events', EventPoll, {
    node: ({ gateway }, { body }) => gateway.poll(body),
    group: oneNode,
  }),
  post(RUN_STREAM_PATH, StreamPollSchema, {
    node: ({ gateway }, { body }) => gateway.readStream(body),
    group: anyNode,
  }),
  post('/v1/subscriptions', SubscriptionReport, {
    node: ({ gateway }, { body }) => success(gateway.report(body)),
    group: anyNode,
  }),
  get('/v1/token-key', { node: ({ gateway }) => success(gateway.tokenKey()), group: anyNode }),
  get('/v1/actor-queries/probe', {
    node: ({ actorBrowser }) => actorBrowser.probe(),
    group: oneNode,
  }),
  post('/v1/actor-queries/types', closed(viewer), {
    node: ({ actorBrowser }, { body }) => actorBrowser.types(body),
    group: anyNode,
  }),
  post('/v1/actor-queries/list', ActorSearch, {
    node: ({ actorBrowser }, { body }) => actorBrowser.list(body, body.kind, body),
    group: anyNode,
  }),
  post('/v1/actor-queries/inspect', closed({ ...viewer, kind: text(), key: text() }), {
    node: ({ actorBrowser }, { body }) => actorBrowser.inspect(body, body.kind, body.key),
    group: anyNode,
  }),

  get('/v1/halts', { node: ({ halts }) => success(halts.status()), group: groupHalts }),
  post('/v1/halts', Halt, {
    node: ({ halts }, { body: { timeoutMs, ...options } }) =>
      halts.order(options as HaltRequest, timeoutMs),
    group: haltGroup,
  }),
  /** `:id` is the ID of a halt order, or `all`. */
  post('/v1/halts/:id/release', closed(haltFields), {
    node: ({ halts }, { name, body: { timeoutMs, ...details } }) =>
      halts.release(name, details, timeoutMs),
    group: releaseGroup,
  }),

  get('/v1/cluster/names', { node: ({ members }) => success(members.names()), group: anyNode }),
  /** A group leaves out its own nodes, because its status has them. */
  post('/v1/cluster/nodes', closed({ except: Type.Optional(Type.Array(text(64))) }), {
    node: async ({ members }, { body }) => success(await members.list(body.except)),
    group: nodesOutsideGroup,
  }),
  memberRoute('overview'),
  memberRoute('status'),
  memberRoute('dead-letters'),
  post('/v1/nodes/:name/drain', Drain, {
    node: ({ members }, { name, body }) => members.ask(name, { kind: 'drain', ...body }),
    group: (group, call) =>
      isInGroup(group, call.name)
        ? group.operator.drain(call.name, call.body.timeoutMs)
        : memberOfCluster(group, call),
  }),
  post('/v1/nodes/:name/resume', Type.Unknown(), {
    node: ({ members }, { name }) => members.ask(name, { kind: 'resume' }),
    group: (group, call) =>
      isInGroup(group, call.name) ? group.operator.resume(call.name) : memberOfCluster(group, call),
  }),
  nodeRoute('profile', Profile, (node, { thread, ...options }) =>
    node.profile(thread, options as ProfileRequest),
  ),
  /** Redelivers a dead letter. */
  post('/v1/nodes/:name/resend', closed({ letter: Type.Integer({ minimum: 1 }) }), {
    node: ({ members }, { name, body }) => members.ask(name, { kind: 'resend', ...body }),
    group: memberOfCluster,
  }),
  post('/v1/relayed-faults', RelaySchema, {
    node: ({ faults }, { body }) => faults.relay(body.to, body.request, body.timeoutMs),
    group: oneNode,
  }),
  nodeRoute('faults', FaultRequestSchema, ({ faults }, body) => faults.inject(body)),
  nodeRoute('reach', ProbeRequestSchema, ({ faults }, { nodes, timeoutMs }) =>
    faults.reach(nodes, timeoutMs),
  ),

  accountsRoute('balances', closed({}), (accounts) => accounts.balances()),
  accountsRoute(
    'statement',
    closed({ account: text(), as: Type.Optional(text()) }),
    (accounts, body) => accounts.ledger.statement(body.account, body.as),
  ),
  nodeRoute('order', OperatorOrder, ({ accounts }, order) => accounts.order(order)),
  nodeRoute('transferred', Id, ({ accounts }, { id }) => accounts.transferred(id)),
  accountsRoute('seal', closed({}), (accounts) => accounts.seal()),
  accountsRoute('entries', closed({ after }), (accounts, body) =>
    accounts.ledger.entries(body.after),
  ),
  nodeRoute('bills', closed({ daysAgo: after, after }), ({ accounts }, body) =>
    accounts.bills.page(body),
  ),
  accountsRoute('disputes', closed({}), (accounts) => accounts.disputes()),
  accountsRoute('dispute', Id, (accounts, { id }) => accounts.disputeFile(id)),
  nodeRoute('promotion', PromotionSchema, (node, promotion) => node.promote(promotion)),
  nodeRoute('promotion-refusal', closed({}), (node) => {
    node.countRefusedPromotion();
    return success(null);
  }),

  post('/v1/nodes/:name/hold', closed({ forMs: Type.Integer({ minimum: 0, maximum: 60_000 }) }), {
    group: ({ operator }, { name, body }) => operator.hold(name, body.forMs),
  }),
  post('/v1/leave', closed({ release: Type.Optional(text(4_096)) }), {
    group: ({ operator }, { body }) => operator.leave(body.release),
  }),
  post('/v1/redeploy', Redeploy, {
    isLines: true,
    group: async ({ operator }, { body, write }) => {
      const report = await operator.redeploy(body, (step) => write({ step }));
      return report.ok ? success({ done: report.value }) : report;
    },
  }),
];

/** Returns a failure unless `name` is the node's name, its ID or `self`. */
function checkNodeName({ id, members }: SkeinNode, name: string): Result<never> | undefined {
  if (name === 'self' || name === id) return undefined;
  const all = members.names();
  if (findMember(name, all)?.node === id) return undefined;
  const own = all.find(({ node }) => node === id)?.name ?? id;
  const expected = `${own}, the only node in this data directory; for another node, run this on its machine`;
  return failure('ARGUMENT_INVALID', { argument: 'node', found: name.slice(0, 100), expected });
}

const SEGMENTS = ROUTES.map(({ path }) => path.split('/'));

/** Returns the matching route, or undefined. */
export function routeOf(
  method: string | undefined,
  requestPath: string,
  isServed: (route: Route) => boolean = () => true,
): Route | undefined {
  const parts = requestPath.split('/');
  const fits = (wanted: readonly string[] = []): boolean =>
    wanted.length === parts.length &&
    wanted.every((part, at) => part === parts[at] || part.startsWith(':'));
  return ROUTES.find(
    (route, at) => route.method === method && fits(SEGMENTS[at]) && isServed(route),
  );
}

/** Extracts the path parameter of a request. */
export function pathParameters(route: Route, path: string): Pick<Call, 'path' | 'name'> {
  const at = route.path.split('/').findIndex((part) => part.startsWith(':'));
  return { path, name: decodeURIComponent(path.split('/')[at] ?? '') };
}

/**
 * Returns whether a route's group handler only combines the nodes' responses, and so works without
 * a supervisor.
 */
export const worksWithoutSupervisor = ({ group }: Route): boolean =>
  UNSUPERVISED_HANDLERS.has(group);
const UNSUPERVISED_HANDLERS: ReadonlySet<unknown> = new Set([
  activityOfGroup,
  actorsOfGroup,
  alertsOfGroup,
  approvalsOfGroup,
  backUpGroup,
  everyNode,
  memberOfCluster,
  nodeNamed,
  nodesOutsideGroup,
  queryGroup,
  traceOfGroup,
  owningNode,
]);
