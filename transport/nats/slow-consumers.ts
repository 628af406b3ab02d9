/**
 * Counts the slow consumers that a NATS server disconnects, and logs at most one error a second.
 */
import type { Clock, Log } from '../../contracts/index.ts';

/** How often NATS has disconnected a client that read too slowly. */
export interface SlowConsumerCount {
  readonly count: number;
  /** The wall-clock time of the latest disconnect, or null if there has been none. */
  readonly lastAtMs: number | null;
  /** The connection name (node and thread) of the latest slow consumer. */
  readonly last?: string;
}

/** Extracts the name from `"v3.4.0:nats.js:n2/gossip" - Slow Consumer Detected`. nats-server 2.10.27 logs none. */
const NAME = /"(?:[^":]*:)*([^":]+)" - Slow Consumer/;

const ALARM_MS = 1_000;

export class SlowConsumers {
  readonly #clock: Clock;
  readonly #log: Log;
  #count = 0;
  #lastAtMs: number | null = null;
  #last: string | undefined;
  #alarmedAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  add(what: string): void {
    this.#count++;
    this.#lastAtMs = this.#clock.wallMs();
    this.#last = NAME.exec(what)?.[1];
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#alarmedAtMs < ALARM_MS) return;
    this.#alarmedAtMs = nowMs;
    this.#log.error('NATS cut off a slow consumer; its unread messages are lost', {
      what: what.slice(0, 200),
      total: this.#count,
    });
  }

  seen(): SlowConsumerCount {
    const last = this.#last === undefined ? {} : { last: this.#last };
    return { count: this.#count, lastAtMs: this.#lastAtMs, ...last };
  }
}
