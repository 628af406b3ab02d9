/** Reads a run's stream over HTTP. */

import type { SubscriptionStatus } from '../../contracts/authoring/actor/index.ts';
import type { StreamEvent } from '../../contracts/runs/run-stream.ts';
import {
  decodeStreamEvent,
  positionBefore,
  STREAM_FROM_RULE,
  type StreamOptions,
} from '../../contracts/runs/stream-reading.ts';
import type { Connection } from './connection.ts';
import { invalidArgument, refuseUnknown } from './http-error.ts';
import { RUN_KIND } from './protocol.ts';
import { queryOf } from './request-parts.ts';
import { type EventSourceOf, subscribe } from './subscription.ts';

/** The options for reading a run's stream over HTTP. */
export interface RunStreamOptions extends StreamOptions {
  /** Called when the reader has connected, and after each failure from which it will recover. */
  readonly onStatus?: ((status: SubscriptionStatus) => void) | undefined;
}

/** A short-lived credential, and its expiry in ISO 8601. */
export interface StreamToken {
  readonly token: string;
  readonly expiresAt: string;
}

export function checkStreamOptions(options: RunStreamOptions): void {
  refuseUnknown('stream', options, ['from', 'signal', 'onStatus']);
  const { from, signal } = options;
  if (from !== undefined && !Number.isSafeInteger(from))
    throw invalidArgument('from', `the ${typeof from} ${from}`, STREAM_FROM_RULE);
  if (signal !== undefined && !(signal instanceof AbortSignal))
    throw invalidArgument('signal', `a value of the type ${typeof signal}`, 'an AbortSignal');
}

export function runStream<Item>(
  connection: Connection,
  id: string,
  options: RunStreamOptions = {},
  onOpen?: EventSourceOf<unknown>['onOpen'],
): AsyncGenerator<StreamEvent<Item>, void, undefined> {
  checkStreamOptions(options);
  const { from, signal, onStatus } = options;
  const source: EventSourceOf<StreamEvent<Item>> = {
    address: { kind: RUN_KIND, key: id },
    pathOf: (after) => `/v1/runs/${encodeURIComponent(id)}/stream?${queryOf({ after })}`,
    decode: (event) => decodeStreamEvent(event as StreamEvent),
    onOpen,
  };
  return subscribe(connection, source, { after: positionBefore(from), signal, onStatus });
}
