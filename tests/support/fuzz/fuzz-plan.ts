/**
 * Fuzzes plan validation with plans of up to 1 MB that are designed to waste time or memory. The
 * templates of an accepted plan must resolve or be rejected, and nothing may throw.
 */

import { LIMITS, type Plan } from '../../../contracts/index.ts';
import { checkPlan } from '../../../runs/plan/plan-file.ts';
import { referencesIn, resolveReferences } from '../../../runs/plan/references.ts';
import type { Draw } from './draw.ts';
import { hostileValue, mutatedValue, textOf } from './mutate-json.ts';
import { claim, type FuzzTarget } from './run-fuzz.ts';

const FULL: Plan = {
  plan: 'full',
  input: { files: ['a.txt'], city: 'Rome' },
  steps: [
    {
      id: 'one',
      skill: 'hello',
      input: { name: 'of ${input.city}', deep: [{ a: '${input}' }] },
      retry: { attempts: 2 },
      verify: { replicas: 3, quorum: 2 },
    },
    { id: 'two', skill: 'count', forEach: { items: '${input.files}' }, input: '${item} ${index}' },
    { id: 'three', skill: 'merge', needs: ['one'], input: { of: '${steps.two[0].a["b c"]}' } },
  ],
  output: { all: '${steps.three}' },
};

/** Fragments that would stall a backtracking or quadratic parser. */
const PIECES = [
  '${',
  '}',
  '${input',
  '${input.a}',
  '.a',
  '[0]',
  '["a"]',
  '[',
  '"',
  '\\',
  '$',
  '{',
  ' ',
  '!',
  '${steps.one}',
  '${item}',
  '${steps.',
  '${input["',
  'a',
  '\ud800',
  '\u2028',
  '${${input}}',
];

/** Repeats one to four fragments up to a length of `chars`. */
function long(draw: Draw, chars: number): string {
  const piece = Array.from({ length: 1 + draw.below(4) }, () => draw.pick(PIECES)).join('');
  return (
    draw.pick(['', '${input', 'x']) +
    piece.repeat(chars / piece.length) +
    draw.pick(['', '}', '!}'])
  );
}

/** Returns a plan with hundreds of interdependent steps. */
function wide(draw: Draw): unknown {
  const count = draw.pick([100, LIMITS.planSteps, LIMITS.planSteps + 1]);
  const needed = draw.pick([1, 3, 50, 150, count]);
  const forward = draw.chance(0.2);
  const steps = Array.from({ length: count }, (_, at) => {
    const needs = Array.from({ length: Math.min(needed, at) }, (_, back) => `s${at - 1 - back}`);
    const input = draw.chance(0.5) ? { from: `\${steps.s${forward ? count - 1 : 0}}` } : at;
    return { id: `s${at}`, skill: 'hello', needs, input };
  });
  return { plan: 'wide', steps };
}

function planFor(draw: Draw): unknown {
  if (draw.chance(0.1)) return wide(draw);
  let plan: unknown = FULL;
  for (let times = draw.below(5); times > 0; times--) plan = mutatedValue(plan, draw);
  if (draw.chance(0.5)) return plan;
  // Fills up to the request size limit, with one string or many.
  const chars = draw.below(LIMITS.planBytes);
  const texts = draw.pick([1, 1, 10, 1_000]);
  const input = Array.from({ length: texts }, () => long(draw, chars / texts));
  const { steps } = FULL;
  return {
    ...FULL,
    steps: [...steps, { id: 'big', skill: 'hello', input }],
    ...(draw.chance(0.2) ? { output: input } : {}),
  };
}

export function fuzzPlan(): FuzzTarget {
  return {
    name: 'plan',
    // Validation blocks the node, including its kill switch, so it must be fast.
    slowMs: 50,
    prepare: (draw) => textOf(planFor(draw)),
    one: async (draw, text) => {
      const checked = checkPlan(JSON.parse(String(text)));
      if (!checked.ok) {
        const { code, message } = checked.error;
        claim(code === 'PLAN_INVALID', `refused with ${code}`);
        claim(message.length < 4_000, `a message of ${message.length} characters`);
        return 'refused';
      }
      const big = 'x'.repeat(draw.pick([1, 1_000_000]));
      const given = { files: [big], city: big, a: big };
      const scope = {
        input: draw.chance(0.2) ? hostileValue(draw) : given,
        item: big,
        index: 0,
        steps: { one: big, two: [{ a: { 'b c': big } }], three: big },
      };
      const filled = checked.value.steps.map(({ input }) => resolveReferences(input, scope));
      const isFilled = filled.every(({ ok }) => ok);
      const hasReferences = checked.value.steps.some(
        ({ input }) => !referencesIn(input, '').next().done,
      );
      return isFilled
        ? `accepted, ${hasReferences ? 'filled in' : 'plain'}`
        : 'accepted, not to be filled in';
    },
  };
}
