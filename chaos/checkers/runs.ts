/**
 * Checks that every run finishes once, with the right value or an error code, and succeeds only
 * after its completion is journaled. A run whose start is journaled finishes even if its node
 * fails. An at-most-once effect happens at most once.
 */
import type { Checker, Report } from './checker.ts';

export function runChecker(report: Report): Checker {
  const open = new Set<string>();
  const ended = new Set<string>();
  const effects = new Map<string, number>();
  /** The streams of runs whose completion is journaled. */
  const recorded = new Set<string>();
  /** Runs that are journaled as started but not completed, by node. */
  const unfinished = new Map<string, Set<string>>();
  const record = (node: string, type: string, stream: string): void => {
    const [name = ''] = node.split('#');
    const own = unfinished.get(name) ?? new Set();
    unfinished.set(name, own);
    if (type === 'run.started') own.add(stream);
    if (type === 'run.completed' || type === 'run.moved') own.delete(stream);
  };
  return {
    observe: (fact) => {
      if (fact.kind === 'run began') open.add(fact.run);
      if (fact.kind === 'journaled' && fact.type === 'run.completed') recorded.add(fact.stream);
      // A run that the journal lost counts as never started. Each incarnation rereads its journal.
      if (fact.kind === 'journal reading') unfinished.delete(fact.node.split('#')[0] ?? '');
      if (fact.kind === 'journaled' || fact.kind === 'journal found')
        record(fact.node, fact.type, fact.stream);
      if (fact.kind === 'effect') {
        const times = (effects.get(fact.key) ?? 0) + 1;
        effects.set(fact.key, times);
        if (times > 1) report('effects', `${fact.key} took effect ${times} times`);
      }
      if (fact.kind === 'node ended') {
        for (const run of open) if (run.startsWith(`${fact.node} `)) open.delete(run);
      }
      if (fact.kind !== 'run ended') return;
      const { run, code, isRight } = fact;
      if (!open.delete(run))
        report('runs', `${run} finished ${ended.has(run) ? 'twice' : 'without starting'}`);
      ended.add(run);
      if (code === 'INTERNAL') report('runs', `${run} failed with an internal error`);
      if (code === undefined && !isRight) report('runs', `${run} returned a wrong value`);
      if (code === undefined && !recorded.has(`run/${fact.runId}`)) {
        report('runs', `${run} succeeded before its completion was journaled`);
      }
    },
    finish: () => {
      for (const run of open) report('runs', `${run} never finished`);
      for (const [node, runs] of unfinished)
        for (const run of runs)
          if (!recorded.has(run)) report('runs', `${run} of ${node} was never resumed`);
    },
  };
}
