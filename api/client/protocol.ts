/** The messages of a subscription to an actor, which the gateway and the client share. */

/** The WebSocket subprotocol. A browser cannot set headers, so it offers its credential as a second one. */
export const WEBSOCKET_PROTOCOL = 'skein.events';

/** The fields of a problem document that the client reads. */
export interface ProblemFields {
  readonly code: string;
  readonly status: number;
  readonly detail: string;
  readonly retryable: boolean;
}

/** An event, a heartbeat with the position to resume from, or the error that ends the subscription. */
export type SubscriptionMessage =
  | { readonly sequence: number }
  | { readonly after: number }
  | { readonly error: ProblemFields };
