/**
 * Checks that only a partition's latest owner writes to its log, and that after healing each
 * partition has one owner. One key gives one run and one signal. Every node returns every
 * acknowledged run, with the outcome that its clients received.
 */
import type { Checker, Report } from './checker.ts';
import { LossAllowance } from './loss-allowance.ts';

export function partitionChecker(report: Report): Checker {
  const allowance = new LossAllowance();
  /** The run that each client was first told of, as its run ID and correlation ID. */
  const runOfClient = new Map<string, string>();
  const correlations = new Map<string, string>();
  const outcomes = new Map<string, string>();
  const signalled = new Map<string, Set<string>>();
  const violated = (invariant: 'one run' | 'durability', runId: string, what: string): void => {
    if (!allowance.covers(runId)) report(invariant, what);
  };
  /** Returns the value that was seen first, if this one differs from it. */
  const otherThan = (seen: Map<string, string>, key: string, value: string): string | undefined => {
    const first = seen.get(key) ?? value;
    seen.set(key, first);
    return first === value ? undefined : first;
  };
  const checkOutcome = (runId: string, outcome: string): void => {
    const first = otherThan(outcomes, runId, outcome);
    if (first) violated('durability', runId, `${runId} ended with ${first} and with ${outcome}`);
  };
  return {
    observe: (fact) => {
      allowance.observe(fact);
      switch (fact.kind) {
        case 'stale append':
          return report(
            'partitions',
            `${fact.node} wrote to partition ${fact.partition} after another claim`,
          );
        case 'partition owners':
          if (fact.nodes.length !== 1)
            report('partitions', `partition ${fact.partition} has ${fact.nodes.length} owners`);
          return;
        case 'run acknowledged': {
          const { client, runId, correlationId } = fact;
          const run = `${runId} (${correlationId})`;
          const first = otherThan(runOfClient, client, run);
          if (first) violated('one run', runId, `${client} started ${first} and ${run}`);
          else correlations.set(runId, correlationId);
          return;
        }
        case 'outcome received':
          return checkOutcome(fact.runId, fact.outcome);
        case 'signal acknowledged':
          return void signalled.set(
            fact.runId,
            (signalled.get(fact.runId) ?? new Set<string>()).add(fact.key),
          );
        case 'run unreadable':
          return violated(
            'durability',
            fact.runId,
            `${fact.node} cannot read ${fact.runId}: ${fact.reason}`,
          );
        case 'run read': {
          const { node, runId, correlationId, outcome, signals } = fact;
          checkOutcome(runId, outcome);
          if (otherThan(correlations, runId, correlationId))
            violated('one run', runId, `${node} has another run than the acknowledged ${runId}`);
          if (new Set(signals).size < signals.length)
            violated('one run', runId, `${runId} received one signal twice`);
          for (const key of signalled.get(runId) ?? [])
            if (!signals.includes(key))
              violated('durability', runId, `${runId} lacks the acknowledged signal ${key}`);
        }
      }
    },
    finish: () => undefined,
  };
}
