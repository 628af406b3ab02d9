/**
 * Checks that every request ends once, with the right value or an error code, and that a run is
 * acknowledged, or succeeds, only after its partition's log has that event. A run whose start is
 * logged finishes, whichever nodes fail. An at-most-once effect happens at most once.
 */
import { clientOfPayment } from '../workloads/runs.ts';
import type { Checker, Report } from './checker.ts';
import { LossAllowance } from './loss-allowance.ts';

export function runChecker(report: Report): Checker {
  const allowance = new LossAllowance();
  const open = new Set<string>();
  const ended = new Set<string>();
  const effects = new Map<string, number>();
  /** The runs whose start, and whose completion, a log has ever taken. */
  const started = new Set<string>();
  const completed = new Set<string>();
  /** The types of the events that the cluster has of each run. */
  const histories = new Map<string, readonly string[]>();
  return {
    observe: (fact) => {
      allowance.observe(fact);
      switch (fact.kind) {
        case 'run began':
          return void open.add(fact.run);
        case 'run logged': {
          const { runId, after, types } = fact;
          const before = histories.get(runId) ?? [];
          if (after === before.length) histories.set(runId, [...before, ...types]);
          if (types.includes('run.started')) started.add(runId);
          if (types.includes('run.completed')) completed.add(runId);
          return;
        }
        case 'run deleted':
          return void histories.delete(fact.runId);
        case 'run lost events':
          return void histories.set(
            fact.runId,
            histories.get(fact.runId)?.slice(0, fact.left) ?? [],
          );
        case 'run acknowledged':
          if (!started.has(fact.runId))
            report('runs', `${fact.client} was acknowledged before its start was logged`);
          return;
        case 'effect': {
          const times = (effects.get(fact.key) ?? 0) + 1;
          effects.set(fact.key, times);
          if (times > 1 && !allowance.coversClient(clientOfPayment(fact.key)))
            report('effects', `${fact.key} took effect ${times} times`);
          return;
        }
        case 'node ended':
          for (const run of open) if (run.startsWith(`${fact.node} `)) open.delete(run);
          return;
        case 'run ended': {
          const { run, runId, code, isRight } = fact;
          if (!open.delete(run))
            report('runs', `${run} finished ${ended.has(run) ? 'twice' : 'without starting'}`);
          ended.add(run);
          if (code === 'INTERNAL') report('runs', `${run} failed with an internal error`);
          if (code === undefined && !isRight) report('runs', `${run} returned a wrong value`);
          if (code === undefined && !completed.has(runId))
            report('runs', `${run} succeeded before its completion was logged`);
        }
      }
    },
    finish: () => {
      for (const run of open) report('runs', `${run} never finished`);
      for (const [runId, types] of histories)
        if (types.length > 0 && !types.includes('run.completed') && !allowance.covers(runId))
          report('runs', `${runId} was never resumed`);
    },
  };
}
