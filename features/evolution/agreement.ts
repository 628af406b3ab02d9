/** The rules by which the workers of several operators confirm a version's outputs. */

import { refusalByWorkers } from '../../actors/index.ts';
import { counted, type SkillPackage } from '../../contracts/index.ts';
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
 * A worker's output counts only if the other sampled operators or the node got the same. An output
 * that no worker has confirmed comes from the node alone, which is not what the user asked for.
 */
export function whyNotAgreed(marks: readonly Mark[]): string | undefined {
  const alone = outputsIn(marks).filter(({ confirmedBy }) => confirmedBy.length === 0).length;
  return alone === 0 ? undefined : `no worker confirmed ${counted(alone, 'output')}`;
}
