/**
 * Checks that a supervisor restarts exactly the children in its scope, and gives up exactly when
 * the restart intensity is exceeded.
 */
import { FLAKY_INTENSITY } from '../workloads/flaky-supervisors.ts';
import type { Checker, Report } from './checker.ts';

interface Group {
  readonly scope: string;
  readonly children: number;
  failuresMs: number[];
  /** The number of starts still expected for each child index. */
  readonly due: Map<number, number>;
  /** The restart intensity was exceeded, so the supervisor must give up. */
  isExhausted: boolean;
  hasEnded: boolean;
}

export function restartChecker(report: Report): Checker {
  const groups = new Map<string, Group>();
  return {
    observe: (fact, nowMs) => {
      if (fact.kind === 'group began') {
        const { scope, children } = fact;
        const due = new Map(Array.from({ length: children }, (_, place) => [place, 1]));
        const group = { scope, children, due, failuresMs: [] };
        groups.set(fact.group, { ...group, isExhausted: false, hasEnded: false });
      }
      if (fact.kind === 'node ended') {
        for (const [name, group] of groups) {
          if (name.startsWith(`${fact.node} `)) group.hasEnded = true;
        }
      }
      if (fact.kind === 'child started') {
        const group = groups.get(fact.group);
        if (group && !takeStart(group, fact.place)) {
          report('restarts', `child ${fact.place} of ${fact.group} was started without a reason`);
        }
      }
      if (fact.kind === 'child failed') {
        const group = groups.get(fact.group);
        if (group) fail(group, fact.place, nowMs);
      }
      if (fact.kind === 'group gave up') {
        const group = groups.get(fact.group);
        if (!group) return;
        group.hasEnded = true;
        if (!group.isExhausted) {
          const count = group.failuresMs.length;
          report('restarts', `${fact.group} gave up after ${count} failures in its window`);
        }
      }
    },
    finish: () => {
      for (const [name, { isExhausted, hasEnded, due }] of groups) {
        if (hasEnded) continue;
        if (isExhausted) report('restarts', `${name} did not give up`);
        else if (due.size > 0) report('restarts', `${name} did not restart ${[...due.keys()]}`);
      }
    },
  };
}

function takeStart({ due }: Group, place: number): boolean {
  const left = due.get(place);
  if (left === undefined) return false;
  if (left > 1) due.set(place, left - 1);
  else due.delete(place);
  return true;
}

function fail(group: Group, place: number, nowMs: number): void {
  // The child is already being restarted for a sibling's failure, so its own failure does not
  // count.
  if (group.scope === 'resume' || group.due.has(place)) return;
  const { maxRestarts, windowMs } = FLAKY_INTENSITY;
  group.failuresMs = [...group.failuresMs.filter((atMs) => nowMs - atMs < windowMs), nowMs];
  if (group.failuresMs.length > maxRestarts) {
    group.isExhausted = true;
    return;
  }
  for (let other = 0; other < group.children; other++) {
    const isAffected =
      other === place ||
      group.scope === 'one-for-all' ||
      (group.scope === 'rest-for-one' && other > place);
    if (isAffected) group.due.set(other, (group.due.get(other) ?? 0) + 1);
  }
}
