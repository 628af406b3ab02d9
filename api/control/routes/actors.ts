import Type from 'typebox';
import type { ActorMessage } from '../../../actors/index.ts';
import {
  type CorrelationId,
  invariant,
  type Json,
  LIMITS,
  success,
} from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { actorsOfGroup, anyNode, oneNode } from '../group-queries.ts';
import { ACTOR_CALLS_PATH, CLIENT_EVENTS_PATH, CONNECTIONS_PATH } from '../protocol.ts';
import { ApiCall, after, closed, get, post, type Route, text, viewer } from './route.ts';

/** A client allows this much for the way to the node and back, so a shorter delay needs no correction. */
const NEGLIGIBLE_MS = 100;

/** Authorization waits for the audit log during an outage. The node must still answer before its client gives up. */
const afterDelay = (message: ActorMessage, delayMs: number): ActorMessage =>
  delayMs < NEGLIGIBLE_MS || !Number.isInteger(message?.timeoutMs)
    ? message
    : { ...message, timeoutMs: Math.max(1, Number(message.timeoutMs) - Math.floor(delayMs)) };

const ActorSearch = closed({
  ...viewer,
  kind: text(),
  labels: Type.Optional(Type.Array(Type.String({ pattern: '^[^=]+=' }), { maxItems: 8 })),
  prefix: Type.Optional(Type.String()),
  after: Type.Optional(Type.String()),
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.actorsPerPage })),
});

const ActiveSearch = closed({
  tenant: Type.Optional(text()),
  prefix: Type.Optional(Type.String()),
  after: Type.Optional(Type.String()),
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.actorsPerPage })),
});

const FailureSearch = closed({
  ...viewer,
  sinceMs: Type.Number(),
  kind: Type.Optional(text()),
  key: Type.Optional(Type.String()),
  isAllTenants: Type.Optional(Type.Boolean()),
});

const FailingSearch = closed({
  ...viewer,
  kind: Type.Optional(text()),
  key: Type.Optional(text()),
});

const Repair = closed({
  ...viewer,
  kind: text(),
  key: text(),
  by: text(),
  repair: Type.Union([
    closed({ action: Type.Enum(['pause', 'resume']) }),
    closed({
      action: Type.Enum(['retry', 'discard']),
      reminder: Type.Optional(text()),
      message: Type.Optional(text()),
    }),
    closed({ action: Type.Literal('replaceState'), state: Type.Unsafe<Json>(Type.Unknown()) }),
  ]),
});

const EventPoll = closed({
  kind: text(),
  key: text(),
  after: Type.Optional(after),
  since: Type.Optional(Type.Integer({ minimum: 0 })),
  waitMs: Type.Integer({ minimum: 0, maximum: 60_000 }),
});
const CorrelationIdSchema = Type.Unsafe<CorrelationId>({
  type: 'string',
  pattern: '^[0-9a-f]{32}$',
});
const count = Type.Integer({ minimum: 0 });
const SubscriptionReport = closed({
  gateway: text(64),
  open: count,
  connections: Type.Optional(count),
  slow: count,
  refused: count,
});
const GatewayReport = closed({
  gateway: text(64),
  lastSocket: count,
  actors: Type.Array(
    closed({ kind: text(), key: text(), open: Type.Array(count), left: Type.Array(count) }),
  ),
});
const GatewayRelay = closed({
  kind: text(),
  key: text(),
  from: text(64),
  events: Type.Array(closed({ type: text(64), json: Type.String() })),
});

/** The field is optional only because the released type of a node lacks it. */
function activityOf({ actorActivity }: SkeinNode): NonNullable<SkeinNode['actorActivity']> {
  invariant(actorActivity, 'the node comes from startNode');
  return actorActivity;
}

/** The field is optional only because the released type of a node lacks it. */
function repairsOf({ actorRepairs }: SkeinNode): NonNullable<SkeinNode['actorRepairs']> {
  invariant(actorRepairs, 'the node comes from startNode');
  return actorRepairs;
}

export const ACTOR_ROUTES: readonly Route[] = [
  get('/v1/actors', { node: ({ actors }) => success(actors.live()), group: actorsOfGroup }),
  post('/v1/actors', Type.Unknown(), {
    node: (node, { body }) => node.askExposed(body as ActorMessage),
    group: oneNode,
  }),
  post(
    ACTOR_CALLS_PATH,
    closed({
      call: ApiCall,
      message: Type.Unknown(),
      correlationId: Type.Optional(CorrelationIdSchema),
    }),
    {
      node: async (node, { body: { call, message, correlationId } }) => {
        const { clock } = node.system;
        const startMs = clock.monotonicMs();
        const permitted = await node.query({ kind: 'permit', ...call });
        if (!permitted.ok) return permitted;
        const timed = afterDelay(message as ActorMessage, clock.monotonicMs() - startMs);
        return node.askExposed(timed, undefined, correlationId);
      },
      group: oneNode,
    },
  ),
  post('/v1/actor-events', EventPoll, {
    node: ({ gateway }, { body }) => gateway.poll(body),
    group: oneNode,
  }),
  post(CONNECTIONS_PATH, GatewayReport, {
    node: async ({ gateway }, { body }) => success(await gateway.reportConnections(body)),
    group: oneNode,
  }),
  post(CLIENT_EVENTS_PATH, GatewayRelay, {
    node: async ({ gateway }, { body }) => success(await gateway.relay(body)),
    group: oneNode,
  }),
  post('/v1/subscriptions', SubscriptionReport, {
    node: ({ gateway }, { body }) => success(gateway.report(body)),
    group: anyNode,
  }),
  get('/v1/token-key', { node: ({ gateway }) => success(gateway.tokenKey()), group: anyNode }),
  get('/v1/token-keys', { node: ({ gateway }) => success(gateway.tokenKeys()), group: anyNode }),
  get('/v1/actor-queries/probe', {
    node: ({ actorBrowser }) => actorBrowser.probe(),
    group: oneNode,
  }),
  post('/v1/actor-queries/types', closed(viewer), {
    node: ({ actorBrowser }, { body }) => actorBrowser.types(body),
    group: anyNode,
  }),
  post('/v1/actor-queries/active', ActiveSearch, {
    node: async (node, { body }) => success(await activityOf(node).active(body)),
    group: anyNode,
  }),
  post('/v1/actor-queries/failures', FailureSearch, {
    node: async (node, { body }) => success(await activityOf(node).failures(body, body)),
    group: anyNode,
  }),
  post('/v1/actor-queries/failing', FailingSearch, {
    node: (node, { body }) => repairsOf(node).failing(body, body),
    group: anyNode,
  }),
  post('/v1/actor-repairs', Repair, {
    node: (node, { body }) => repairsOf(node).repair(body, body, body.repair, body.by),
    group: oneNode,
  }),
  post('/v1/actor-queries/list', ActorSearch, {
    node: ({ actorBrowser }, { body }) => actorBrowser.list(body, body.kind, body),
    group: anyNode,
  }),
  post('/v1/actor-queries/inspect', closed({ ...viewer, kind: text(), key: text() }), {
    node: ({ actorBrowser }, { body }) => actorBrowser.inspect(body, body.kind, body.key),
    group: anyNode,
  }),
];
