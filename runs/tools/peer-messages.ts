/** What the owner of a run and the node that holds a replica's connection tell each other. */

import Type, { type Static } from 'typebox';
import {
  checker,
  type ItemBatch,
  LIMITS,
  type NodeId,
  type Result,
  type ToolProgress,
  type ToolReply,
} from '../../contracts/index.ts';
import type { PeerMethod } from '../cluster/peer-calls.ts';
import { ItemBatchSchema, ResultSchema, ToolsSchema } from './replica-messages.ts';

const text = Type.String({ maxLength: 400 });
const count = Type.Integer({ minimum: 0 });

/** In a list of tenants, this stands for all of them. */
export const ALL_TENANTS = '*';

const OfferSchema = Type.Object({
  name: text,
  deployment: Type.Optional(text),
  /** The tenant of the replica's API key. */
  tenant: text,
  /** The tenants whose calls it serves. */
  tenants: Type.Array(text),
  tools: ToolsSchema,
  concurrency: count,
  connectedAtMs: Type.Number(),
  startedAtMs: Type.Optional(Type.Number()),
});
/** What does not change during a connection. */
export type ReplicaOffer = Static<typeof OfferSchema>;

const StatusSchema = Type.Object({
  id: text,
  connection: count,
  /** A `silent` replica has missed heartbeats, or its thread is blocked. A `closed` connection may still hold results. */
  state: Type.Enum(['ready', 'silent', 'draining', 'closed']),
  /** The calls that are executing or queued. */
  load: count,
  /** Left out if the receiver has it already. */
  offer: Type.Optional(OfferSchema),
  /** The IDs of the injected faults that have chosen this replica. */
  faults: Type.Optional(Type.Array(count)),
});
export type ReplicaStatus = Static<typeof StatusSchema>;

const PollSchema = Type.Object({
  replica: text,
  id: text,
  /** Only the first poll of a delivery has the request, so no call is sent twice. */
  request: Type.Optional(Type.Object({ tool: text, tenant: text })),
  /** How much longer the call may execute. */
  timeoutMs: Type.Number({ minimum: 0, maximum: LIMITS.workflowWallMs }),
  heartbeatTimeoutMs: Type.Optional(Type.Integer({ minimum: 1 })),
  /** How many items of the attempt are known to be durable. */
  recorded: Type.Optional(count),
  /** The `tag` of the latest progress that the run has. */
  progressTag: Type.Optional(text),
  isCancelled: Type.Boolean(),
  /** Withdraws the call if it is still queued. */
  withdraws: Type.Boolean(),
  /** Asks for an answer as soon as the replica has certainly read the call. */
  confirmsStart: Type.Optional(Type.Boolean()),
});
export type CallPoll = Static<typeof PollSchema>;

const WITHOUT_REPLY = [
  'queued',
  'running',
  'unsent',
  'timeout',
  'silent',
  'disconnected',
  'lost',
] as const;
/**
 * `unsent`: the replica has not received the call, and never will. `disconnected`: it may reconnect with
 * a result. `lost`: it has stopped during the call. `silent`: the tool has missed its heartbeat.
 */
export type CallState =
  | { readonly state: (typeof WITHOUT_REPLY)[number] }
  | { readonly state: 'done'; readonly reply: ToolReply };

/** What the tool has reported and its run does not have yet. A call does not end before its last item is recorded. */
export interface CallNews {
  /** The answer to `confirmsStart`. */
  readonly hasStarted?: true;
  readonly batch?: ItemBatch;
  readonly progress?: { readonly tag: string; readonly value: ToolProgress };
}
export type CallStatus = CallState & CallNews;

const news = {
  hasStarted: Type.Optional(Type.Literal(true)),
  batch: Type.Optional(ItemBatchSchema),
  progress: Type.Optional(
    Type.Object({ tag: text, value: Type.Object({ progress: Type.Unknown(), emitted: count }) }),
  ),
};
export const checkCallStatus = checker(
  Type.Union([
    Type.Object({ state: Type.Enum([...WITHOUT_REPLY]), ...news }),
    Type.Object({ state: Type.Literal('done'), reply: ResultSchema, ...news }),
  ]),
);

const AcksSchema = Type.Object({ replica: text, ids: Type.Array(text) });
export type CallAcks = Static<typeof AcksSchema>;

export const TOOL_REQUESTS = {
  replicas: checker(Type.Array(StatusSchema)),
  toolCall: checker(PollSchema),
  toolAcks: checker(AcksSchema),
  dependencies: checker(Type.Object({ owner: text })),
};
export type ToolMethod = keyof typeof TOOL_REQUESTS;

/** The functions with which a node serves these requests. */
export type ToolMethods = Readonly<Record<ToolMethod, PeerMethod['serve']>>;

/** Calls a method on a node, which may be this one. Fails as `PeerCalls.call` does. */
export type CallNode = (
  node: NodeId,
  method: ToolMethod,
  request: unknown,
  timeoutMs: number,
) => Promise<Result<unknown>>;
