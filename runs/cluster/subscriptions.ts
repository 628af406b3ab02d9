/**
 * Streams a run's events to a caller on another node. The owner buffers them in a subscription, and
 * the caller long-polls it, so the history is read once however long the run is.
 */
import {
  errorOf,
  failure,
  type Ports,
  type Result,
  type StructuredOutcome,
  success,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import { isTransient, type RunEvent } from '../history/events.ts';

/** Starts or follows a run, and resolves to its outcome. */
export type EventSource = (
  onEvent: (event: RunEvent) => void,
  left: AbortSignal,
) => Promise<Result<StructuredOutcome>>;

/** The events since the last poll. `end` is set in the last batch. */
export interface EventBatch {
  readonly subscription: string;
  readonly events: readonly RunEvent[];
  readonly end?: Result<StructuredOutcome> | undefined;
}

interface Subscription {
  readonly left: AbortController;
  events: RunEvent[];
  end: Result<StructuredOutcome> | undefined;
  wake: () => void;
  expiry: TimerHandle | undefined;
}

/** The longest time for which a poll is held open. */
export const LONG_POLL_MS = 20_000;
/** Events of a short run arrive in quick succession. Waiting this long lets them share a reply. */
const GATHER_MS = 2;
/** A subscription ends if its caller has not polled for this long. */
const IDLE_MS = 30_000;
/** Beyond this many buffered events, transient ones are dropped. */
const TRANSIENT_MAX = 1_000;

/** The owner's side of the subscriptions. */
export class Subscriptions {
  readonly #ports: Pick<Ports, 'timers' | 'random'>;
  readonly #all = new Map<string, Subscription>();

  constructor(ports: Pick<Ports, 'timers' | 'random'>) {
    this.#ports = ports;
  }

  /** Subscribes to a source, and returns its first batch. */
  open(source: EventSource): Promise<Result<EventBatch>> {
    const { timers, random } = this.#ports;
    const id = Buffer.from(random.bytes(9)).toString('base64url');
    const subscription: Subscription = {
      left: new AbortController(),
      events: [],
      end: undefined,
      wake: () => undefined,
      expiry: undefined,
    };
    this.#all.set(id, subscription);
    const onEvent = (event: RunEvent): void => {
      if (isTransient(event) && subscription.events.length >= TRANSIENT_MAX) return;
      if (subscription.events.push(event) === 1)
        timers.after(GATHER_MS, () => subscription.events.length > 0 && subscription.wake());
    };
    const finish = (end: Result<StructuredOutcome>): void => {
      subscription.end = end;
      subscription.wake();
    };
    source(onEvent, subscription.left.signal).then(finish, (thrown) =>
      finish({ ok: false, error: errorOf(thrown) }),
    );
    return this.poll(id);
  }

  /** Waits for the next batch. Fails with NODE_AWAY if the subscription has ended. */
  async poll(id: string): Promise<Result<EventBatch>> {
    const { timers } = this.#ports;
    const subscription = this.#all.get(id);
    if (!subscription) return failure('NODE_AWAY', { reason: "the run's owner has restarted" });
    subscription.expiry?.cancel();
    if (subscription.events.length === 0 && !subscription.end) {
      const woken = new Promise<void>((wake) => {
        subscription.wake = wake;
      });
      await within(timers, LONG_POLL_MS, woken);
    }
    const { events, end } = subscription;
    subscription.events = [];
    if (end) this.#all.delete(id);
    else subscription.expiry = timers.after(IDLE_MS, () => this.close(id));
    return success({ subscription: id, events, end });
  }

  /** Detaches the caller. The run continues. */
  close(id: string): void {
    const subscription = this.#all.get(id);
    this.#all.delete(id);
    subscription?.expiry?.cancel();
    subscription?.left.abort();
    subscription?.wake();
  }
}
