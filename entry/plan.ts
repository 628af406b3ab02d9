/**
 * `skein/plan`: write plans in TypeScript. Each step has the types of its skill, so a wrong input
 * or a reference to a missing output field does not compile. The result is the same plan that YAML
 * would describe.
 */

import type { Plan, Step } from '../contracts/index.ts';
import { stringifyJson } from '../contracts/values/stringify-json.ts';
import { branchesOnPlaceholders } from '../runs/plan/builder/branches.ts';
import { Placeholders } from '../runs/plan/builder/placeholders.ts';

/** The type of a skill: its default export, or `Handler` from its `skill-types.d.ts`. */
type Work = (input: never, ctx: never) => unknown;
/** The input type of a skill's handler. */
type InputOf<W> = W extends (input: infer I, ...rest: never[]) => unknown ? I : never;
/** The awaited output type of a skill's handler. */
type OutputOf<W> = W extends (...args: never[]) => infer O ? Awaited<O> : never;

declare const later: unique symbol;
/**
 * A typed reference to a value that exists only at run time, such as a step's output or one of its
 * fields. Pass it as input, or put it in a template string: `Hello, ${user.name}`. It cannot be
 * used in arithmetic or in an `if`.
 */
export type Later<T> = { readonly [later]: T } & (T extends object
  ? { readonly [K in keyof T]-?: Later<T[K]> }
  : unknown);
/** A literal value, a `Later` reference, or an object or array that mixes the two. */
export type Given<T> =
  T | Later<T> | (T extends object ? { readonly [K in keyof T]: Given<T[K]> } : never);

/**
 * The optional settings of a step, as in YAML: `retry`, `needs`, `when`, `undo`, `verify`, `place`
 * and others.
 */
export type StepTerms = Omit<Step, 'id' | 'skill' | 'input' | 'forEach'>;

/** The helpers that the `steps` function of a plan receives. */
export interface PlanParts<I> {
  /** A reference to the input of the run. */
  readonly input: Later<I>;
  /**
   * Adds a step that calls a skill once. A step waits for the steps whose outputs it references.
   * @returns a reference to its output
   * @example
   * const tea = step<Price>('tea', './price', { item: 'tea' }, { retry: { attempts: 3 } });
   */
  readonly step: <W extends Work>(
    id: string,
    skill: string,
    input: Given<InputOf<W>>,
    terms?: StepTerms,
  ) => Later<OutputOf<W>>;
  /**
   * Adds a step that calls a skill once per item, with at most `inFlight` (default 8) concurrent
   * calls.
   * @returns a reference to the outputs, in item order
   * @example
   * const prices = each<Price, string>('prices', './price', input.items, (item) => ({ item }));
   */
  readonly each: <W extends Work, T>(
    id: string,
    skill: string,
    items: Given<readonly T[]>,
    input: (item: Later<T>, index: Later<number>) => Given<InputOf<W>>,
    terms?: StepTerms & { readonly inFlight?: number },
  ) => Later<readonly OutputOf<W>[]>;
}

/** The definition of a plan. `steps` declares the steps and returns the output of the run. */
export interface PlanTerms<I> extends Omit<Plan, 'plan' | 'input' | 'steps' | 'output'> {
  /** The default input. The caller's input overrides it. */
  readonly input?: I;
  /** Declares the steps, and returns the plan's output. It runs once, when the plan is built. */
  readonly steps: (parts: PlanParts<I>) => unknown;
}

/**
 * Builds a plan. Export it as the file's default export and run the file with `skein run`. `steps`
 * runs once, when the file is loaded, and only declares the steps; no skill is called then. If it
 * branches on a `Later` reference, the process emits a `SkeinPlanWarning`.
 * @example
 * export default plan('order', {
 *   input: { item: 'tea' },
 *   steps: ({ input, step }) => {
 *     const quote = step<Price>('quote', './price', { item: input.item });
 *     return step<Order>('buy', './order', { amount: quote.price });
 *   },
 * });
 */
export function plan<I>(name: string, { steps: make, input, ...terms }: PlanTerms<I>): Plan {
  const steps: object[] = [];
  const placeholders = new Placeholders();
  const add = (step: object, id: string): never => {
    steps.push(step);
    return placeholders.root(`steps.${id}`);
  };
  const output = make({
    input: placeholders.root('input'),
    step: (id, skill, given, more) => add({ id, skill, input: given, ...more }, id),
    each: (id, skill, items, given, { inFlight, ...more } = {}) => {
      const forEach = { items, ...(inFlight === undefined ? {} : { inFlight }) };
      const of = given(placeholders.root('item'), placeholders.root('index'));
      return add({ id, skill, forEach, input: of, ...more }, id);
    },
  });
  // Serializing turns each reference into its `${…}` text.
  const fields = { plan: name, input, ...terms, steps, output };
  const built = JSON.parse(JSON.stringify(fields)) as Plan;
  const [tested, unused] = [branchesOnPlaceholders(make), placeholders.dropped()];
  // Arithmetic on a placeholder gives NaN, which the warning explains better.
  if (tested.length + unused.length > 0) warnOfLostLogic(name, tested, unused);
  else refuseLostValue(name, fields);
  return built;
}

function refuseLostValue(name: string, fields: object): void {
  const json = stringifyJson(fields);
  if (!json.ok)
    throw new TypeError(
      `Plan ${name} has ${json.found} at ${json.pointer}, which is not JSON data.`,
    );
}

/** A branch also leaves an unused field, so unused fields are reported only if no branch was found. */
function warnOfLostLogic(name: string, tested: readonly string[], unused: readonly string[]): void {
  const finding =
    tested.length > 0
      ? `branches on ${tested.join(', ')}`
      : `reads ${unused.join(', ')} without passing it to a step or to the output`;
  process.emitWarning(
    `Plan ${name} ${finding}. While the plan is built, that is a placeholder and not the value, so a condition or calculation on it is not part of the plan and will not run. Put the condition in a step's \`when\`, or write a workflow (skein/workflow).`,
    { type: 'SkeinPlanWarning', code: 'SKEIN_PLAN_PLACEHOLDER' },
  );
}

/**
 * Returns the path of a reference, for use in a step's `when` condition.
 * @example
 * step<Order>('buy', './order', { amount: quote.price }, { when: `${path(quote.price)} < 10` });
 */
export const path = (value: Later<unknown>): string => String(value).slice(2, -1);
