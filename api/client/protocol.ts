/** The messages of a subscription to an actor or a run, which the gateway and the client share. */

/** The WebSocket subprotocol. A browser cannot set headers, so it offers its credential as a second one. */
export const WEBSOCKET_PROTOCOL = 'skein.events';

/** Stands for a run where a token names the kind of an actor. No actor can have this kind. */
export const RUN_KIND = 'skein/run';

/** The fields of a problem document that the client reads. */
export interface ProblemFields {
  readonly code: string;
  readonly status: number;
  readonly detail: string;
  readonly retryable: boolean;
}

/** How the run of a stream has finished. */
export interface StreamEnd {
  readonly ok: boolean;
  readonly error?: {
    readonly code: string;
    readonly detail: string;
    readonly thrownValue?: unknown;
  };
}

/** An event, a heartbeat with the position to resume from, or what ends the subscription. */
export type SubscriptionMessage =
  | { readonly sequence: number }
  | { readonly after: number; readonly last?: number }
  | { readonly end: StreamEnd }
  | { readonly error: ProblemFields };

/** Names the tenant for which an admin key acts. */
export const TENANT_HEADER = 'skein-tenant';

/** The value of the header `Prefer` with which a client asks only for the ID of what it has created. */
export const MINIMAL_ANSWER = 'return=minimal';

/** Stands for `{id}` in a path if the query has the parameter `id`. */
export const ID_IN_QUERY = '-';

/** The W3C Trace Context of the application's active span. It takes precedence over `traceparent` and `tracestate`. */
export const TRACEPARENT_HEADER = 'skein-traceparent';
export const TRACESTATE_HEADER = 'skein-tracestate';
/** The response header with the correlation ID of an actor call. */
export const CORRELATION_HEADER = 'skein-correlation-id';
