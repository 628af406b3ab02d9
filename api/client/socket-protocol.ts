/**
 * The messages of a request socket: a WebSocket that carries the starts and the results of an application's runs.
 * A frame has one message on each line. See docs/internals/run-path.md#request-sockets.
 */
import type { ProblemFields } from './protocol.ts';

/** The constants that the gateway and the client share. */
export const REQUEST_SOCKET = {
  path: '/v1/requests',
  /** Separates the head of a request from its body. JSON cannot contain it. */
  separator: '\u001e',
  /** The largest frame of a client. A request that does not fit is sent by HTTP. */
  frameBytes: 1024 * 1024,
  /** The gateway lists its nodes at least this often, which also shows that it is alive. */
  heartbeatMs: 3_000,
} as const;

/** Starts the line of a request. A head that has only an `id` cancels that request. */
export interface RequestHead {
  readonly id: number;
  /** The path and the query. A request with a body is a POST. */
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Asks for the output of the run that the request starts. */
  readonly wantsOutput?: boolean;
}

/** A node that a gateway reaches without another node. */
export interface ReachedNode {
  readonly node: string;
  /** The number of partitions. */
  readonly count: number;
  readonly owned: readonly number[];
}

/** What a gateway reports about itself. */
export interface GatewayListing {
  readonly nodes: readonly ReachedNode[];
  /** The tenant of the API key. */
  readonly tenant: string;
  /** That tenant has the quota `runsAtOnce`, which is exact only for the starts of one gateway. */
  readonly limitsRuns?: true;
}

/** A message from the gateway. */
export type SocketMessage =
  | GatewayListing
  /** With `isOpen`, a last message for the request follows. */
  | { readonly id: number; readonly body: unknown; readonly isOpen?: true }
  | { readonly id: number; readonly problem: ProblemFields & { readonly retryAfterMs?: number } }
  /** The response to a GET exceeds a frame, so the client must repeat the request by HTTP. */
  | { readonly id: number; readonly isTooLarge: true }
  /** It has no `output` if the client must ask for the result. */
  | { readonly id: number; readonly output?: unknown };
