/** Tracks which workers, and which of their operators, get no calls of one skill for a while. */
import { keepNewest, type Ports } from '../../contracts/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import type { ConnectedWorker } from './protocol.ts';

interface Standing {
  /** The failures since the last success. */
  failures: number;
  untilMs: number;
  reason: string | undefined;
}

/** The length of a suspension doubles with each failure in a row. */
const PENALTY = { minMs: 1_000, maxMs: 300_000, jitterRatio: 0.2 };
/** More failures in a row suspend the operator, which could otherwise send in new workers for ever. */
const OPERATOR_FAILURES_MAX = 4;
const TRACKED_MAX = 100_000;

export class Suspensions {
  readonly #ports: Pick<Ports, 'clock' | 'random'>;
  /** By the ID of a worker or the name of an operator. */
  readonly #standings = new Map<string, Standing>();

  constructor(ports: Pick<Ports, 'clock' | 'random'>) {
    this.#ports = ports;
  }

  has({ node, operator }: ConnectedWorker, nowMs: number): boolean {
    const untilMs = (party: string): number => this.#standings.get(party)?.untilMs ?? 0;
    return untilMs(node) > nowMs || untilMs(operator) > nowMs;
  }

  /** Returns the reason for the latest suspension, even if it has ended. */
  reasonOf({ node, operator }: ConnectedWorker): string | undefined {
    return this.#standings.get(node)?.reason ?? this.#standings.get(operator)?.reason;
  }

  /** It does not shorten a suspension. */
  suspend({ node }: ConnectedWorker, forMs: number, reason: string): void {
    const standing = this.#standingOf(node);
    const untilMs = this.#ports.clock.monotonicMs() + forMs;
    if (untilMs >= standing.untilMs) Object.assign(standing, { untilMs, reason });
  }

  failed({ node, operator }: ConnectedWorker, reason: string): void {
    const { clock, random } = this.#ports;
    const nowMs = clock.monotonicMs();
    const penalise = (standing: Standing, allowed: number): void => {
      // One lost connection ends many calls at once, and must count as one failure.
      if (standing.untilMs > nowMs || ++standing.failures <= allowed) return;
      const forMs = backoffDelayMs(PENALTY, standing.failures - allowed, random);
      Object.assign(standing, { untilMs: nowMs + forMs, reason });
    };
    penalise(this.#standingOf(node), 0);
    penalise(this.#standingOf(operator), OPERATOR_FAILURES_MAX);
  }

  succeeded({ node, operator }: ConnectedWorker): void {
    for (const party of [node, operator]) {
      const standing = this.#standings.get(party);
      if (standing) standing.failures = 0;
    }
  }

  #standingOf(party: string): Standing {
    const standing = this.#standings.get(party) ?? { failures: 0, untilMs: 0, reason: undefined };
    keepNewest(this.#standings, party, standing, TRACKED_MAX);
    return standing;
  }
}
