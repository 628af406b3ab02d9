/** What a tenant's events actor remembers of one webhook: its recent deliveries, and its previous body. */
import type { VirtualContext } from '../../cluster/index.ts';
import {
  invariant,
  LIMITS,
  type VirtualStorage,
  type WebhookDelivery,
} from '../../contracts/index.ts';

/** How a request without a delivery ID is recognised as a repeat. */
export interface RepeatRule {
  readonly bodyHash: string;
  readonly windowMs: number;
}

interface Head {
  /** The number of deliveries so far. */
  readonly count: number;
  readonly acceptedCount: number;
  readonly previous?: { readonly bodyHash: string; readonly id: string; readonly atMs: number };
}

type StoredDelivery = WebhookDelivery & { readonly seq: number };

/** Accepted deliveries have a ring of their own, so that they do not displace the rare failures, or the reverse. */
const RING_LENGTH = LIMITS.webhookDeliveries / 2;
const REASON_LENGTH = 300;
/** The reason of a delivery whose event has reached nobody. */
export const UNWANTED = 'no deployed workflow has this event in `on`, and no run waits for it';

export class DeliveryLog {
  readonly #storage: VirtualStorage;
  readonly #prefix: string;
  readonly #nowMs: number;

  constructor({ storage, clock }: VirtualContext, webhook: string) {
    invariant(storage, 'a turn has storage');
    this.#storage = storage;
    this.#prefix = `webhook/${webhook}/`;
    this.#nowMs = Math.floor(clock.wallMs());
  }

  /** Returns the event ID of the previous request, if this one repeats it. */
  repeatedId({ bodyHash, windowMs }: RepeatRule): string | undefined {
    const { previous } = this.#head;
    if (previous?.bodyHash !== bodyHash) return undefined;
    // After a failover, the clock can be behind the one that recorded the time.
    return Math.max(0, this.#nowMs - previous.atMs) < windowMs ? previous.id : undefined;
  }

  rememberBody({ bodyHash }: RepeatRule, id: string): void {
    this.#head = { ...this.#head, previous: { bodyHash, id, atMs: this.#nowMs } };
  }

  add({ reason, ...delivery }: Omit<WebhookDelivery, 'at'>): void {
    const head = this.#head;
    const { count, acceptedCount } = head;
    const isAccepted = delivery.outcome === 'accepted';
    const slot = isAccepted
      ? `accepted/${acceptedCount % RING_LENGTH}`
      : `other/${(count - acceptedCount) % RING_LENGTH}`;
    this.#storage.put(`${this.#prefix}log/${slot}`, {
      seq: count,
      at: new Date(this.#nowMs).toISOString(),
      ...delivery,
      ...(reason !== undefined && { reason: reason.slice(0, REASON_LENGTH).toWellFormed() }),
    });
    this.#head = { ...head, count: count + 1, acceptedCount: acceptedCount + Number(isAccepted) };
  }

  /** Corrects the entry of a request that had reached nobody, because a later wait has received its event. */
  markAccepted(event: { readonly name: string; readonly id: string }): void {
    const others = this.#storage.range({ prefix: `${this.#prefix}log/other/`, limit: RING_LENGTH });
    for (const [key, stored] of others) {
      const { reason, ...delivery } = stored as unknown as StoredDelivery;
      const isSame = delivery.event?.name === event.name && delivery.event.id === event.id;
      if (isSame && reason === UNWANTED)
        this.#storage.put(key, { ...delivery, outcome: 'accepted' });
    }
  }

  /** Returns the newest deliveries first. */
  recent(limit: number): readonly WebhookDelivery[] {
    return this.#storage
      .range({ prefix: `${this.#prefix}log/`, limit: LIMITS.webhookDeliveries })
      .map(([, stored]) => stored as unknown as StoredDelivery)
      .sort((a, b) => b.seq - a.seq)
      .slice(0, limit)
      .map(({ seq: _, ...delivery }) => delivery);
  }

  clear(): void {
    const limit = LIMITS.webhookDeliveries + 1;
    for (const [key] of this.#storage.range({ prefix: this.#prefix, limit }))
      this.#storage.delete(key);
  }

  get #head(): Head {
    const stored = this.#storage.get(`${this.#prefix}head`) as Head | undefined;
    return stored ?? { count: 0, acceptedCount: 0 };
  }

  set #head(head: Head) {
    this.#storage.put(`${this.#prefix}head`, head);
  }
}
