/** Keeps the firing alerts about work, and their start times, while that work or its evaluation moves to another node. */
import type { Clock, NodeId } from '../../contracts/index.ts';
import type { StandingAlert } from '../../runtime/index.ts';

/** This covers the detection of a dead node, the failover, and the minute over which work is judged. */
export const HELD_MS = 120_000;

interface Known {
  readonly alert: StandingAlert;
  /** The monotonic time at which its node last reported it. */
  readonly reportedAtMs: number;
  /** Its node has been silent since. If that returns, it may have lost its counts, so its silence about the alert proves nothing. */
  readonly isHeld: boolean;
}

/** The name of an alert about a hot key or a circuit breaker contains its node, and so changes when the work moves. */
const subjectOf = ({ name, node }: StandingAlert): string => name.replace(node, '');

export class AlertContinuity {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #known: readonly Known[] = [];

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /**
   * Takes the alerts that `reporters` have now. Returns them in the same order with their original start times, followed by
   * the alerts of silent nodes that no other node has taken over.
   */
  update(
    reported: readonly StandingAlert[],
    reporters: readonly NodeId[],
  ): readonly StandingAlert[] {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#recent().map((each) => ({
      ...each,
      isHeld: each.isHeld || !reporters.includes(each.alert.node),
    }));
    const replaced = new Set<Known>();
    const current = reported.map((alert) => {
      const before =
        known.find((each) => each.alert.name === alert.name) ??
        known.find((each) => each.isHeld && subjectOf(each.alert) === subjectOf(alert));
      if (!before) return alert;
      replaced.add(before);
      return { ...alert, sinceMs: Math.min(alert.sinceMs, before.alert.sinceMs), isTold: true };
    });
    const held = known.filter((each) => each.isHeld && !replaced.has(each));
    const firing = current.filter(({ culprit, isTold }) => culprit && isTold);
    this.#known = [
      ...firing.map((alert) => ({ alert, reportedAtMs: nowMs, isHeld: false })),
      ...held,
    ];
    return [...current, ...held.map(({ alert }) => alert)];
  }

  /** Returns the start time of the firing alert with this name, whichever node has reported it. */
  sinceMsOf(name: string): number | undefined {
    return this.#recent().find(({ alert }) => alert.name === name)?.alert.sinceMs;
  }

  #recent(): readonly Known[] {
    const oldestMs = this.#clock.monotonicMs() - HELD_MS;
    return this.#known.filter(({ reportedAtMs }) => reportedAtMs > oldestMs);
  }
}
