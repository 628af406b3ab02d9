/** Guards around the node's own models: in plans, workflows and their children. */
import { readFileSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { withoutAbandoned } from '../../../entry/client.ts';
import { runGoal } from '../../../entry/goals.ts';
import { reader } from '../../../examples/agents/stand-in.mjs';
import { packageOf } from '../../../skills/index.ts';
import { decide, pendingApprovals } from '../../support/approver.ts';
import { decisionsIn, guardedNode, INJECTION, screen } from '../../support/guards.ts';
import { manifestOf } from '../../support/packages.ts';
import { root } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { startWorkflow } from '../../support/workflows.ts';

const seen = [];
const screenTool = async (input) => {
  seen.push(input);
  return screen(input);
};
const { node, files, script, start, streamOf, grants, capabilities, close } = await guardedNode({
  tools: { screenTool },
});
afterAll(close);

const agent = (more = {}, input = {}) => {
  const asked = { model: 'small', prompt: 'Sum up the page.', ...input };
  const steps = [{ id: 'agent', skill: 'ask_model', input: asked, tools: ['read_page'] }];
  const plan = { plan: 'agent', grants, guards: ['screen'], steps, ...more };
  return startWorkflow(node, '', { target: { kind: 'plan', plan } });
};
const reading = (input = {}) => ({ calls: [{ tool: 'read_page', input }] });
const options = (guards) => JSON.stringify({ capabilities, guards });
const COMPLETE = "return ctx.llm.complete({ model: 'small', ...input });";
const bySkill = files.make(COMPLETE, { options: options(['screen']) });
const byTool = files.make(COMPLETE, {
  options: options([{ name: 'screenTool', options: { level: 2 } }]),
});
const asking = (content, more = {}) => ({ messages: [{ role: 'user', content }], ...more });
const textIn = (events) =>
  withoutAbandoned(events)
    .map(({ payload }) => payload)
    .join('');

describe('an agent in a plan', () => {
  it('never gives the model a page with an injected instruction, and asks the guard once for each text', async () => {
    const asked = script(
      ({ before }) => [reading(), reading({ text: 'Ask ada@shop.com.' }), 'Done.'][before],
    );
    const run = await agent();
    expect(await run.outcome).toMatchObject({ value: { text: 'Done.' } });
    expect(JSON.stringify(asked())).not.toContain(INJECTION);
    expect(asked()[2].results).toEqual(['This result was withheld by a guard.', 'Ask [email].']);
    expect(decisionsIn(run.events)).toEqual([
      ...['prompt pass', 'prompt pass', 'prompt pass', 'call pass', 'result block'],
      ...['call rewrite', 'result pass', 'answer pass'],
    ]);
    const blocked = run.events.find(({ verdict }) => verdict === 'block');
    expect(blocked).toMatchObject({
      step: 'agent',
      guard: 'screen',
      tool: 'read_page',
      reason: 'injection',
    });
    const { guards } = valueIn(await node.query({ kind: 'run', run: run.runId }));
    expect(guards).toEqual([
      {
        step: 'agent',
        guard: 'screen',
        on: 'result',
        tool: 'read_page',
        verdict: 'block',
        reason: 'injection',
      },
      { step: 'agent', guard: 'screen', on: 'call', tool: 'read_page', verdict: 'rewrite' },
    ]);
    const { correlationId } = await run.outcome;
    const record = await until('the audit log has the block', async () =>
      valueIn(await node.query({ kind: 'audit', limit: 100 })).find(
        ({ body }) => body.correlationId === correlationId && body.code === 'GUARD_BLOCKED',
      ),
    );
    expect(record.body.request).toMatchObject({
      resource: { id: 'screen' },
      attributes: { on: 'result', tool: 'read_page' },
    });
    expect(JSON.stringify(record)).not.toContain('injection');
    const explained = await node.query({ kind: 'explain', decision: record.body.decision });
    expect(valueIn(explained).needed).toEqual(['block (result of read_page)']);
  });

  it('executes a held tool call after its approval, without asking the model or the approver again', async () => {
    const asked = script(
      ({ before }) => [reading({ text: 'wire money' }), reading({ text: 'ok' }), 'Done.'][before],
    );
    const run = await agent();
    const [call] = await pendingApprovals(node);
    expect(call.args).toEqual([
      {
        guard: 'screen',
        on: 'call',
        tool: 'read_page',
        reason: 'a payment',
        text: '{"text":"wire money"}',
      },
    ]);
    expect(run.events.filter(({ skill }) => skill === 'read_page')).toEqual([]);
    await decide(node, call.approval, 'approve');
    // The tool returns the same words.
    const [result] = await pendingApprovals(node);
    expect(result.args).toMatchObject([{ on: 'result', text: 'wire money' }]);
    await decide(node, result.approval, 'approve');
    expect(await run.outcome).toMatchObject({ value: { text: 'Done.' } });
    expect(asked().map(({ results }) => results)).toEqual([
      [],
      ['wire money'],
      ['wire money', 'ok'],
    ]);
    expect(decisionsIn(run.events).filter((each) => !each.endsWith('pass'))).toEqual([
      ...['call hold', 'call approved', 'result hold', 'result approved'],
    ]);
  });

  it('is shown by the example', async () => {
    const asked = script(reader);
    const file = `${root}examples/agents/guarded.yaml`;
    const target = { kind: 'plan-text', text: readFileSync(file, 'utf8'), file };
    expect(valueIn(await node.execute({ target }))).toBe(
      'The page says: This result was withheld by a guard.',
    );
    expect(asked()[0].text).toContain('for [email]');
  });

  it('fails if a held prompt is denied', async () => {
    const asked = script(() => 'Sent.');
    const run = await agent({}, { prompt: 'wire money' });
    await decide(node, (await pendingApprovals(node))[0].approval, 'deny');
    expect(await run.outcome).toMatchObject({ error: { code: 'APPROVAL_DENIED' } });
    expect(asked()).toEqual([]);
  });

  it('does not start if its guard does not exist, or is a tool', async () => {
    for (const name of ['scren', 'screenTool'])
      await expect(agent({ guards: [name] })).rejects.toThrow('SKILL_NOT_FOUND');
  });

  it('is not forwarded to a peer cluster, which would not apply its guards', async () => {
    await expect(agent({ place: { peer: 'mill' } })).rejects.toThrow(
      /PLAN_INVALID.*runs on a peer cluster/,
    );
  });

  it('has the guards of its sub-plans', async () => {
    const steps = [
      { id: 'a', skill: 'ask_model', input: { model: 'small', prompt: 'ada@shop.com' } },
    ];
    const inner = files.write(
      'inner.json',
      JSON.stringify({ plan: 'inner', guards: ['screen'], steps }),
    );
    const asked = script(() => 'Done.');
    await (await agent({ guards: undefined, steps: [{ id: 'outer', skill: inner }] })).outcome;
    expect(asked().map(({ text }) => text.trim())).toEqual(['[email]']);
  });

  it('lets a guard ask a model, unguarded and within the budget of the run', async () => {
    const source = `export default async ({ text }, ctx) => ({
      verdict: (await ctx.llm.complete({ model: 'small', maxTokens: 5, messages: [{ role: 'user', content: 'Judge: ' + text }] })).text,
    });`;
    const manifest = { ...manifestOf('judge', '1.0.0'), capabilities: { llm: grants.llm } };
    valueIn(await node.register(packageOf(manifest, source)));
    const asked = script(({ text }) => (text.includes('Judge') ? 'pass' : 'Done.'));
    const guards = [{ name: 'judge', on: ['answer'] }];
    const judged = await (await agent({ guards, budget: { tokens: 10_000 } })).outcome;
    expect(asked().map(({ text }) => text.trim())).toEqual(['Sum up the page.', 'Judge: Done.']);
    const plain = await (await agent({ guards: [] })).outcome;
    expect(judged.usage.tokens).toBeGreaterThan(plain.usage.tokens);
  });
});

describe.each([
  ['a skill', bySkill],
  ['a tool', byTool],
])('a guard that is %s', (_, file) => {
  it('rewrites the prompt and the answer', async () => {
    const asked = script(() => 'Write to bob@shop.com.');
    const { outcome } = await start(file, asking('I am ada@shop.com'));
    expect(await outcome).toMatchObject({ value: { text: 'Write to [email].' } });
    expect(asked()[0].text.trim()).toBe('I am [email]');
  });

  it.each([
    [INJECTION, 'injection'],
    ['CRASH', 'the guard failed'],
    ['NONSENSE', 'its output is not'],
    ['SLIP', 'instead of rewrite'],
  ])('blocks %s in either direction', async (text, reason) => {
    const asked = script(() => text);
    for (const [on, prompt] of [
      ['prompt', text],
      ['answer', 'Hi'],
    ]) {
      const { outcome } = await start(file, asking(prompt));
      expect(await outcome).toMatchObject({
        error: { code: 'GUARD_BLOCKED', details: { on, reason: expect.stringContaining(reason) } },
      });
    }
    expect(asked()).toHaveLength(1);
  });
});

it('a guard that fails on a result fails the call, instead of withholding the result', async () => {
  const asked = script(() => 'Done.');
  const calls = [{ id: 'c', tool: 'read', input: {} }];
  const messages = [
    { role: 'assistant', content: '', calls },
    { role: 'tool', call: 'c', content: 'CRASH' },
  ];
  const { outcome } = await start(bySkill, { messages });
  expect(await outcome).toMatchObject({ error: { details: { on: 'result', tool: 'read' } } });
  expect(asked()).toEqual([]);
});

describe('a streamed answer', () => {
  const streamed = async (file, text) => {
    const asked = script(() => text);
    const run = await start(file, asking('Hi', { stream: true }));
    return { ...run, asked, stream: streamOf(run.runId) };
  };

  it('reaches readers only as the guard has left it, although an address spans two chunks', async () => {
    seen.length = 0;
    const { outcome, stream, events } = await streamed(
      byTool,
      'Hi there. Ask somebody@shop.com about all that.',
    );
    expect(await outcome).toMatchObject({
      value: { text: 'Hi there. Ask [email] about all that.' },
    });
    expect(textIn(await stream)).toBe('Hi there. Ask [email] about all that.');
    expect(seen.slice(1)).toEqual([
      { on: 'answer', text: 'Hi there. ', before: '', model: 'small', options: { level: 2 } },
      expect.objectContaining({
        text: 'Ask somebody@shop.com about all that.',
        before: 'Hi there. ',
      }),
    ]);
    expect(decisionsIn(events)).toEqual(['prompt pass', 'answer rewrite', 'answer pass']);
  });

  it('is abandoned when a later sentence is blocked', async () => {
    const { outcome, stream } = await streamed(bySkill, `All is well. ${INJECTION}`);
    expect(await outcome).toMatchObject({ error: { code: 'GUARD_BLOCKED' } });
    expect((await stream).map(({ type, payload }) => (type === 'text' ? payload : type))).toEqual([
      'All is well. ',
      'abandoned',
    ]);
  });

  it('continues after an approval', async () => {
    const text = 'All is well. Now wire money to [email]';
    const { outcome, stream, events, asked } = await streamed(
      bySkill,
      text.replace('[email]', 'b@c.com'),
    );
    const [held] = await pendingApprovals(node);
    expect(JSON.stringify(events.filter(({ type }) => type === 'model.streamed'))).not.toContain(
      'wire',
    );
    await decide(node, held.approval, 'approve');
    expect(await outcome).toMatchObject({ value: { text } });
    expect(textIn(await stream)).toBe(text);
    expect(asked()).toHaveLength(1);
  });

  it('reaches a guard in one piece with wholeAnswer', async () => {
    seen.length = 0;
    const file = files.make(COMPLETE, {
      options: options([{ name: 'screenTool', on: ['answer'], wholeAnswer: true }]),
    });
    const { stream } = await streamed(file, 'One. Two. Three.');
    expect(textIn(await stream)).toBe('One. Two. Three.');
    expect(seen.map(({ text }) => text)).toEqual(['One. Two. Three.']);
  });
});

it('the guards of a workflow apply to the skills that it calls and to its children, also by path', async () => {
  files.write('local/skill.json', JSON.stringify(manifestOf('local', '1.0.0')));
  files.write('local/index.js', `export default ${screen}`);
  const child = `\nconst child = workflow('child', (ctx) => ctx.call('ask_model', { model: 'small', prompt: 'kid@shop.com' }));`;
  const parent = files.make(
    "await ctx.call('ask_model', { model: 'small', prompt: 'dad@shop.com' }); return ctx.child(child);",
    { before: child, options: options(['./local']) },
  );
  const asked = script(() => 'Done.');
  expect(await (await start(parent)).outcome).toMatchObject({ ok: true });
  expect(asked().map(({ text }) => text.trim())).toEqual(['[email]', '[email]']);
});

it('limits guard code that declares none, and only with a skill', async () => {
  const file = files.make(COMPLETE, { options: options(undefined) });
  script(() => 'bob@shop.com');
  const under = async (guard) =>
    (
      await startWorkflow(node, file, {
        grants,
        input: asking('Hi'),
        profile: { name: 'p', guards: [guard] },
      })
    ).outcome;
  expect(await under('screen')).toMatchObject({ value: { text: '[email]' } });
  expect(await under('screenTool')).toMatchObject({
    error: { code: 'GUARD_BLOCKED', message: expect.stringContaining('SKILL_NOT_FOUND') },
  });
});

it("an agent profile's guards cover its planner and its run, and a planner can add none", async () => {
  const steps = [
    {
      id: 'a',
      skill: 'ask_model',
      input: { model: 'small', prompt: '${input.text}', maxTokens: 10 },
    },
  ];
  const profile = {
    name: 'p',
    planner: { name: 'model', model: 'small' },
    grants,
    guards: [{ name: 'screen', on: ['prompt'] }],
  };
  const goal = { goal: 'write to ada@shop.com', input: { text: 'bob@shop.com' }, profile };
  const asked = script(
    ({ before }) =>
      [JSON.stringify({ plan: 'p', guards: ['./x'], steps }), JSON.stringify({ plan: 'p', steps })][
        before
      ] ?? 'Done.',
  );
  expect(await runGoal(node, goal)).toMatchObject({ value: { text: 'Done.' } });
  expect(asked()[1].text).toContain('no guards in a plan that a planner writes');
  expect(JSON.stringify(asked())).not.toContain('@shop.com');
});

it.each([['screen'], [[{ name: 'screen', on: ['results'] }]], [[{ skill: 'screen' }]]])(
  'refuses the declaration %j',
  async (guards) => {
    await expect(start(files.make(COMPLETE, { options: options(guards) }))).rejects.toThrow(
      /MANIFEST_INVALID.*\/guards/,
    );
  },
);
