import { expect, it } from 'vitest';
import { success } from '../../../contracts/index.ts';
import { type AskModel, planByModel } from '../../../features/ai/model-planner.ts';
import { loadBuiltIns } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const skills = (await loadBuiltIns()).map(valueIn);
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
  const plan = valueIn(await planByModel({ goal: 'summarize it' }, skills, ask));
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
  const refused = await planByModel({ goal: 'x' }, skills, ask);
  expect([refused.ok, prompts.length]).toEqual([false, 3]);
  const error = { code: 'SERVICE_BUSY', message: '', retryable: true, details: {} } as never;
  const unavailable = { ok: false, error } as const;
  expect(await planByModel({ goal: 'x' }, skills, async () => unavailable)).toBe(unavailable);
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
  const plan = valueIn(await planByModel({ goal: 'x' }, skills, modelOf(reply).ask));
  expect(plan.steps[0]?.input).toEqual({ text: '<think>x</think>' });
});

it.each([
  [`${fenced(DRAFT)}Correction:${fenced(FINAL)}`, 'found 2 different plans, expected exactly one'],
  [`${fenced(DRAFT)}Correction:\n${planned('hello', '{}')}`, 'found 2 different plans'],
  [`<think>${fenced(DRAFT)}`, 'That plan is refused'],
])('asks again instead of taking the draft in %j', async (reply, fault) => {
  const { ask, heard: prompts } = modelOf(reply, FINAL);
  await planByModel({ goal: 'x' }, skills, ask);
  expect(prompts[1]).toContain(fault);
});
