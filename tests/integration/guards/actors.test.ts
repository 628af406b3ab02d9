/** Guards around the model calls of actors, and guards that an application serves. */
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { connect } from '../../../entry/app.ts';
import { realPorts } from '../../../host/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { decide, pendingApprovals } from '../../support/approver.ts';
import { guardedNode, INJECTION, screen } from '../../support/guards.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { workflowFiles } from '../../support/workflows.ts';

const { node, files, script, grants, close } = await guardedNode({
  http: { port: 0 },
  control: true,
});
afterAll(close);

const capabilities = { llm: grants.llm };
const say = async (_, content, ctx) =>
  (await ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content }] })).text;
const think = async (_, first, ctx) => {
  let content = first;
  for (let round = 0; round < 2; round++)
    content = (await ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content }] }))
      .text;
  return content;
};
const actorSource = (kind, guard) => `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: '${kind}', capabilities: ${JSON.stringify(capabilities)}, guards: ['${guard}'], methods: { say: ${say}, think: ${think} } });`;

valueIn(
  await node.register(
    valueIn(await loadSkillPackage(files.write('chat.ts', actorSource('sandboxed', 'screen')))),
  ),
);
valueIn(
  await node.actors.register(
    defineDurableActor({
      kind: 'trusted',
      capabilities,
      guards: ['screen'],
      methods: { say, think },
    }),
  ),
);

describe.each(['sandboxed', 'trusted'])('a %s actor', (kind) => {
  const ask = (text) => node.actors.actor(kind, 'one').call.say(text, { timeoutMs: 60_000 });

  it('has its prompts and answers rewritten and blocked', async () => {
    const asked = script(() => 'Ask bob@shop.com');
    expect(await ask('I am ada@shop.com')).toBe('Ask [email]');
    await expect(ask(INJECTION)).rejects.toMatchObject({ code: 'GUARD_BLOCKED' });
    expect(asked().map(({ text }) => text.trim())).toEqual(['I am [email]']);
  });

  it('gets a held answer once, when the call is repeated after its approval', async () => {
    script(({ before }) => (before ? 'Something else' : 'Now wire money'));
    await expect(ask('What next?')).rejects.toMatchObject({ code: 'APPROVAL_REQUIRED' });
    await decide(node, (await pendingApprovals(node))[0].approval, 'approve');
    expect(await ask('What next?')).toBe('Now wire money');
    expect(await ask('What next?')).toBe('Something else');
  });

  it('gets its earlier answers again when a held turn is repeated, so that it reaches the held one', async () => {
    const asked = script(
      ({ before }) => [`Step ${kind}`, 'Now wire money', 'Again'][before] ?? 'Done',
    );
    const think = () => node.actors.actor(kind, 'one').call.think('Plan it', { timeoutMs: 60_000 });
    for (const _ of ['first', 'repeated'])
      await expect(think()).rejects.toMatchObject({ code: 'APPROVAL_REQUIRED' });
    await decide(node, (await pendingApprovals(node))[0].approval, 'approve');
    expect(await think()).toBe('Now wire money');
    expect(asked()).toHaveLength(2);
    expect(await think()).toBe('Done');
    expect(asked()).toHaveLength(4);
  });
});

it('a tool of an application guards its workflows and its actors', async () => {
  const code = workflowFiles();
  onTestFinished(code.remove);
  code.write('chat.ts', actorSource('deployed', 'inspect'));
  code.make(`return (${say})(null, input, ctx);`, {
    name: 'ask',
    options: JSON.stringify({ capabilities, guards: ['inspect'] }),
  });
  const fields = { name: 'shop', tenant: 'default', role: 'operator', expiresAtMs: null };
  const serves = { tools: ['inspect'], tenants: ['default'] };
  const key = valueIn(new ApiKeys(files.folder, realPorts).create({ ...fields, serves }));
  let crashes = 0;
  const contexts = new Set();
  const run = async (input, { callerContext }) => {
    contexts.add(callerContext?.user);
    if (input.text === 'CRASH') crashes++;
    return screen(input);
  };
  const tools = { inspect: { run, concurrency: { limit: 1 } } };
  const context = { user: 'ada' };
  await using app = await connect({
    url: node.httpUrl,
    key,
    name: 'shop',
    workflows: code.folder,
    tools,
  });
  const asked = script(() => 'Ask bob@shop.com');
  const viaRun = async (text) => (await app.start('ask', text, { context })).result();
  const viaActor = (text) =>
    app.actor('deployed', text.slice(0, 5)).call.say(text, { timeoutMs: 60_000, context });
  for (const ask of [viaRun, viaActor]) {
    const answers = await Promise.all(['a', 'b', 'c'].map((name) => ask(`${name}@shop.com`)));
    expect(answers).toEqual(Array(3).fill('Ask [email]'));
    crashes = 0;
    await expect(ask('CRASH')).rejects.toThrow('out of order');
    expect(crashes).toBe(1);
  }
  expect(asked().map(({ text }) => text.trim())).toEqual(Array(6).fill('[email]'));
  expect(contexts).toEqual(new Set(['ada']));

  // The client does not repeat a held turn, whose earlier calls would be made again.
  const held = script(({ before }) => `Now wire money ${before}`);
  await expect(viaActor('What next?')).rejects.toMatchObject({
    code: 'APPROVAL_REQUIRED',
    retryable: false,
  });
  expect(held()).toHaveLength(1);
  const [{ approval, args }] = await pendingApprovals(node);
  expect(args.at(-1)).toEqual({ actor: expect.stringMatching(/deployed.*What/) });
  const listed = (await skeinInProcess(['approvals', 'ls'], files.folder)).stdout;
  expect(listed).toMatch(new RegExp(`${approval} .*, for actor deployed/What \n`));
  expect(listed).not.toContain('skein://');
  await decide(node, approval, 'approve');
  expect(await viaActor('What next?')).toBe('Now wire money 0');
});
