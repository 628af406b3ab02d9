import Type from 'typebox';
import type { ProfileRequest } from '../../../actors/index.ts';
import { success } from '../../../contracts/index.ts';
import { realTimers } from '../../../host/index.ts';
import {
  FaultRequestSchema,
  ProbeRequestSchema,
  RelaySchema,
  TurnsRequestSchema,
  workOf,
} from '../../../runtime/index.ts';
import { HALT_TEXT_MAX } from '../../../sandbox/index.ts';
import { freezeDatabases, thawDatabases } from '../../../store/index.ts';
import { isInGroup, memberOfCluster, nodesOutsideGroup } from '../group-members.ts';
import { activityOfGroup, alertsOfGroup, anyNode, backUpGroup, oneNode } from '../group-queries.ts';
import { closed, get, nodeRoute, post, type Route, text } from './route.ts';

const DAY_MS = 86_400_000;

const Apply = closed({
  items: Type.Record(Type.String(), Type.Union([Type.String(), Type.Null()])),
  by: text(HALT_TEXT_MAX),
  dryRun: Type.Optional(Type.Boolean()),
  revision: Type.Optional(text(64)),
  force: Type.Optional(Type.Boolean()),
});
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
/** Defines a route that inspects any node of the cluster. */
const memberRoute = (kind: 'overview' | 'status' | 'dead-letters'): Route =>
  get(`/v1/nodes/:name/${kind}`, {
    node: ({ members }, { name }) => members.ask(name, { kind }),
    group: memberOfCluster,
  });

export const NODE_ROUTES: readonly Route[] = [
  get('/v1/status', {
    node: async (node) => success(await node.status()),
    group: ({ operator, runs }) => success({ ...operator.status(), waitingRuns: runs.waiting }),
  }),

  get('/v1/alerts', {
    node: async ({ alerts }) => success(await alerts.list()),
    group: alertsOfGroup,
  }),
  post('/v1/alerts/test', closed({}), { node: ({ alerts }) => alerts.test(), group: anyNode }),
  post('/v1/indicators', closed({ modelLatencySeconds: Type.Number({ minimum: 0 }) }), {
    node: async (node, { body }) => {
      const [counted, oldest] = await Promise.all([
        workOf(node).indicators(body.modelLatencySeconds),
        node.query({ kind: 'runs', order: 'oldest', isOver: true, limit: 1 }),
      ]);
      const oldestRunAtMs = (oldest.ok && oldest.value[0]?.startedAtMs) || null;
      return success({ ...counted, oldestRunAtMs });
    },
    group: anyNode,
  }),
  post(
    '/v1/tenant-work',
    closed({ spanMs: Type.Number({ minimum: 0 }), tenant: Type.Optional(text(64)) }),
    {
      node: async (node, { body }) => success(await workOf(node).tenants(body.spanMs, body.tenant)),
      group: anyNode,
    },
  ),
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
  get('/v1/config', { node: ({ config }) => success(config.view()), group: anyNode }),
  post('/v1/config', Apply, { node: ({ config }, { body }) => config.apply(body), group: oneNode }),
  post('/v1/config/sync', Sync, {
    node: ({ config }, { body }) => config.sync(body.names, body.by),
    group: anyNode,
  }),
  post('/v1/upgrade/finalize', closed({}), {
    node: async (node) => {
      const done = await node.finalizeUpgrade();
      return done.ok ? success({ node: node.id, format: done.value.active }) : done;
    },
    group: oneNode,
  }),
  get('/v1/dead-letters', { node: (node) => success(node.deadLetters()), group: anyNode }),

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
  nodeRoute('turn-counts', TurnsRequestSchema, async ({ faults }, body) =>
    success(faults.turns?.read(body)),
  ),
  nodeRoute('reach', ProbeRequestSchema, ({ faults }, { nodes, timeoutMs }) =>
    faults.reach(nodes, timeoutMs),
  ),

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
