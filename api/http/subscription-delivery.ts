/**
 * Delivers the events of an actor or a run to one subscriber, on either transport. Its next page is
 * fetched only when it has read the last, so its memory is bounded whatever is published.
 */

import { moduleKey } from '../../actors/index.ts';
import {
  connectionEnded,
  type Failure,
  failure,
  type Ports,
  type SkeinError,
  type TimerHandle,
  thrownValueOf,
  within,
} from '../../contracts/index.ts';
import type { ConnectionOpened } from '../client/connections/protocol.ts';
import type { StreamEnd } from '../client/protocol.ts';
import { tokenExpired } from './actor-tokens.ts';
import type { Caller } from './api-keys.ts';
import type { ConnectionDelivery, ConnectionRequest } from './connections/serve-connection.ts';
import type { EventPolls, SerialisedPage } from './event-polls.ts';
import { detailOf } from './run-views.ts';

/** A connection that has not read for this long skips the transient events that have come meanwhile. */
const STALE_MS = 1_000;
/** The position that skips to the latest transient event. */
const LATEST = Number.MAX_SAFE_INTEGER;
/** It is just below the wait of `awaitEvents`, so one poll is one request to the owner. */
const POLL_WAIT_MS = 19_000;

/** An actor, or a run with the name by which the subscriber knows it. */
export type SubscriptionTarget = (
  | { readonly kind: string; readonly key: string }
  | { readonly run: string; readonly name: string }
) & {
  /** Undefined subscribes to the new events of an actor, or to all events of a run. */
  readonly after: number | undefined;
};

/** The connection of one subscriber. */
export interface Subscriber {
  /** Aborts when the connection closes. */
  readonly signal: AbortSignal;
  readonly sendEvent: (sequence: number, json: string) => void;
  /** Reports the position from which the subscriber can resume, and for a run the latest sequence. */
  readonly sendHeartbeat: (after: number, last?: number) => void;
  /** Reports that the run has finished, and closes the connection. */
  readonly sendEnd: (end: StreamEnd) => void;
  /** Whether the send buffer is full. */
  readonly isBlocked: () => boolean;
  /** Resolves when the send buffer has drained. */
  readonly drained: () => Promise<void>;
  readonly destroy: () => void;
}

/** Fails if the subscriber's key has been revoked, or its tenant deleted. */
export type Reauthenticate = () => Promise<Failure | undefined>;

export interface SubscriptionRequest {
  readonly caller: Caller;
  readonly target: SubscriptionTarget;
  readonly subscriber: Subscriber;
  /** Is called at each heartbeat, and before events or messages pass in either direction. */
  readonly reauthenticate: Reauthenticate;
  /** Set if the subscriber wants a connection. */
  readonly connection?: Omit<ConnectionRequest, 'caller' | 'reauthenticate'> | undefined;
}

interface Intervals {
  readonly heartbeatMs: number;
  readonly stalledMs: number;
}

/** Where a delivery starts. Only a connection has an `id`, and a position `since` for its transient events. */
interface Start {
  readonly after: number | undefined;
  readonly id?: string;
  readonly since?: number;
  readonly clientEvents?: readonly string[];
}

export class Delivery implements ConnectionDelivery {
  /** Set if the subscriber was disconnected because it did not read. */
  isTooSlow = false;
  readonly #request: SubscriptionRequest;
  readonly #polls: EventPolls;
  readonly #ports: Pick<Ports, 'clock' | 'timers'>;
  readonly #intervals: Intervals;
  readonly #stopping = new AbortController();
  #reason: Failure | undefined;
  #after: number | undefined;
  #id: string | undefined;
  #since: number | undefined;
  #isOpen = false;
  #heartbeat: TimerHandle | undefined;
  #draining: PromiseWithResolvers<void> | undefined;

  constructor(
    request: SubscriptionRequest,
    polls: EventPolls,
    ports: Pick<Ports, 'clock' | 'timers'>,
    intervals: Intervals,
  ) {
    this.#request = request;
    this.#polls = polls;
    this.#ports = ports;
    this.#intervals = intervals;
  }

  /** Sends events until the subscriber leaves or the run ends, or returns the failure that ends the delivery. */
  async run({ after, id, since, clientEvents }: Start): Promise<Failure | undefined> {
    const { caller, subscriber } = this.#request;
    const { clock, timers } = this.#ports;
    if (subscriber.signal.aborted) return undefined;
    subscriber.signal.addEventListener('abort', () => this.end(), { once: true });
    [this.#after, this.#id, this.#since] = [after, id, since];
    this.#beatLater();
    const { scope } = caller;
    const expiry =
      scope &&
      timers.after(Math.max(0, scope.expiresAtMs - clock.wallMs()), () =>
        this.end(tokenExpired(scope)),
      );
    try {
      await this.#sendPages(clientEvents);
      return this.#reason;
    } finally {
      this.#heartbeat?.cancel();
      expiry?.cancel();
    }
  }

  readonly end = (why?: Failure): void => {
    if (!this.#stopping.signal.aborted) this.#reason = why;
    this.#stopping.abort(null);
    this.#draining?.resolve();
  };

  readonly awaitReader = async (): Promise<void> => {
    const { subscriber } = this.#request;
    const { clock, timers } = this.#ports;
    if (!subscriber.isBlocked() || this.#stopping.signal.aborted) return;
    if (!this.#draining) {
      this.#draining = Promise.withResolvers();
      void subscriber.drained().then(this.#draining.resolve);
    }
    const startMs = clock.monotonicMs();
    const waited = await within(timers, this.#intervals.stalledMs, this.#draining.promise);
    this.#draining = undefined;
    if (this.#since !== undefined && clock.monotonicMs() - startMs > STALE_MS) this.#since = LATEST;
    if (waited !== 'late') return;
    this.isTooSlow = true;
    this.end();
    subscriber.destroy();
  };

  async #endIfRefused(): Promise<void> {
    const refused = await this.#request.reauthenticate();
    if (refused) this.end(refused);
  }

  #beatLater(): void {
    const { subscriber, connection } = this.#request;
    this.#heartbeat = this.#ports.timers.after(this.#intervals.heartbeatMs, () => {
      void this.#endIfRefused();
      connection?.socket.checkAlive();
      if (this.#isOpen && !subscriber.isBlocked()) subscriber.sendHeartbeat(this.#after ?? 0);
      this.#beatLater();
    });
  }

  async #sendPages(clientEvents: Start['clientEvents']): Promise<void> {
    const { caller, target, subscriber } = this.#request;
    const { signal } = this.#stopping;
    const { tenant } = caller;
    let source =
      'run' in target
        ? { run: target.run, tenant }
        : { kind: target.kind, key: moduleKey(tenant, target.key) };
    while (!signal.aborted) {
      // The first poll does not wait, so that a request that cannot be served fails at once.
      const waitMs = this.#isOpen ? POLL_WAIT_MS : 0;
      const since = this.#isOpen ? this.#since : undefined;
      const poll = { ...source, after: this.#after, waitMs, ...(since !== undefined && { since }) };
      const page = await this.#polls.next(poll, signal);
      if (!page || signal.aborted) return;
      if (!page.ok) return this.end(inSubscriberTerms(page, target));
      const { run, end } = page.value;
      if (run) source = { run, tenant };
      if (!this.#isOpen) this.#open(page.value, clientEvents);
      // The first page lacks the transient events of a connection, which must not be overtaken.
      if (since === undefined && this.#since !== undefined) continue;
      await this.#send(page.value);
      if (since === LATEST || this.#since !== LATEST) this.#since = page.value.since ?? this.#since;
      if (end && !signal.aborted) return subscriber.sendEnd(endFor(caller, end.error));
    }
  }

  #open({ events, last, run }: SerialisedPage, clientEvents: Start['clientEvents'] = []): void {
    const { caller, subscriber, connection } = this.#request;
    const first = events[0] ? events[0].sequence - 1 : last;
    const after = this.#after === undefined || this.#after < 0 ? first : this.#after;
    [this.#after, this.#isOpen] = [after, true];
    if (!connection) return subscriber.sendHeartbeat(after, run && last);
    const opened: ConnectionOpened = {
      connection: this.#id ?? '',
      after,
      since: this.#since ?? 0,
      clientEvents,
      expiresInMs:
        caller.scope && Math.floor(caller.scope.expiresAtMs - this.#ports.clock.wallMs()),
    };
    connection.socket.send(JSON.stringify(opened));
  }

  /** Sends the events of a page in the order in which the actor has produced them. */
  async #send({ events, transient }: SerialisedPage): Promise<void> {
    const { subscriber } = this.#request;
    const { signal } = this.#stopping;
    if (events.length + transient.length > 0) await this.#endIfRefused();
    for (let [durableAt, transientAt] = [0, 0]; !signal.aborted;) {
      const [event, other] = [events[durableAt], transient[transientAt]];
      if (event && (!other || event.sequence <= other.after)) {
        subscriber.sendEvent(event.sequence, event.json);
        this.#after = event.sequence;
        durableAt++;
      } else if (other) {
        this.#sendTransient(other);
        transientAt++;
      } else return;
      if (subscriber.isBlocked()) await this.awaitReader();
    }
  }

  #sendTransient(event: SerialisedPage['transient'][number]): void {
    const { target, connection } = this.#request;
    if (event.to !== undefined && event.to !== this.#id) return;
    if ('closeReason' in event) this.end(connectionEnded(nameOf(target), event.closeReason));
    else if (('from' in event ? event.from : event.except) !== this.#id && this.#since !== LATEST)
      connection?.socket.send(event.json);
  }
}

const nameOf = (target: SubscriptionTarget): string =>
  'run' in target ? target.name : `${target.kind}/${target.key}`;

/** A token allows reading only what the run has emitted, so its holder gets just the code of an error. */
function endFor({ scope }: Caller, error: SkeinError | undefined): StreamEnd {
  if (!error) return { ok: true };
  const { code } = error;
  if (scope) return { ok: false, error: { code, detail: 'the run has failed' } };
  return { ok: false, error: { code, detail: detailOf(error), thrownValue: thrownValueOf(error) } };
}

/** Names the actor or the run in a failure as the subscriber knows it. */
function inSubscriberTerms(failed: Failure, target: SubscriptionTarget): Failure {
  const name = nameOf(target);
  if (failed.error.code === 'RUN_NOT_FOUND') return failure('RUN_NOT_FOUND', { runId: name });
  if (failed.error.code !== 'EVENTS_EXPIRED') return failed;
  const { after, last } = failed.error.details as { after: number; last: number };
  return failure('EVENTS_EXPIRED', { actor: name, after, last });
}
