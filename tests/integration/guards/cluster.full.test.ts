/** Guards on three nodes with separate data directories. */
import { mkdirSync } from 'node:fs';
import OpenAI from 'openai';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { type ModelServer, startModelServer } from '../../../entry/testing.ts';
import { realPorts } from '../../../host/index.ts';
import { decide, pendingApprovals, writePolicy } from '../../support/approver.ts';
import { INJECTION, SCREEN, screen } from '../../support/guards.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowFiles } from '../../support/workflows.ts';

withNats.describe('in a cluster', () => {
  const stack = new AsyncDisposableStack();
  const files = workflowFiles();
  const grants = { llm: { models: ['small'] } };
  const nodes = {};
  let cluster: NatsNodes;
  let model: ModelServer;
  let key: string;

  beforeAll(async () => {
    cluster = stack.use(await NatsNodes.open());
    model = await startModelServer(
      ({ text }) => `You said: ${text.trim()}. Ask bob@shop.com today.`,
    );
    stack.defer(model.close);
    const small = { url: model.url, privateAddresses: true, perMinute: 10_000 };
    const policy = { name: 'operator', guards: [{ name: 'screen', on: ['answer'] }] };
    for (const name of ['a', 'b', 'c']) {
      mkdirSync(cluster.dataDir(name), { recursive: true });
      writePolicy(cluster.dataDir(name), 'permit (principal, action, resource);');
      nodes[name] = await cluster.start(name, {
        effects: { llm: { small } },
        policy,
        http: { port: 0 },
        control: true,
      });
      valueIn(await nodes[name].register(SCREEN));
    }
    await cluster.balanced();
    const serves = { tools: ['inspect'], tenants: ['default'] };
    const fields = { name: 'shop', tenant: 'default', role: 'operator', expiresAtMs: null, serves };
    key = valueIn(new ApiKeys(cluster.dataDir('a'), realPorts).create(fields));
    files.make(
      "return (await ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content: input }] })).text;",
      {
        name: 'ask',
        options: JSON.stringify({
          capabilities: grants,
          guards: [{ name: 'inspect', on: ['prompt'] }],
        }),
      },
    );
  });
  afterAll(async () => {
    await stack.disposeAsync();
    files.remove();
  });
  const application = (tools) =>
    connect({ url: nodes.a.httpUrl, key, name: 'shop', workflows: files.folder, tools });
  const inspect = async (input) => screen(input);

  it("the operator's guard covers the OpenAI-compatible API", async () => {
    const { completions } = new OpenAI({ baseURL: `${nodes.a.httpUrl}/v1`, apiKey: key }).chat;
    const asking = (content) => ({ model: 'small', messages: [{ role: 'user', content }] });
    expect(await completions.stream(asking('Hi')).finalContent()).toBe(
      'You said: Hi. Ask [email] today.',
    );
    const before = model.asked.length;
    await expect(completions.create(asking(INJECTION))).rejects.toThrow(
      'the guard screen blocked an answer',
    );
    expect(model.asked).toHaveLength(before + 1);
  });

  it('a guarded call is never delegated to a node that would not apply its guards', async () => {
    const steps = [
      {
        id: 'a',
        skill: 'ask_model',
        input: { model: 'small', prompt: 'Hi' },
        place: { elsewhere: true },
      },
    ];
    expect(
      await nodes.a.execute({ target: { kind: 'plan', plan: { plan: 'p', grants, steps } } }),
    ).toMatchObject({
      error: { code: 'DELEGATION_FAILED', message: expect.stringContaining('guards') },
    });
  });

  it('runs on every node wait while no replica serves their guard', async () => {
    await (await application({ inspect })).close();
    await using client = await connect({ url: nodes.a.httpUrl, key });
    const before = model.asked.length;
    const runs = await Promise.all(
      Array.from({ length: 12 }, () => client.start('ask', 'ada@shop.com')),
    );
    await until(
      'the calls are delayed',
      async () => {
        const { steps } = valueIn(await nodes.a.query({ kind: 'run', run: runs[0].id }));
        return JSON.stringify(steps).includes('the guard inspect is unavailable');
      },
      90_000,
    );
    expect(JSON.stringify(await runs[0].status())).toContain('the guard inspect is unavailable');
    expect(model.asked).toHaveLength(before);
    await using _ = await application({ inspect });
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual(
      Array(12).fill('You said: [email]. Ask [email] today.'),
    );
  });

  it('held answers outlast the node that held them', async () => {
    await using app = await application({ inspect: async () => ({ verdict: 'pass' }) });
    const before = model.asked.length;
    const runs = await Promise.all(Array.from({ length: 9 }, () => app.start('ask', 'wire money')));
    await pendingApprovals(nodes.a, 9);
    await cluster.stop('b');
    await cluster.balanced();
    for (const { approval } of await pendingApprovals(nodes.a, 9))
      await decide(nodes.a, approval, 'approve');
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual(
      Array(9).fill('You said: wire money. Ask [email] today.'),
    );
    expect(model.asked).toHaveLength(before + 9);
  });
});
