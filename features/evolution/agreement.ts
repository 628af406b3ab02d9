/** The rules by which the workers of several operators confirm a version's outputs. */

import { hashOf, refusalByWorkers } from '../../actors/index.ts';
import type { SkillPackage } from '../../contracts/index.ts';
import type { ScoringWorker } from './host.ts';
import type { Mark } from './scorer.ts';

/** Returns why the connected workers cannot score a skill. */
export function whyNotOnWorkers(
  skill: SkillPackage,
  workers: readonly ScoringWorker[],
): string | undefined {
  const refusal = refusalByWorkers(skill);
  if (refusal) return refusal.error.message;
  const operators = [...new Set(workers.map(({ operator }) => operator))];
  if (operators.length > 1) return undefined;
  const found = operators.length === 0 ? 'none is connected' : `only ${operators[0]} has any`;
  return `--workers needs the workers of at least two operators, but ${found}; see \`skein workers\``;
}

const outputsIn = (marks: readonly Mark[]) =>
  marks.flatMap(({ result }) => (result.error ? [] : [result]));

/** Counts the outputs that the workers of each operator have confirmed. */
export function confirmationsIn(marks: readonly Mark[]): Readonly<Record<string, number>> {
  const all = outputsIn(marks).flatMap(({ confirmedBy }) => confirmedBy);
  const byOperator = Map.groupBy(all.sort(), (operator) => operator);
  return Object.fromEntries([...byOperator].map(([operator, { length }]) => [operator, length]));
}

/** Returns the smallest number of executions that have agreed on an output. */
export const fewestAgreeing = (marks: readonly Mark[], wanted: number): number =>
  outputsIn(marks).reduce((fewest, { executions }) => Math.min(fewest, executions), wanted);

/**
 * Returns the marks whose outputs come from the node alone. A worker's output is never among them,
 * because it counts only if the other sampled operators or the node got the same.
 */
export const unconfirmedIn = (marks: readonly Mark[]): readonly Mark[] =>
  marks.filter(({ result }) => !result.error && result.confirmedBy.length === 0);

/** Takes the confirmations of repeated calls that have returned the same output. Verdicts stay as they are. */
export function withConfirmations(
  marks: readonly Mark[],
  repeated: readonly Mark[],
): readonly Mark[] {
  const again = new Map(repeated.map(({ example, result }) => [example, result]));
  return marks.map((mark) => {
    const [first, second] = [mark.result, again.get(mark.example)];
    if (first.error || !second || second.error) return mark;
    return hashOf(first.output) === hashOf(second.output) ? { ...mark, result: second } : mark;
  });
}
