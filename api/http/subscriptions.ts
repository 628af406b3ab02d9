/** Counts and serves the subscriptions and the connections of one gateway. */

import type { Failure, Ports } from '../../contracts/index.ts';
import type { ControlClient } from '../control/client.ts';
import { HeldSockets } from './connections/held-sockets.ts';
import { serveConnection } from './connections/serve-connection.ts';
import { EventPolls } from './event-polls.ts';
import { SubscriptionCounts } from './subscription-counts.ts';
import { Delivery, type SubscriptionRequest } from './subscription-delivery.ts';

/** The limits and intervals of a gateway's subscriptions. */
export interface SubscriptionSettings {
  /** Open subscriptions of all tenants. One tenant may have half. */
  readonly limit: number;
  readonly heartbeatMs: number;
  /** A subscriber whose connection accepts nothing for this long is disconnected. */
  readonly stalledMs: number;
}

const DEFAULTS: SubscriptionSettings = { limit: 50_000, heartbeatMs: 10_000, stalledMs: 30_000 };

interface Dependencies {
  readonly node: Pick<ControlClient, 'post' | 'postFrequent'>;
  readonly ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly settings?: Partial<SubscriptionSettings> | undefined;
  /** Is called when the number of open subscriptions changes. */
  readonly onCount: (open: number) => void;
}

export class Subscriptions {
  readonly #node: Dependencies['node'];
  readonly #ports: Dependencies['ports'];
  readonly #onCount: Dependencies['onCount'];
  readonly #settings: SubscriptionSettings;
  readonly #polls: EventPolls;
  readonly #counts: SubscriptionCounts;
  #sockets: HeldSockets | undefined;

  constructor({ node, ports, settings, onCount }: Dependencies) {
    this.#node = node;
    this.#ports = ports;
    this.#onCount = onCount;
    this.#settings = { ...DEFAULTS, ...settings };
    this.#polls = new EventPolls(node, ports.timers);
    this.#counts = new SubscriptionCounts(node, ports, this.#settings.limit);
  }

  /**
   * Sends events until the connection closes or the run ends, or returns the failure that ends the subscription:
   * EVENTS_EXPIRED, TOKEN_EXPIRED, API_KEY_REFUSED, CONNECTION_CLOSED, a limit, or an unavailable node.
   */
  async serve(request: SubscriptionRequest): Promise<Failure | undefined> {
    const { tenant } = request.caller;
    const isConnection = request.connection !== undefined;
    const full = this.#counts.enter(tenant, isConnection);
    if (full) return full;
    this.#onCount(this.#counts.open);
    const delivery = new Delivery(request, this.#polls, this.#ports, this.#settings);
    try {
      return await this.#run(request, delivery);
    } finally {
      this.#counts.leave(tenant, { isConnection, wasSlow: delivery.isTooSlow });
      this.#onCount(this.#counts.open);
    }
  }

  close(): void {
    this.#counts.close();
    this.#sockets?.close();
  }

  #run(request: SubscriptionRequest, delivery: Delivery): Promise<Failure | undefined> {
    const { caller, target, connection, reauthenticate } = request;
    if (!connection) return delivery.run({ after: target.after });
    this.#sockets ??= new HeldSockets(this.#node, this.#ports.timers, this.#counts.gateway);
    return serveConnection(
      { caller, reauthenticate, ...connection },
      delivery,
      this.#sockets,
      this.#ports,
    );
  }
}
