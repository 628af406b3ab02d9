import { expect, it } from 'vitest';
import { type PlanningContext, type PlanningRequest, success } from '../../../contracts/index.ts';
import { modelPlanner } from '../../../features/planning/model-planner.ts';
import { validateProposal } from '../../../features/planning/validate-proposal.ts';
import { loadBuiltIns } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

type AskModel = PlanningContext['askModel'];

const skills = (await loadBuiltIns()).map((skill) => valueIn(skill).manifest);

function propose(given: Partial<PlanningRequest>, askModel: AskModel) {
  const request = { goal: 'x', skills, experience: [], ...given };
  const terms = { ...request, tenant: 'default', purpose: 'keep' };
  return modelPlanner.plan(request, {
    askModel,
    validate: (draft) => validateProposal(draft, terms),
  });
}

async function planByModel(goal: Partial<PlanningRequest>, ask: AskModel) {
  const proposal = await propose(goal, ask);
  return proposal.ok ? success(proposal.value.plan) : proposal;
}

const planned = (skill: string, input: string): string =>
  `plan: p\ngrants: { kv: true }\nsteps:\n  - { id: a, skill: ${skill}, input: ${input} }\n`;

/**
 * A fake model that gives these replies in order. `prompts` records the last message of each
 * request.
 */
function modelOf(...answers: readonly string[]) {
  const prompts: string[] = [];
  const ask: AskModel = async (messages) => {
    prompts.push(messages.at(-1)?.content ?? '');
    return success(answers[prompts.length - 1] ?? '');
  };
  return { ask, heard: prompts };
}

it('the model receives the validation errors of its plan, and its grants are dropped', async () => {
  const { ask, heard: prompts } = modelOf(
    planned('fetch_page', '{}'),
    planned('summarize', '{ txt: x }'),
    `Here it is:\n\`\`\`yaml\n${planned('summarize', '{ text: x }')}\`\`\``,
  );
  const plan = valueIn(await planByModel({ goal: 'summarize it' }, ask));
  expect(plan).toEqual({
    plan: 'p',
    steps: [{ id: 'a', skill: 'summarize', input: { text: 'x' } }],
  });
  expect(prompts[0]).toBe('summarize it');
  expect(prompts[1]).toContain('/steps/0/skill: found fetch_page, expected one of ask_model');
  expect(prompts[2]).toContain('found unknown field txt, expected text');
});

it('fails after three invalid plans, and passes on an error of the model', async () => {
  const { ask, heard: prompts } = modelOf(
    'I cannot',
    'I cannot',
    'I cannot',
    planned('hello', '{}'),
  );
  const refused = await planByModel({ goal: 'x' }, ask);
  expect([refused.ok, prompts.length]).toEqual([false, 3]);
  const error = { code: 'SERVICE_BUSY', message: '', retryable: true, details: {} } as never;
  const unavailable = { ok: false, error } as const;
  expect(await planByModel({ goal: 'x' }, async () => unavailable)).toBe(unavailable);
});

const fenced = (text: string): string => `\n\`\`\`yaml\n${text}\`\`\`\n`;
const DRAFT = planned('summarize', '{ text: draft }');
const FINAL = planned('summarize', '{ text: "<think>x</think>" }');

it.each([
  FINAL,
  `<think>${fenced(DRAFT)}no</think>\n${FINAL}`,
  `${fenced(DRAFT)}no</think>Here:${fenced(FINAL)}`,
  `Run\n\`\`\`sh\nskein run\n\`\`\`\nwith${fenced(FINAL)}Again:${fenced(FINAL)}`,
])('finds the final plan in %j', async (reply) => {
  const plan = valueIn(await planByModel({ goal: 'x' }, modelOf(reply).ask));
  expect(plan.steps[0]?.input).toEqual({ text: '<think>x</think>' });
});

it.each([
  [`${fenced(DRAFT)}Correction:${fenced(FINAL)}`, 'found 2 different plans, expected exactly one'],
  [`${fenced(DRAFT)}Correction:\n${planned('hello', '{}')}`, 'found 2 different plans'],
  [`<think>${fenced(DRAFT)}`, 'That plan is refused'],
])('asks again instead of taking the draft in %j', async (reply, fault) => {
  const { ask, heard: prompts } = modelOf(reply, FINAL);
  await planByModel({ goal: 'x' }, ask);
  expect(prompts[1]).toContain(fault);
});

it.each([
  ['return 1', 'found 0 code blocks'],
  [`${fenced('return 1\n')}or${fenced('return 2\n')}`, 'found 2 code blocks'],
  [`<think>${fenced('return 1\n')}</think>`, 'found 0 code blocks'],
])('asks again unless %j has exactly one block of code', async (reply, fault) => {
  const { ask, heard: prompts } = modelOf(reply);
  await propose({ writes: 'code' }, ask);
  expect(prompts[1]).toContain(`That code is refused: ${fault}`);
});

it.each(['plan', 'code'])(
  'asks for %s with only the matching schemas of a large catalogue, and the other names',
  async (writes) => {
    const many = Array.from({ length: 300 }, (_, at) => ({
      name: `skill_${at}`,
      version: '1.0.0',
      description: at === 250 ? 'Archives a ticket.' : 'Lists orders.',
      input: { type: 'object', properties: { [`field_${at}`]: { type: 'string' } } },
      output: true,
    }));
    let system = '';
    await propose({ goal: 'archive tickets', skills: many, writes }, async ([first]) => {
      system = first.content;
      return success('I cannot');
    });
    expect(system.match(/field_\d+/g)).toEqual(['field_250']);
    expect(system).toContain('skill_299: Lists orders.');
  },
);

it('shows the model only the start of a large input', async () => {
  const { ask, heard: prompts } = modelOf(FINAL);
  await propose({ input: 'x'.repeat(10_000) }, ask);
  expect(prompts[0]).toMatch(/ "x{3999}… \(6002 more characters\)$/);
});
