/**
 * Delivers the events of an actor or a run to subscribers, on either transport. A subscriber's next page is
 * fetched only when it has read the last, so its memory is bounded whatever is published.
 */

import { moduleKey } from '../../actors/index.ts';
import {
  type Failure,
  failure,
  type Ports,
  type SkeinError,
  thrownValueOf,
  within,
} from '../../contracts/index.ts';
import type { StreamEnd } from '../client/protocol.ts';
import type { ControlClient } from '../control/client.ts';
import { tokenExpired } from './actor-tokens.ts';
import type { Caller } from './api-keys.ts';
import { EventPolls } from './event-polls.ts';
import { detailOf } from './run-views.ts';
import { SubscriptionCounts } from './subscription-counts.ts';

/** The limits and intervals of a gateway's subscriptions. */
export interface SubscriptionSettings {
  /** Open subscriptions of all tenants. One tenant may have half. */
  readonly limit: number;
  readonly heartbeatMs: number;
  /** A subscriber whose connection accepts nothing for this long is disconnected. */
  readonly stalledMs: number;
}

const DEFAULTS: SubscriptionSettings = { limit: 50_000, heartbeatMs: 10_000, stalledMs: 30_000 };
/** It is just below the wait of `ActorQueries.subscribe`, so one poll is one request to the owner. */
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

export interface SubscriptionRequest {
  readonly caller: Caller;
  readonly target: SubscriptionTarget;
  readonly subscriber: Subscriber;
  /** Is called at each heartbeat, so that revoking an API key ends its subscriptions. */
  readonly reauthenticate: () => Failure | undefined;
}

interface Dependencies {
  readonly node: Pick<ControlClient, 'post' | 'postFrequent'>;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly settings?: Partial<SubscriptionSettings> | undefined;
  /** Is called when the number of open subscriptions changes. */
  readonly onCount: (open: number) => void;
}

export class Subscriptions {
  readonly #ports: Dependencies['ports'];
  readonly #onCount: Dependencies['onCount'];
  readonly #settings: SubscriptionSettings;
  readonly #polls: EventPolls;
  readonly #counts: SubscriptionCounts;

  constructor({ node, ports, settings, onCount }: Dependencies) {
    this.#ports = ports;
    this.#onCount = onCount;
    this.#settings = { ...DEFAULTS, ...settings };
    this.#polls = new EventPolls(node, ports.timers);
    this.#counts = new SubscriptionCounts(node, ports.timers, this.#settings.limit);
  }

  /**
   * Sends events until the connection closes or the run ends, or returns the failure that ends the subscription:
   * EVENTS_EXPIRED, TOKEN_EXPIRED, API_KEY_REFUSED, a limit, or an unavailable node.
   */
  async serve(request: SubscriptionRequest): Promise<Failure | undefined> {
    const { tenant } = request.caller;
    const full = this.#counts.enter(tenant);
    if (full) return full;
    this.#onCount(this.#counts.open);
    let end: Failure | 'slow' | undefined;
    try {
      end = await this.#deliver(request);
    } finally {
      this.#counts.leave(tenant, end === 'slow');
      this.#onCount(this.#counts.open);
    }
    if (end !== 'slow') return end;
    request.subscriber.destroy();
    return undefined;
  }

  close(): void {
    this.#counts.close();
  }

  async #deliver(request: SubscriptionRequest): Promise<Failure | 'slow' | undefined> {
    const { caller, target, subscriber, reauthenticate } = request;
    const { clock, timers } = this.#ports;
    const { heartbeatMs, stalledMs } = this.#settings;
    const { tenant } = caller;
    let source =
      'run' in target
        ? { run: target.run, tenant }
        : { kind: target.kind, key: moduleKey(tenant, target.key) };
    const stopping = new AbortController();
    const { signal } = stopping;
    let reason: Failure | undefined;
    let wake = (): void => undefined;
    const stop = (why?: Failure): void => {
      reason ??= why;
      stopping.abort(null);
      wake();
    };
    if (subscriber.signal.aborted) return undefined;
    subscriber.signal.addEventListener('abort', () => stop(), { once: true });

    let { after } = target;
    let isOpen = false;
    const beat = (): void => {
      const refused = reauthenticate();
      if (refused) return stop(refused);
      if (isOpen && !subscriber.isBlocked()) subscriber.sendHeartbeat(after ?? 0);
      heartbeat = timers.after(heartbeatMs, beat);
    };
    let heartbeat = timers.after(heartbeatMs, beat);
    const { scope } = caller;
    const expiry =
      scope &&
      timers.after(Math.max(0, scope.expiresAtMs - clock.wallMs()), () =>
        stop(tokenExpired(scope)),
      );
    const drainedOrStopped = (): Promise<void> =>
      new Promise((resolve) => {
        wake = resolve;
        void subscriber.drained().then(resolve);
      });

    try {
      for (;;) {
        // The first poll does not wait, so that a request that cannot be served fails at once.
        const waitMs = isOpen ? POLL_WAIT_MS : 0;
        const page = await this.#polls.next({ ...source, after, waitMs }, signal);
        if (!page || signal.aborted) return reason;
        if (!page.ok) return inSubscriberTerms(page, target);
        const { events, last, run, end } = page.value;
        if (run) source = { run, tenant };
        if (after === undefined || after < 0) after = events[0] ? events[0].sequence - 1 : last;
        if (!isOpen) subscriber.sendHeartbeat(after, run && last);
        isOpen = true;
        for (const { sequence, json } of events) {
          subscriber.sendEvent(sequence, json);
          after = sequence;
          if (!subscriber.isBlocked()) continue;
          if ((await within(timers, stalledMs, drainedOrStopped())) === 'late') return 'slow';
          if (signal.aborted) return reason;
        }
        if (end) return void subscriber.sendEnd(endFor(caller, end.error));
      }
    } finally {
      heartbeat.cancel();
      expiry?.cancel();
    }
  }
}

/** A token allows reading only what the run has emitted, so its holder gets just the code of an error. */
function endFor({ scope }: Caller, error: SkeinError | undefined): StreamEnd {
  if (!error) return { ok: true };
  const { code } = error;
  if (scope) return { ok: false, error: { code, detail: 'the run has failed' } };
  return { ok: false, error: { code, detail: detailOf(error), thrownValue: thrownValueOf(error) } };
}

/** Names the actor or the run in a failure as the subscriber knows it. */
function inSubscriberTerms(failed: Failure, target: SubscriptionTarget): Failure {
  const name = 'run' in target ? target.name : `${target.kind}/${target.key}`;
  if (failed.error.code === 'RUN_NOT_FOUND') return failure('RUN_NOT_FOUND', { runId: name });
  if (failed.error.code !== 'EVENTS_EXPIRED') return failed;
  const { after, last } = failed.error.details as { after: number; last: number };
  return failure('EVENTS_EXPIRED', { actor: name, after, last });
}
