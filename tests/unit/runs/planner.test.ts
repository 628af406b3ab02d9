import { createHash } from 'node:crypto';
import canonicalize from 'canonicalize';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { SkillManifest } from '../../../contracts/index.ts';
import { checkPlan } from '../../../runs/plan/plan-file.ts';
import { planFor, unplannedWords } from '../../../runs/plan/planner.ts';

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

describe('the rule-based planner', () => {
  it('makes one step per clause, each fed by the previous one', () => {
    const plan = planFor({ goal: 'call http, then sum the values; greet' }, SKILLS);
    expect(plan).toMatchObject({ ok: false, error: { details: { skill: 'greet' } } });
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

  it('splits clauses at "and", and lists the words that no step covers', () => {
    const goal = 'call http and sum the values quickly';
    const plan = planFor({ goal, input: { url: 'x' } }, SKILLS);
    if (!plan.ok) throw new Error(plan.error.message);
    const chosen = plan.value.steps.map((step) => step.skill);
    expect(chosen).toEqual(['http_call@1.0.0', 'json_transform@1.0.0']);
    expect(unplannedWords(goal, plan.value, SKILLS)).toEqual(['quickly']);
  });

  it('gives the same plan for the same goal, whatever the order of the skills', () => {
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
    );
    fc.assert(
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
