/** A planner's output cannot reach further than its caller has allowed. */
import { expect, it } from 'vitest';
import { validateProposal } from '../../../features/planning/validate-proposal.ts';
import { loadBuiltIns } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const skills = (await loadBuiltIns())
  .map((skill) => valueIn(skill).manifest)
  .filter(({ name }) => ['hello', 'file_parse'].includes(name));
const GREET = { id: 'a', skill: 'hello', input: { name: 'Ada' } };
const parse = (items: unknown) => ({
  id: 'a',
  skill: 'file_parse',
  forEach: { items, encoding: 'base64' },
  input: '${item}',
});
const plan = (step: object, more = {}) => ({
  kind: 'plan',
  plan: { plan: 'p', steps: [step], ...more },
});
const validate = (proposal: unknown, terms = {}) =>
  validateProposal(proposal, { skills, tenant: 'default', purpose: 'run', ...terms });

it.each([
  ['a skill that is not offered', plan({ ...GREET, skill: 'notify' }), '/steps/0/skill'],
  ['another version', plan({ ...GREET, skill: 'hello@0.1.0' }), '/steps/0/skill'],
  ['a folder', plan({ ...GREET, skill: './hello' }), '/steps/0/skill'],
  ['a tool that is not offered', plan({ ...GREET, tools: ['notify'] }), '/steps/0'],
  ['a compensation that is not offered', plan({ ...GREET, undo: { skill: 'x' } }), '/steps/0'],
  ['a peer for a step', plan({ ...GREET, place: { peer: 'other' } }), '/steps/0/place'],
  ['a peer for the plan', plan(GREET, { place: { peer: 'other' } }), '/place'],
  ['labels', plan(GREET, { labels: { schedule: 'nightly' } }), '/labels'],
  ['a budget that renews', plan(GREET, { budget: { whenSpent: 'pause' } }), '/budget/whenSpent'],
  ['a file', plan(parse(['notes.txt'])), '/steps/0/forEach/items'],
  [
    'a default file',
    plan(parse('${input.files}'), { input: { files: ['notes.txt'] } }),
    '/steps/0/forEach/items',
  ],
  ['limits beside the plan', { ...plan(GREET), profile: { name: 'mine' } }, '/profile'],
])('refuses a proposal with %s', async (_what, proposal, pointer) => {
  expect(await validate(proposal)).toMatchObject({
    error: { code: 'PLAN_INVALID', details: { pointer } },
  });
});

it('accepts a plan that reads the files of its caller', async () => {
  const proposal = plan(parse('${input.files}'));
  expect(valueIn(await validate(proposal, { input: { files: ['notes.txt'] } }))).toEqual(proposal);
});

it('lets only a draft name files and labels', async () => {
  const proposal = plan(parse(['notes.txt']), { labels: { team: 'a' } });
  expect(valueIn(await validate(proposal, { purpose: 'draft' }))).toEqual(proposal);
  expect(await validate(proposal, { purpose: 'keep' })).toMatchObject({ ok: false });
});

it('does not list a large catalogue in an error', async () => {
  const many = Array.from({ length: 300 }, (_, at) => ({ ...skills[0], name: `skill_${at}` }));
  expect(await validate(plan(GREET), { skills: many })).toMatchObject({
    error: { message: '/steps/0/skill: found hello, expected one of the 300 offered skills' },
  });
});

it('drops grants, with a warning', async () => {
  expect(valueIn(await validate(plan(GREET, { grants: { kv: true } })))).toEqual({
    ...plan(GREET),
    warnings: [expect.stringContaining('grants that the planner wrote were dropped')],
  });
});

it('refuses a missing input only if no caller can supply it later', async () => {
  const proposal = plan({ ...GREET, input: { name: '${input.who}' } });
  expect(await validate(proposal)).toMatchObject({ error: { code: 'INPUT_INVALID' } });
  expect(await validate(proposal, { purpose: 'keep' })).toMatchObject({ ok: true });
});

it('refuses code if the profile requires a plan', async () => {
  expect(await validate({ kind: 'code', source: 'return 1' }, { writes: 'plan' })).toMatchObject({
    error: { code: 'PLAN_INVALID', details: { pointer: '/kind' } },
  });
});
