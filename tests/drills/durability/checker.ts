/** Judges a history. This is a pure function of what the clients and the payment service logged. */
import { isDeepStrictEqual } from 'node:util';
import {
  type Answer,
  acknowledgementsIn,
  byKey,
  DETAILS,
  type Entry,
  entriesOf,
  type FinalRead,
  isFinished,
  type Order,
  type Payment,
  type RunView,
} from './history.ts';

export type Rule =
  | 'run-lost'
  | 'run-unreadable'
  | 'run-unfinished'
  | 'detail-missing'
  | 'two-run-ids'
  | 'two-outcomes'
  | 'failure-unexpected'
  | 'effect-repeated'
  | 'effect-missing'
  | 'effect-unordered'
  | 'output-wrong'
  | 'refusal-not-retryable'
  | 'never-acknowledged'
  | 'nothing-succeeded';

export interface Violation {
  readonly rule: Rule;
  readonly key: string;
  readonly what: string;
}

/** A fault may fail a run only by leaving it unknown whether a payment was made. */
const EXPECTED_FAILURES: readonly unknown[] = ['EFFECT_UNKNOWN', 'DELEGATION_UNKNOWN'];

type Finding = readonly [rule: Rule, what: string];

/** `nodes` names the nodes at which every acknowledged run must be readable at the end. */
export function check(history: readonly Entry[], nodes: readonly string[]): readonly Violation[] {
  const violations = [...byKey(history)].flatMap(([key, entries]) =>
    [...checkKey(entries, nodes)].map(([rule, what]): Violation => ({ rule, key, what })),
  );
  // A cluster that fails every run would satisfy all other rules.
  if (!viewsIn(history).some(({ state }) => state === 'succeeded'))
    violations.push({ rule: 'nothing-succeeded', key: '*', what: 'no run succeeded' });
  return violations;
}

/** Returns every state of a run that a client saw. */
export const viewsIn = (entries: readonly Entry[]): readonly RunView[] => [
  ...acknowledgementsIn(entries),
  ...entriesOf(entries, 'read').flatMap(({ run }) => (run.kind === 'ok' ? [run.value] : [])),
];

function* checkKey(entries: readonly Entry[], nodes: readonly string[]): Iterable<Finding> {
  const [order] = entriesOf(entries, 'order');
  const payments = entriesOf(entries, 'payment');
  for (const { step, id } of payments)
    if (!order?.steps.includes(step))
      yield ['effect-unordered', `no client ordered payment ${id} of step ${step}`];
  if (!order) return;

  for (const { node, answer } of entriesOf(entries, 'submission'))
    if (answer.kind === 'refused' && !answer.retryable)
      yield ['refusal-not-retryable', `${node} answered ${describe(answer)}`];
  yield* checkOutcome(order, viewsIn(entries), payments);

  if (acknowledgementsIn(entries).length === 0)
    return yield ['never-acknowledged', 'no node accepted the key, even after the faults'];
  const reads = nodes.map((node) => entriesOf(entries, 'read').findLast((it) => it.node === node));
  if (reads.every((read) => read?.run.kind === 'refused' && read.run.status === 404))
    return yield ['run-lost', 'the run was acknowledged, and no node has it'];
  for (const [at, read] of reads.entries())
    if (read) yield* checkRead(order, read);
    else yield ['run-unreadable', `${nodes[at]} was not asked`];
}

function* checkOutcome(
  { steps }: Order,
  views: readonly RunView[],
  payments: readonly Payment[],
): Iterable<Finding> {
  const ids = new Set(views.map(({ id }) => id));
  if (ids.size > 1) yield ['two-run-ids', [...ids].join(' and ')];

  const outcomes = views
    .filter(isFinished)
    .map(({ state, code, output }) => ({ state, code, output }));
  const other = outcomes.find((outcome) => !isDeepStrictEqual(outcome, outcomes[0]));
  if (other) yield ['two-outcomes', `${JSON.stringify(outcomes[0])} and ${JSON.stringify(other)}`];

  const failed = outcomes.find(({ code }) => code && !EXPECTED_FAILURES.includes(code));
  if (failed) yield ['failure-unexpected', `the run ended with ${failed.code}`];

  const succeeded = outcomes.find(({ state }) => state === 'succeeded');
  for (const step of steps) {
    const paid = payments.filter((payment) => payment.step === step).map(({ id }) => id);
    if (paid.length > 1) yield ['effect-repeated', `step ${step} paid ${paid.join(' and ')}`];
    if (!succeeded) continue;
    const reported = (succeeded.output as Readonly<Record<string, unknown>> | undefined)?.[step];
    if (paid.length === 0) yield ['effect-missing', `the run succeeded without paying ${step}`];
    else if (!paid.some((id) => id === reported))
      yield ['output-wrong', `step ${step} paid ${paid[0]}, and the output has ${reported}`];
  }
}

function* checkRead({ steps }: Order, { node, run, details }: FinalRead): Iterable<Finding> {
  if (run.kind !== 'ok') return yield ['run-unreadable', `${node} answered ${describe(run)}`];
  const { state } = run.value;
  if (!isFinished(run.value)) return yield ['run-unfinished', `the run is ${state} at ${node}`];
  // A run can fail before any of its calls has a result.
  const leastCalls = state === 'succeeded' ? steps.length : 0;
  const least = { calls: leastCalls, plan: steps.length, receipt: 1, trace: 1 };
  for (const detail of DETAILS) {
    const answer = details[detail];
    if (answer?.kind !== 'ok')
      yield ['detail-missing', `/${detail} at ${node}: ${answer ? describe(answer) : 'not read'}`];
    else if (answer.value < least[detail])
      yield [
        'detail-missing',
        `/${detail} at ${node}: ${answer.value} items, expected at least ${least[detail]}`,
      ];
  }
}

export const describe = (answer: Exclude<Answer<unknown>, { kind: 'ok' }>): string =>
  answer.kind === 'refused' ? `${answer.status} ${answer.code}` : `nothing (${answer.why})`;
