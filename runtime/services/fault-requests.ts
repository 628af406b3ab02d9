/** The requests that a live experiment sends to a node, directly or through another node. */
import Type, { type Static } from 'typebox';
import {
  closed,
  type FaultHits,
  LIMITS,
  type NodeId,
  type ThreadName,
} from '../../contracts/index.ts';
import {
  ActiveFaultsSchema,
  FAULT_SCOPE_FIELDS,
  KillFaultSchema,
} from '../../contracts/schemas.ts';
import type { AskResult } from '../../kernel/index.ts';
import { HALT_TEXT_MAX } from '../../sandbox/index.ts';

/**
 * The longest time for which a node pauses itself or delays its own restart. It cannot receive a
 * request to end such a fault early.
 */
export const SELF_TIMED_MS_MAX = 30_000;

const DAY_MS = 86_400_000;
const text = (maxLength: number) => Type.String({ minLength: 1, maxLength });
const by = text(HALT_TEXT_MAX);
const nodeId = Type.Unsafe<NodeId>(text(64));
const intent = Type.Optional(
  Type.Object(
    {
      faults: Type.Array(text(100), { maxItems: 100 }),
      nodes: Type.Integer({ minimum: 0, maximum: LIMITS.clusterNodes }),
      forMs: Type.Integer({ minimum: 0, maximum: DAY_MS }),
    },
    closed,
  ),
);

/** Validates a `FaultRequest`. */
export const FaultRequestSchema = Type.Object(
  {
    by,
    faults: ActiveFaultsSchema,
    experiment: Type.Optional(text(64)),
    isOver: Type.Optional(Type.Boolean()),
    sequence: Type.Optional(Type.Integer({ minimum: 0 })),
    intent,
    announces: Type.Optional(text(100)),
    blows: Type.Optional(Type.Array(KillFaultSchema, { maxItems: 100 })),
  },
  closed,
);

/** Validates a request to probe other nodes. */
export const ProbeRequestSchema = Type.Object(
  {
    nodes: Type.Array(nodeId, { maxItems: 1_000 }),
    timeoutMs: Type.Integer({ minimum: 1, maximum: 60_000 }),
  },
  closed,
);

/** Validates a `TurnsRequest`. */
export const TurnsRequestSchema = Type.Object(
  {
    experiment: text(64),
    /** The experiment judges the turns that match any of these. */
    scopes: Type.Array(Type.Object(FAULT_SCOPE_FIELDS, closed), { maxItems: 1_000 }),
  },
  closed,
);
/** Asks a node for the turns of its actors. The first request of an experiment starts the count. */
export type TurnsRequest = Static<typeof TurnsRequestSchema>;

/** The number of turns with one outcome and about one latency. */
export interface TurnCount {
  readonly isJudged: boolean;
  /** The error code of failed turns. */
  readonly code?: string;
  readonly elapsedMs: number;
  readonly count: number;
}

/** The turns that a node has executed since `startedAtMs`. */
export interface TurnCounts {
  readonly startedAtMs: number;
  readonly counts: readonly TurnCount[];
}

const ProcessFaultSchema = Type.Object(
  {
    by,
    experiment: text(64),
    intent,
    fault: Type.Enum(['crash-node', 'stop-node', 'pause-node', 'starve-node']),
    forMs: Type.Integer({ minimum: 0, maximum: DAY_MS }),
    /** The fraction of the CPU time that a starved node keeps. */
    share: Type.Optional(Type.Number({ minimum: 0.05, maximum: 0.95 })),
  },
  closed,
);
/** A fault that a node applies to its own process. */
export type ProcessFault = Static<typeof ProcessFaultSchema>;

/** Validates a `RelayedRequest`. */
export const RelayedRequestSchema = Type.Union([
  Type.Object({ kind: Type.Literal('describe') }, closed),
  Type.Object({ kind: Type.Literal('inject'), request: FaultRequestSchema }, closed),
  Type.Object({ kind: Type.Literal('reach'), request: ProbeRequestSchema }, closed),
  Type.Object({ kind: Type.Literal('turns'), request: TurnsRequestSchema }, closed),
  Type.Object(
    {
      kind: Type.Literal('process'),
      request: ProcessFaultSchema,
      /** The target's incarnation, so that a retransmission cannot hit the restarted node. */
      life: Type.Integer({ minimum: 0 }),
    },
    closed,
  ),
  Type.Object({ kind: Type.Enum(['block', 'unblock']), by }, closed),
]);
/** A request that one node relays to another. */
export type RelayedRequest = Static<typeof RelayedRequestSchema>;

/** Validates the request to relay a request. */
export const RelaySchema = Type.Object(
  {
    to: nodeId,
    request: RelayedRequestSchema,
    timeoutMs: Type.Integer({ minimum: 1, maximum: 120_000 }),
  },
  closed,
);

/** The result of probing another node. */
export interface ProbeResult {
  readonly node: NodeId;
  readonly answer: AskResult<unknown>['kind'];
  readonly elapsedMs: number;
}

/** What an experiment needs to know about a node on another machine. */
export interface FaultTarget {
  /** The node's incarnation. */
  readonly life: number;
  /** The worker threads. */
  readonly threads: readonly ThreadName[];
  /** A group's supervisor restarts the node. */
  readonly isInGroup: boolean;
  readonly isBarred: boolean;
}

/** The response to each kind of relayed request. */
export interface RelayedAnswers {
  readonly describe: FaultTarget;
  readonly inject: FaultHits;
  readonly reach: readonly ProbeResult[];
  readonly turns: TurnCounts;
  readonly process: null;
  readonly block: null;
  readonly unblock: null;
}
