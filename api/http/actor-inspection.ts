/** Operations of the HTTP API that list actor types, and search and inspect stored actors. */

import Type, { type Static } from 'typebox';
import {
  type ActorInspection,
  closed,
  LIMITS,
  type RecentTurn,
  success,
} from '../../contracts/index.ts';
import type { ActorViewer } from '../../runtime/index.ts';
import type { Caller } from './api-keys.ts';
import { hasRole } from './api-keys.ts';
import { type Operation, operation } from './operation.ts';
import { FILTER_PARAMETERS } from './run-filter.ts';

const text = Type.String();
const count = Type.Integer({ minimum: 0 });
const time = Type.String({ format: 'date-time' });
const orNull = <S extends Type.TSchema>(schema: S, description: string) =>
  Type.Union([schema, Type.Null()], { description });
const keyText = (description: string, minLength = 0) =>
  Type.String({ minLength, maxLength: LIMITS.stateKeyLength, description, examples: ['ada'] });

const ActorTypeSchema = Type.Object(
  {
    kind: text,
    hasTenants: Type.Boolean({
      description:
        'False for internal types and those of an embedding program, which only operators see.',
    }),
    hosts: Type.Array(text, { description: 'The nodes that may host it.' }),
    active: Type.Integer({ minimum: 0, description: "The caller's active actors." }),
    overloaded: orNull(
      text,
      "The key of one of the caller's actors that refused a message within the last minute.",
    ),
    load: orNull(
      Type.Object(
        {
          active: count,
          turns: count,
          failedTurns: count,
          queued: count,
          longestQueue: count,
          refused: count,
        },
        closed,
      ),
      'The totals of all tenants since each node started. Null unless the caller is an operator.',
    ),
  },
  closed,
);
/** An actor type in a list. */
export type ActorTypeView = Static<typeof ActorTypeSchema>;

const listing = {
  key: text,
  node: Type.String({ description: 'The node that owns its partition.' }),
  isActive: Type.Boolean(),
  summary: Type.Optional(
    Type.Record(text, text, {
      description: 'The labels that its code has derived from its state.',
    }),
  ),
};
const ActorPageSchema = Type.Object(
  {
    actors: Type.Array(Type.Object(listing, closed)),
    next: orNull(
      text,
      'The `after` of the next page, or null on the last page. With `labels`, an earlier page can be short or empty.',
    ),
  },
  closed,
);
/** A page of the stored actors of one type. */
export type ActorPageView = Static<typeof ActorPageSchema>;

export const TriggerSchema = Type.Unsafe<RecentTurn['trigger']>({
  type: 'string',
  enum: ['call', 'message', 'reminder'],
  description: 'A call has a caller that waits. Durable messages and reminders are retried.',
});

const TurnSchema = Type.Object(
  {
    sequence: Type.Integer({
      description:
        "Counts the actor's turns, so a gap between two responses shows missed turns. It can start again at 1.",
    }),
    method: Type.String({ description: 'The method, or the name of the reminder.' }),
    trigger: TriggerSchema,
    attempt: count,
    version: orNull(text, 'Null for code of an embedding program.'),
    startedAt: time,
    elapsedMs: Type.Number(),
    correlationId: orNull(text, 'The ID for `skein trace` and `skein logs`.'),
    error: orNull(Type.Object({ code: text, message: text }, closed), 'Null if it succeeded.'),
  },
  closed,
);

const ActorDetailSchema = Type.Object(
  {
    ...listing,
    state: Type.Unknown({ description: 'Null if the actor has stored none.' }),
    stateVersion: orNull(count, 'The version that the actor declares for its state.'),
    paused: Type.Optional(
      Type.Object({ at: time, by: text }, { ...closed, description: 'Set while it is paused.' }),
    ),
    reminders: Type.Array(
      Type.Object(
        {
          name: text,
          dueAt: time,
          everyMs: orNull(Type.Number(), 'Null for a reminder that fires once.'),
          payload: Type.Unknown(),
          failures: count,
          reason: Type.Optional(
            Type.String({ description: 'Why its current firing has last failed.' }),
          ),
          retryAt: Type.Optional(
            Type.String({ format: 'date-time', description: 'When its failed firing is retried.' }),
          ),
        },
        closed,
      ),
      { description: 'The first 1,000 reminders, by name.' },
    ),
    failedMessages: Type.Array(
      Type.Object(
        {
          id: Type.Optional(Type.String({ description: 'Selects it for a retry or a discard.' })),
          type: text,
          payload: Type.Unknown(),
          failures: count,
          retryAt: time,
          reason: text,
        },
        closed,
      ),
      { description: 'The first 1,000 durable messages that failed and are being retried.' },
    ),
    connections: Type.Optional(
      Type.Array(Type.Object({ id: text, identity: Type.Unknown(), connectedAt: time }, closed), {
        description: 'The first 1,000 connections of clients, if it has any.',
      }),
    ),
    isTruncated: Type.Optional(
      Type.Boolean({
        description: 'There are more reminders, failed messages or connections than are listed.',
      }),
    ),
    storageBytes: count,
    lastEvent: Type.Integer({ minimum: 0, description: 'The sequence of its latest event, or 0.' }),
    queued: Type.Integer({ minimum: 0, description: 'The messages in its mailbox.' }),
    mailbox: Type.Optional(
      Type.Array(text, { description: 'The methods of the first 20 of those messages.' }),
    ),
    recentTurns: Type.Optional(
      Type.Array(TurnSchema, {
        description: 'Its last 100 turns on its current node, oldest first. Poll to follow them.',
      }),
    ),
  },
  closed,
);
/** What is stored for one actor. */
export type ActorDetailView = Static<typeof ActorDetailSchema>;

export const viewerOf = ({ tenant, role }: Caller): ActorViewer => ({
  tenant,
  isOperator: hasRole(role, 'operator'),
});

const detailOf = (actor: ActorInspection): ActorDetailView => ({
  key: actor.key,
  node: actor.node,
  isActive: actor.isActive,
  ...(actor.summary && { summary: actor.summary }),
  state: actor.state ?? null,
  stateVersion: actor.stateVersion ?? null,
  ...(actor.paused && {
    paused: { at: new Date(actor.paused.atMs).toISOString(), by: actor.paused.by },
  }),
  reminders: actor.reminders.map(
    ({ name, dueAtMs, everyMs, payload, failures, reason, retryAtMs }) => ({
      name,
      dueAt: new Date(dueAtMs).toISOString(),
      everyMs: everyMs ?? null,
      payload: payload ?? null,
      failures: failures ?? 0,
      ...(reason !== undefined && { reason }),
      ...(retryAtMs !== undefined && { retryAt: new Date(retryAtMs).toISOString() }),
    }),
  ),
  failedMessages: actor.failedMessages.map(
    ({ id, type, payload, failures, retryAtMs, reason }) => ({
      ...(id !== undefined && { id }),
      type,
      payload: payload ?? null,
      failures,
      retryAt: new Date(retryAtMs).toISOString(),
      reason,
    }),
  ),
  ...(actor.connections && {
    connections: actor.connections.map(({ id, identity = null, connectedAtMs }) => ({
      id,
      identity,
      connectedAt: new Date(connectedAtMs).toISOString(),
    })),
  }),
  ...(actor.isTruncated && { isTruncated: true }),
  storageBytes: actor.storageBytes,
  lastEvent: actor.lastEvent,
  queued: actor.queued,
  mailbox: [...(actor.mailbox ?? [])],
  recentTurns: (actor.recentTurns ?? []).map(({ startedAtMs, ...turn }) => ({
    ...turn,
    startedAt: new Date(startedAtMs).toISOString(),
  })),
});

export const ACTOR_INSPECTION_OPERATIONS: readonly Operation[] = [
  operation('listActorTypes', {
    method: 'GET',
    path: '/v1/actor-types',
    role: 'reader',
    status: 200,
    summary: 'Lists the actor types and their activity on all nodes.',
    answer: Type.Object(
      {
        types: Type.Array(ActorTypeSchema),
        unavailable: Type.Array(text, {
          description: 'The nodes that did not answer, and are missing from the counts.',
        }),
      },
      closed,
    ),
    handle: ({ node, caller }) => node.post('/v1/actor-queries/types', viewerOf(caller)),
  }),
  operation('listStoredActors', {
    method: 'GET',
    path: '/v1/actor-types/{id}/actors',
    role: 'reader',
    status: 200,
    summary: 'Lists the stored actors of a type, ordered by key.',
    query: Type.Object(
      {
        prefix: Type.Optional(keyText('Only keys that start with this.')),
        after: Type.Optional(keyText('Only keys after this one.')),
        labels: Type.Optional(
          Type.Array(FILTER_PARAMETERS.labels.items, {
            maxItems: 8,
            description:
              "The labels that an actor's summary must have. Repeat the parameter for each.",
          }),
        ),
        limit: Type.Optional(
          Type.Integer({ minimum: 1, maximum: LIMITS.actorsPerPage, description: 'Default 100.' }),
        ),
      },
      closed,
    ),
    answer: ActorPageSchema,
    handle: ({ node, caller, name: kind, query }) =>
      node.post('/v1/actor-queries/list', { ...viewerOf(caller), kind, ...query }),
  }),
  operation('inspectActor', {
    method: 'GET',
    path: '/v1/actor-types/{id}/actor',
    role: 'reader',
    status: 200,
    summary:
      "Returns an actor's stored state, reminders, mailbox and recent turns, without activating it.",
    query: Type.Object({ key: keyText("The actor's key.", 1) }, closed),
    answer: ActorDetailSchema,
    handle: async ({ node, caller, name: kind, query: { key } }) => {
      const request = { ...viewerOf(caller), kind, key };
      const found = await node.post<ActorInspection>('/v1/actor-queries/inspect', request);
      return found.ok ? success(detailOf(found.value)) : found;
    },
  }),
];
