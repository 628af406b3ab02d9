/**
 * The messages between a node and a replica of an application that serves tools. Applications load
 * this module, so it imports only types. See docs/reference/tool-protocol.md.
 */
import type { Json } from '../errors/outcome.ts';
import type { CallLimits } from './call-limits.ts';

/** The constants that both sides of the protocol share. */
export const TOOL_PROTOCOL = {
  version: 1,
  path: '/v1/replica',
  messageBytes: 64 * 1024 * 1024,
  /** Separates the messages that a replica sends together. JSON cannot contain it. */
  separator: '\u001e',
  /** The optional query parameters of a connection. */
  parameters: {
    /** The replica accepts several messages in one text, each on a line. */
    lines: 'lines',
    /** The ID of the node that the gateway of a group should prefer. */
    node: 'node',
    /** The connection is that of an extra shard, and so does not count against the limit of replicas. */
    shard: 'shard',
  },
  /** The `instance` of an extra shard is that of its replica, followed by this and a number. */
  shardSuffix: '.shard-',
  concurrencyMax: 10_000,
  pingMs: 3_000,
  /** A result that no node has acknowledged may be dropped after this time. */
  resultKeptMs: 3_600_000,
  /** The largest progress of a heartbeat, as JSON. */
  progressBytes: 16 * 1024,
  /** How long an interrupted tool has to stop and to report its last progress. */
  stopMs: 5_000,
} as const;

/** What a replica declares about one tool. */
export interface ServedTool extends CallLimits {
  readonly effects?: 'none' | 'read' | 'idempotent' | 'once';
  /** Set if submitted code may call the tool. `input` and `output` are JSON Schemas. */
  readonly public?: {
    readonly description: string;
    readonly input: unknown;
    readonly output: unknown;
  };
}

/** The first message of each connection. */
export interface ReplicaHello {
  readonly type: 'hello';
  readonly protocol: typeof TOOL_PROTOCOL.version;
  /** Identifies the process. It must change whenever the replica loses its calls. */
  readonly instance: string;
  /** Grows with each connection of the instance. */
  readonly connection: number;
  /** The name of the application. */
  readonly name: string;
  readonly deployment?: string;
  /** The Unix time at which the instance has started. Default: that of this connection. */
  readonly startedAtMs?: number;
  readonly concurrency: number;
  readonly tools: Readonly<Record<string, ServedTool>>;
  /** Every call that the replica has received and that no node has acknowledged. */
  readonly calls: readonly string[];
  readonly isDraining?: boolean;
  /** The connection only shows that the process is alive while it cannot take calls. It overrides `isDraining`. */
  readonly isBlocked?: boolean;
}

/** One attempt of a call, as a replica receives it. */
export interface ToolRequest {
  readonly tool: string;
  readonly input?: Json;
  readonly idempotencyKey: string;
  readonly attempt: number;
  readonly runId: string;
  readonly tenant: string;
  readonly correlationId: string;
  /** What the caller of the run has said about itself. */
  readonly callerContext?: Readonly<Record<string, string>>;
  /** The last progress of the earlier attempts. */
  readonly progress?: Json;
  /** Set for a long call. A replica that is stopping interrupts it after this time. */
  readonly drainMs?: number;
  readonly traceparent?: string;
  readonly tracestate?: string;
}

/** The items that an attempt has emitted after its first `from`. */
export interface ItemBatch {
  readonly from: number;
  readonly items: readonly Json[];
}

/** What a tool has given to `ctx.heartbeat`, and how many items its attempt had emitted by then. */
export interface ToolProgress {
  readonly progress: Json;
  readonly emitted: number;
}

/** How an attempt has ended. Values are in the form of `encodeValue`. */
export type ToolReply =
  | { readonly output: Json }
  /** `error` has the properties of an `Error`, and `thrown` is any value. An error may have a `stack` in V8's format. */
  | { readonly error: Readonly<Record<string, Json>> }
  | { readonly thrown: Json }
  | { readonly interrupted: true }
  | {
      readonly invalidInput: {
        readonly pointer: string;
        readonly found: string;
        readonly expected: string;
      };
    }
  | { readonly unsupportedOutput: { readonly pointer: string; readonly found: string } };

/** A message from a replica. */
export type FromReplica =
  | ReplicaHello
  | ({ readonly type: 'result'; readonly id: string } & ToolReply)
  | ({ readonly type: 'items'; readonly id: string } & ItemBatch)
  | ({ readonly type: 'heartbeat'; readonly id: string } & Partial<ToolProgress>)
  | { readonly type: 'pong' | 'drain' | 'bye' };

/** A message to a replica. */
export type ToReplica =
  /** `node` is the ID of the node that holds the connection. Nodes of release 454d930a leave it out. */
  | { readonly type: 'welcome'; readonly node?: string }
  | { readonly type: 'ping' | 'drained' }
  | ({ readonly type: 'call'; readonly id: string } & ToolRequest)
  | { readonly type: 'cancel'; readonly id: string }
  | { readonly type: 'recorded'; readonly id: string; readonly count: number }
  | { readonly type: 'ack'; readonly ids: readonly string[] }
  | {
      readonly type: 'error';
      readonly code: string;
      readonly status: number;
      readonly detail: string;
      readonly retryable: boolean;
    };
