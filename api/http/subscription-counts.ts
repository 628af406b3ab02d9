/** Counts and limits the subscriptions of a gateway, and reports them to a node for its metrics. */
import {
  type Failure,
  failure,
  type Ports,
  type Timers,
  tenantOverload,
} from '../../contracts/index.ts';
import type { SubscriptionReport } from '../../runtime/index.ts';
import type { ControlClient } from '../control/client.ts';

/** A change is reported after this delay, together with those that follow it. */
const REPORT_DELAY_MS = 250;
/** The report is repeated while subscriptions are open, because a node expires it. */
const REPORT_EVERY_MS = 10_000;

export class SubscriptionCounts {
  /** Names this gateway. No other has the same name, and none had it before. */
  readonly gateway: string;
  readonly #node: Pick<ControlClient, 'post'>;
  readonly #timers: Timers;
  readonly #limit: number;
  readonly #byTenant = new Map<string, number>();
  #open = 0;
  #connections = 0;
  #slow = 0;
  #refused = 0;
  #next: { readonly delayMs: number; readonly timer: ReturnType<Timers['after']> } | undefined;
  #isClosed = false;

  /** One tenant may use half of `limit`. */
  constructor(
    node: Pick<ControlClient, 'post'>,
    { timers, random }: Pick<Ports, 'timers' | 'random'>,
    limit: number,
  ) {
    this.gateway = Buffer.from(random.bytes(8)).toString('hex');
    this.#node = node;
    this.#timers = timers;
    this.#limit = limit;
  }

  get open(): number {
    return this.#open;
  }

  /** Fails with OVERLOADED. */
  enter(tenant: string, isConnection: boolean): Failure | undefined {
    this.#reportIn(REPORT_DELAY_MS);
    const full = this.#refusal(tenant);
    if (full) this.#refused++;
    else this.#add(tenant, 1, isConnection);
    return full;
  }

  leave(
    tenant: string,
    { isConnection, wasSlow }: { readonly isConnection: boolean; readonly wasSlow: boolean },
  ): void {
    this.#add(tenant, -1, isConnection);
    if (wasSlow) this.#slow++;
    this.#reportIn(REPORT_DELAY_MS);
  }

  close(): void {
    this.#isClosed = true;
    this.#next?.timer.cancel();
  }

  #refusal(tenant: string): Failure | undefined {
    const limit = Math.ceil(this.#limit / 2);
    if ((this.#byTenant.get(tenant) ?? 0) >= limit)
      return tenantOverload(tenant, limit, 'subscriptions on this gateway');
    if (this.#open < this.#limit) return undefined;
    return failure('OVERLOADED', { reason: `the gateway has ${this.#limit} open subscriptions` });
  }

  #add(tenant: string, change: number, isConnection: boolean): void {
    const count = (this.#byTenant.get(tenant) ?? 0) + change;
    if (count === 0) this.#byTenant.delete(tenant);
    else this.#byTenant.set(tenant, count);
    this.#open += change;
    if (isConnection) this.#connections += change;
  }

  #reportIn(delayMs: number): void {
    if (this.#isClosed || (this.#next && this.#next.delayMs <= delayMs)) return;
    this.#next?.timer.cancel();
    this.#next = { delayMs, timer: this.#timers.after(delayMs, () => this.#report()) };
  }

  #report(): void {
    const report: SubscriptionReport = {
      gateway: this.gateway,
      open: this.#open,
      connections: this.#connections,
      slow: this.#slow,
      refused: this.#refused,
    };
    this.#slow = 0;
    this.#refused = 0;
    this.#next = undefined;
    if (this.#open > 0) this.#reportIn(REPORT_EVERY_MS);
    // A lost report costs only the accuracy of a metric.
    this.#node.post('/v1/subscriptions', report).catch(() => undefined);
  }
}
