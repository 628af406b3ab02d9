import { createHash } from 'node:crypto';
import canonicalize from 'canonicalize';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { SkillManifest } from '../../../contracts/index.ts';
import { checkPlan } from '../../../runs/plan/plan-file.ts';
import { planFor, rulePlanner } from '../../../runs/plan/planner.ts';
import { resolveReferences } from '../../../runs/plan/references.ts';
import { loadBuiltIns } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const skill = (name: string, description: string): SkillManifest => ({
  name,
  version: '1.0.0',
  description,
  input: true,
  output: true,
});
const SKILLS = [
  skill('http_call', 'Makes one HTTP request.'),
  skill('json_transform', 'Picks, filters and sums JSON values.'),
  skill('hello', 'Greets someone by name.'),
];
const hash = (value: unknown) =>
  createHash('sha256')
    .update(canonicalize(value) ?? '')
    .digest('hex');

const builtIns = (await loadBuiltIns()).map((each) => valueIn(each).manifest);

async function warningsOf(goal: string, skills: readonly SkillManifest[]) {
  return valueIn(await rulePlanner.plan({ goal, skills, experience: [] })).warnings;
}

describe('the rule-based planner', () => {
  it.each([
    ['wait for 2s', 'sleep', { for: '2s' }],
    ['wait 2s', 'sleep', { for: '2s' }],
    ['sleep 500ms', 'sleep', { for: '500ms' }],
    ['wait for 3 minutes', 'sleep', { for: '3m' }],
    ['wait for "go"', 'signal', { name: 'go' }],
    ['wait for the signal "go" within 1 hour', 'signal', { name: 'go', within: '1h' }],
  ])('gives "%s" to the skill whose fields it fills', async (goal, name, input) => {
    expect(valueIn(planFor({ goal }, builtIns))).toMatchObject({
      steps: [{ skill: expect.stringMatching(`^${name}@`) }],
      input,
    });
    expect(await warningsOf(goal, builtIns)).toEqual([]);
  });

  it.each([
    ['square root of 16', 'number', 16],
    ['square root of "x ${y}"', 'string', 'x ${y}'],
  ])('gives the value in %s to a skill that takes a single %s', (goal, type, value) => {
    const root = { ...skill('root', 'Returns a square root.'), input: { type } };
    const { input, steps } = valueIn(planFor({ goal }, [root]));
    expect(valueIn(resolveReferences(steps[0].input, { input, steps: {} }))).toBe(value);
    expect(valueIn(planFor({ goal, input: 4 }, [root]))).toMatchObject({
      input: 4,
      steps: [{ input: '${input}' }],
    });
  });

  it.each([
    'do not greet Ada',
    "Don't greet Ada",
    'DON’T greet Ada',
    'never greet Ada',
    'call http and do not greet Ada',
    "call http, then don't greet Ada",
  ])('refuses to call the skill that "%s" prohibits', (goal) => {
    expect(planFor({ goal }, SKILLS)).toMatchObject({
      ok: false,
      error: { code: 'ARGUMENT_INVALID', message: expect.stringMatching(/negation.*hello/) },
    });
  });

  it.each(['greet Ada, not Bob', 'greet "do not disturb"', 'Don says greet Ada'])(
    'plans "%s", where no negated word selects the skill',
    (goal) => {
      expect(valueIn(planFor({ goal }, SKILLS)).steps).toMatchObject([{ skill: 'hello@1.0.0' }]);
    },
  );

  it('makes one step per clause, each fed by the previous one', () => {
    const plan = planFor({ goal: 'call http, then sum the values; bake' }, SKILLS);
    expect(plan).toMatchObject({ ok: false, error: { details: { skill: 'bake' } } });
    const whole = planFor({ goal: 'call http, then sum the values', input: { url: 'x' } }, SKILLS);
    expect(whole).toMatchObject({
      ok: true,
      value: {
        input: { url: 'x' },
        steps: [
          { id: 'step1', skill: 'http_call@1.0.0', input: '${input}' },
          { id: 'step2', skill: 'json_transform@1.0.0', input: '${steps.step1}' },
        ],
      },
    });
    if (whole.ok) expect(checkPlan(whole.value)).toMatchObject({ ok: true });
  });

  it('splits clauses at "and", and lists the words that no step covers', async () => {
    const goal = 'call http and sum the values quickly';
    const plan = planFor({ goal, input: { url: 'x' } }, SKILLS);
    if (!plan.ok) throw new Error(plan.error.message);
    const chosen = plan.value.steps.map((step) => step.skill);
    expect(chosen).toEqual(['http_call@1.0.0', 'json_transform@1.0.0']);
    expect(await warningsOf(goal, SKILLS)).toEqual([
      'no skill in this plan matches quickly. Check whether a step is missing.',
    ]);
  });

  it('gives the same plan for the same goal, whatever the order of the skills', async () => {
    const words = fc.constantFrom(
      'call',
      'http',
      'then',
      'sum',
      'json',
      'hello',
      'name',
      ';',
      'the',
      'greet',
      'Ada',
      'fetch',
    );
    await fc.assert(
      fc.property(
        fc.array(words, { minLength: 1, maxLength: 12 }),
        fc.shuffledSubarray(SKILLS, { minLength: 3, maxLength: 3 }),
        (goal, shuffled) => {
          const request = { goal: goal.join(' ') };
          expect(hash(planFor(request, shuffled))).toBe(hash(planFor(request, SKILLS)));
        },
      ),
      { seed: 3 },
    );
  });

  it.each(['', ' ; then ', Array.from({ length: 21 }, () => 'hello').join(';')])(
    'rejects a goal with no clauses or too many: %j',
    (goal) => {
      expect(planFor({ goal }, SKILLS)).toMatchObject({
        ok: false,
        error: { code: 'ARGUMENT_INVALID' },
      });
    },
  );
});

describe('the inputs of its steps', () => {
  const object = (properties: object, required = Object.keys(properties)) => ({
    type: 'object',
    properties,
    required,
    additionalProperties: false,
  });
  const [text, count] = [{ type: 'string' }, { type: 'integer' }];
  const own = [
    {
      ...skill('open_account', 'Opens an account for a company.'),
      input: object({ company: text, seats: count }),
      output: object({ account: text, seats: count }),
    },
    {
      ...skill('invoice', 'Bills an account.'),
      input: object({ account: text, days: count }, ['account']),
    },
  ];
  const outputs = {
    step1: { body: 'BODY', summary: 'SUMMARY', greeting: 'GREETING', account: 'ACCOUNT' },
  };

  /** Returns each step's skill with the input that it would get. */
  function callsOf(goal: string, given?: object) {
    const plan = valueIn(planFor({ goal, input: given }, [...builtIns, ...own]));
    return valueIn(checkPlan(plan)).steps.map((step) => {
      const input = resolveReferences(step.input, { input: plan.input, steps: outputs });
      return [step.skill.split('@')[0], input.ok ? input.value : input.reason];
    });
  }

  it.each([
    ['greet Ada', ['hello', { name: 'Ada' }]],
    ["Say hello to Jean-Luc O'Brien.", ['hello', { name: "Jean-Luc O'Brien" }]],
    ['greet "me; then ${input.x}"', ['hello', { name: 'me; then ${input.x}' }]],
    ['greet Ada then greet Bob', ['hello', { name: 'Ada' }], ['hello', { name: 'Bob' }]],
    ['sleep for 5s, then greet Ada', ['sleep', { for: '5s' }], ['hello', { name: 'Ada' }]],
    ['greet Ada; summarise it', ['hello', { name: 'Ada' }], ['summarize', { text: 'GREETING' }]],
    [
      'download http://localhost/a;b?then, and give a summary in 2 sentences',
      ['http_call', { url: 'http://localhost/a;b?then' }],
      ['summarize', { text: 'BODY', sentences: 2 }],
    ],
    [
      'open an account for Acme Ltd with 5 seats, then bill it in 30 days',
      ['open_account', { company: 'Acme Ltd', seats: 5 }],
      ['invoice', { account: 'ACCOUNT', days: 30 }],
    ],
  ])('come from the goal %j', (goal, ...calls) => {
    expect(callsOf(goal)).toEqual(calls);
  });

  it('come from the given input, and from the field of the previous output that fits', () => {
    expect(callsOf('fetch the page then summarize it', { url: 'x', sentences: 1 })).toEqual([
      ['http_call', { url: 'x' }],
      ['summarize', { text: 'BODY', sentences: 1 }],
    ]);
  });

  it('prefer the given input to a value in the goal', () => {
    expect(callsOf('greet Ada', { name: 'Bob' })).toEqual([['hello', { name: 'Bob' }]]);
  });

  it('do not decide the order: a step waits for the previous one even if it reads nothing of it', () => {
    const { steps } = valueIn(planFor({ goal: 'sleep for 5s then greet Ada' }, builtIns));
    expect(steps[1]?.needs).toEqual(['step1']);
  });

  it.each([
    ['greet Ada and Bob', 'Bob'],
    ['summarize "x" in 1,000 sentences', '1,000'],
    ['summarize Ada', 'Ada'],
  ])('leave out a value of %j that fits no field, with a warning', async (goal, value) => {
    expect(await warningsOf(goal, builtIns)).toEqual([expect.stringContaining(` ${value}. `)]);
  });
});

it('a built-in skill is chosen by its name', () => {
  for (const { name, version } of builtIns)
    expect(valueIn(planFor({ goal: name }, builtIns)).steps[0]?.skill).toBe(`${name}@${version}`);
});

it('a skill with the word of the goal wins over one with a synonym', () => {
  const skills = [...builtIns, skill('fetch_page', 'Fetches a page.')];
  const { steps } = valueIn(planFor({ goal: 'fetch the page' }, skills));
  expect(steps[0]?.skill).toBe('fetch_page@1.0.0');
});

it('a goal that is too long is refused instead of truncated', () => {
  expect(planFor({ goal: `greet "${'a'.repeat(100_000)}"` }, builtIns)).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { found: '100008 characters' } },
  });
});
