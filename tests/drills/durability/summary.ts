/** Computes the figures of a history: counts, error codes, and the stalls after each fault. */
import { describe, type Violation, viewsIn } from './checker.ts';
import {
  acknowledgementsIn,
  byKey,
  type Entry,
  entriesOf,
  type FaultStart,
  isFinished,
} from './history.ts';

type Tally = Readonly<Record<string, number>>;

export interface Stall extends Omit<FaultStart, 'type'> {
  /** The longest time from a key's first request to its first acknowledgement, retries included. */
  readonly acknowledgementMs: number;
  /** The longest time that an acknowledged run took to make its next payment, less its sleep. */
  readonly progressMs: number;
}

export interface Summary {
  readonly keys: number;
  readonly requests: number;
  readonly acknowledgedKeys: number;
  readonly payments: number;
  /** Keys by the last outcome that a client saw. */
  readonly outcomes: Tally;
  /** Submissions that were not acknowledged, by their error. */
  readonly errors: Tally;
  /** Keys by the rule that they violate. */
  readonly violations: Tally;
  readonly stalls: readonly Stall[];
}

export function summarise(history: readonly Entry[], violations: readonly Violation[]): Summary {
  const keys = [...byKey(history).values()];
  const submissions = entriesOf(history, 'submission');
  const outcomes = keys.flatMap((entries) => viewsIn(entries).findLast(isFinished) ?? []);
  const distinct = new Map(violations.map(({ rule, key }) => [`${rule} ${key}`, rule]));
  return {
    keys: entriesOf(history, 'order').length,
    requests: submissions.length,
    acknowledgedKeys: keys.filter((entries) => acknowledgementsIn(entries).length > 0).length,
    payments: entriesOf(history, 'payment').length,
    outcomes: tally(outcomes.map(({ state, code }) => code ?? state)),
    errors: tally(
      submissions.flatMap(({ answer }) => (answer.kind === 'ok' ? [] : describe(answer))),
    ),
    violations: tally([...distinct.values()]),
    stalls: stallsOf(entriesOf(history, 'fault'), keys.flatMap(waitsOf)),
  };
}

interface Wait {
  readonly of: 'acknowledgement' | 'progress';
  readonly fromMs: number;
  readonly toMs: number;
}

function waitsOf(entries: readonly Entry[]): readonly Wait[] {
  const [order] = entriesOf(entries, 'order');
  const first = entriesOf(entries, 'submission').find(({ answer }) => answer.kind === 'ok');
  if (!order || !first) return [];
  const waits: Wait[] = [{ of: 'acknowledgement', fromMs: order.atMs, toMs: first.atMs }];
  let fromMs = first.atMs;
  for (const step of order.steps) {
    const payment = entriesOf(entries, 'payment').find((each) => each.step === step);
    if (!payment) break;
    waits.push({ of: 'progress', fromMs, toMs: payment.atMs });
    fromMs = payment.atMs + order.sleepMs;
  }
  return waits;
}

/** A wait counts for every fault whose period it overlaps. The period ends with the next fault. */
function stallsOf(faults: readonly FaultStart[], waits: readonly Wait[]): readonly Stall[] {
  return faults.map(({ kind, target, atMs }, at) => {
    const endMs = faults[at + 1]?.atMs ?? Number.POSITIVE_INFINITY;
    const longest = (of: Wait['of']): number =>
      waits
        .filter((wait) => wait.of === of && wait.toMs > atMs && wait.fromMs < endMs)
        .reduce((most, { fromMs, toMs }) => Math.max(most, toMs - Math.max(fromMs, atMs)), 0);
    return {
      kind,
      target,
      atMs,
      acknowledgementMs: longest('acknowledgement'),
      progressMs: longest('progress'),
    };
  });
}

function tally(names: readonly string[]): Tally {
  const counts: Record<string, number> = {};
  for (const name of names.toSorted()) counts[name] = (counts[name] ?? 0) + 1;
  return counts;
}
