/**
 * A plan that is certain to fail is rejected before it starts. A plan that may be correct is
 * accepted.
 */
import { expect, test } from 'vitest';
import type { Plan, SkillPackage } from '../../../contracts/index.ts';
import { analysePlan } from '../../../runs/plan/static-analysis.ts';

const closed = (properties: object) => ({
  type: 'object',
  properties,
  additionalProperties: false,
});
const skill = (name: string, output: unknown) =>
  [name, { manifest: { name, output } } as SkillPackage] as const;
const skills = new Map([
  skill(
    'fetch',
    closed({ status: {}, body: {}, parts: { type: 'array', items: closed({ price: {} }) } }),
  ),
  skill('loose', { type: 'object', properties: { status: {} } }),
  skill('json_transform', {}),
  skill('ask_model', closed({ text: {}, value: {} })),
]);
const steps: Plan['steps'] = [
  { id: 'one', skill: 'fetch' },
  { id: 'each', skill: 'fetch', forEach: { items: [1, 2] } },
  { id: 'open', skill: 'loose' },
  { id: 'far', skill: 'of-another-node' },
  {
    id: 'inner',
    skill: 'json_transform',
    input: { value: { price: '${steps.one.body}', all: '${steps.one}' }, ops: [] },
  },
  { id: 'think', skill: 'ask_model', input: { schema: closed({ best: { type: 'string' } }) } },
  { id: 'may', skill: 'fetch', mayFail: true },
  { id: 'counts', skill: 'json_transform', input: { value: { a: 1 }, ops: [{ count: true }] } },
];
const detailsOf = (more: Partial<Plan>): unknown => {
  const problem = analysePlan({ plan: 'p', steps, ...more }, { city: 'Graz' }, skills);
  return problem?.error.details;
};

test.each([
  ['steps.one.statsu', 'step one returns no statsu (did you mean status?)'],
  ['steps.one["x y"]', 'step one returns no x y (available: status, body, parts)'],
  ['steps.one.parts.price', 'step one returns an array at that path; add an index, such as [0]'],
  ['steps.one.parts[0].prize', 'step one returns no prize (did you mean price?)'],
  ['steps.each.status', 'step each returns an array at that path; add an index, such as [0]'],
  ['steps.each[0].statsu', 'step each returns no statsu (did you mean status?)'],
  ['steps.inner.prize', 'there is no prize (did you mean price?)'],
  ['steps.inner.all.statsu', 'step one returns no statsu (did you mean status?)'],
  ['steps.each[2].status', 'step each returns at most 2 items, and indexes start at 0'],
  ['steps.think.value.bset', 'step think returns no bset (did you mean best?)'],
  ['input.town', 'there is no town (available: city)'],
])('%s is rejected because it can never have a value', (reference, reason) => {
  expect(detailsOf({ output: `it is \${${reference}}` })).toEqual({
    step: 'output',
    reference,
    reason,
  });
});

test.each([
  'input.city',
  'steps.one',
  'steps.one.body.any[3]',
  'steps.one.parts[0].price',
  'steps.one.parts.length',
  'steps.each.length',
  'steps.each[1].status',
  'steps.open.any',
  'steps.may.error.code',
  'steps.think.value.best.any',
  'steps.think.text.any',
  'steps.far.any',
  'steps.inner.price.any',
  'steps.inner.all.status',
  'steps.counts.any',
])('%s is accepted because it may have a value', (reference) => {
  expect(detailsOf({ output: { it: [`\${${reference}}`] } })).toBeUndefined();
});

test('conditions, forEach items and compensations are analysed too', () => {
  const last = (more: object) =>
    detailsOf({ steps: [...steps, { id: 'last', skill: 'fetch', ...more }] });
  expect(last({ when: 'steps.one.statsu > 3' })).toMatchObject({ step: 'last' });
  expect(last({ when: 'has(steps.open.any)' })).toBeUndefined();
  expect(last({ forEach: { items: '${steps.one.bodies}' } })).toMatchObject({ step: 'last' });
  const undo = (input: string) => ({ forEach: { items: [1] }, undo: { skill: 'fetch', input } });
  expect(last(undo('${steps.last.statsu}'))).toMatchObject({ step: 'undo:last' });
  expect(last(undo('${steps.last.status}'))).toBeUndefined();
});

test('the analysis of a long chain of pass-through steps terminates', () => {
  const chain = Array.from({ length: 1_000 }, (_, at) => ({
    id: `s${at}`,
    skill: 'json_transform',
    input: { value: `\${steps.s${at + 1}}`, ops: [] },
  }));
  expect(detailsOf({ steps: chain, output: '${steps.s0.any}' })).toBeUndefined();
});

const price = {
  type: 'object',
  properties: {
    item: { type: 'string' },
    count: { type: 'integer', minimum: 1, maximum: 9 },
    way: { enum: ['sea', 'air'] },
    parts: { type: 'array', items: { type: 'number' } },
  },
  required: ['item'],
  additionalProperties: false,
};
const wrongInput = (input: unknown, more: object = {}) => {
  const all = new Map([
    ...skills,
    ['price', { manifest: { name: 'price', input: price } } as never],
  ]);
  all.set('typed', {
    manifest: { output: closed({ n: { type: 'number' }, t: { type: 'string' } }) },
  } as never);
  const given = [
    ...steps,
    { id: 'known', skill: 'typed' },
    { id: 'p', skill: 'price', input, ...more },
  ];
  const problem = analysePlan({ plan: 'p', steps: given }, { city: 'Graz', five: 5 }, all);
  const { pointer, found, reason } = (problem?.error.details ?? {}) as Readonly<
    Record<string, string>
  >;
  return problem && `${pointer ?? ''} ${found ?? reason}`;
};

test.each([
  [{ itm: 'tea' }, '/itm unknown field itm'],
  [{}, '/ no item'],
  [{ item: 5 }, '/item 5'],
  [{ item: '${input.five}' }, '/item 5'],
  [{ item: '${steps.known.n}' }, '/item a value of type number from step known'],
  [{ item: 'x', count: 1.5 }, '/count 1.5'],
  [{ item: 'x', count: '${steps.known.t}' }, '/count a value of type string from step known'],
  [{ item: 'x', count: 0 }, '/count 0'],
  [{ item: 'x', count: 10 }, '/count 10'],
  [{ item: 'x', way: 'rail' }, '/way "rail"'],
  [{ item: 'x', parts: [1, '2'] }, '/parts/1 "2"'],
  [{ item: 'x', parts: { a: 1 } }, '/parts {"a":1}'],
  ['${steps.known}', '/ no item'],
])('the input %o is rejected', (input, problem) => {
  expect(wrongInput(input)).toBe(problem);
});

test.each([
  [{ item: '${input.city}', count: '${steps.known.n}', parts: ['${steps.known.n}', 2.5] }],
  [{ item: 'to ${steps.known.n}', way: '${steps.one.body}' }],
  ['${steps.one.body}'],
])('the input %o is accepted', (input) => expect(wrongInput(input)).toBeUndefined());

test('each item of a list is analysed', () => {
  const forEach = (items: unknown) => ({ forEach: { items } });
  const input = { item: '${item.name}' };
  expect(wrongInput(input, forEach([{ name: 'a' }, { name: 'b' }]))).toBeUndefined();
  expect(wrongInput(input, forEach([{ name: 'a' }, { naem: 'b' }]))).toBe(
    ' there is no name (did you mean naem?)',
  );
  expect(wrongInput(input, forEach([{ name: 'a' }, { name: 7 }]))).toBe('/item 7');
  expect(wrongInput(input, forEach('${steps.each}'))).toBe(
    ' step each returns no name (available: status, body, parts)',
  );
});

test('a plan that takes too long to analyse is accepted', () => {
  const items = Array.from({ length: 100 }, () => Array.from({ length: 100 }, () => 1));
  const input = { item: 'x', parts: '${item}' };
  const many = Array.from({ length: 900 }, (_, at) => ({
    id: `m${at}`,
    skill: 'price',
    forEach: { items: '${input.items}' },
    input,
  }));
  const all = new Map([['price', { manifest: { name: 'price', input: price } } as never]]);
  expect(analysePlan({ plan: 'p', steps: many }, { items }, all)).toBeUndefined();
});

test('comparing a number with a string is rejected', () => {
  const typed = closed({ n: { type: 'number' }, t: { type: 'string' }, any: {} });
  const all = new Map([['typed', { manifest: { output: typed } } as never]]);
  const codeOf = (when: string) => {
    const steps = [
      { id: 'a', skill: 'typed' },
      { id: 'b', skill: 'typed', when },
    ];
    return analysePlan({ plan: 'p', steps }, { limit: '5' }, all)?.error.code;
  };
  for (const wrong of ['steps.a.n == "3"', '"3" != steps.a.n', 'steps.a.t > 3', 'input.limit < 3'])
    expect(codeOf(wrong), wrong).toBe('CONDITION_FAILED');
  for (const valid of [
    'steps.a.n == 3',
    'steps.a.n > 2.5',
    'steps.a.t == "3"',
    'steps.a.any == "3"',
  ])
    expect(codeOf(valid), valid).toBeUndefined();
  expect(codeOf('steps.a.n == null || size(steps.a.t) > 3')).toBeUndefined();
});

test('with mayFail, an invalid item is left to its own call, but a wrong template is rejected', () => {
  const input = { ...closed({ n: { type: 'number' } }), required: ['n'] };
  const known = new Map([
    ['half', { manifest: { name: 'half', input } } as unknown as SkillPackage],
  ]);
  const codeOf = (more: object) => {
    const step = { id: 'a', skill: 'half', forEach: { items: [1, 'x'] }, input: { n: '${item}' } };
    return analysePlan({ plan: 'p', steps: [{ ...step, ...more }] }, {}, known)?.error.code;
  };
  expect(codeOf({})).toBe('INPUT_INVALID');
  expect(codeOf({ mayFail: true })).toBeUndefined();
  expect(codeOf({ mayFail: true, input: { m: '${item}' } })).toBe('INPUT_INVALID');
});
