/** `skein skills evolve` on two nodes with separate data directories, and a scripted model. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json as bodyOf } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { jetStreamIn, startExternalNats } from '../support/external-nats.ts';
import { dataDir, skein, startSkeinUp, type Up } from '../support/skein-command.ts';
import { skillFolders } from '../support/skill-folder.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const [root, skills] = [dataDir(), skillFolders()];
const at = (name: string) => join(root.path, name);
afterAll(() => {
  root.remove();
  skills.remove();
});
async function ask(node: string, ...args: string[]) {
  const { code, stdout, stderr } = await skein([...args, '--json'], at(node));
  return { code, stderr, ...JSON.parse(stdout.trim().split('\n').at(-1) || '{}') };
}
const lineageOf = async (node: string, name: string) =>
  JSON.parse((await skein(['skills', 'lineage', name, '--json'], at(node))).stdout);
const version = (name: string, number: string, body: string, fields = {}) =>
  skills.make({ name, version: number, ...fields }, { 'index.js': `export default ${body};` });
function examplesFile(name: string, examples: readonly object[]): string {
  writeFileSync(at(`${name}.jsonl`), examples.map((each) => JSON.stringify(each)).join('\n'));
  return at(`${name}.jsonl`);
}
const range = (from: number, length: number) => Array.from({ length }, (_, index) => from + index);
const absolute = (inputs: readonly number[]) =>
  inputs.map((input) => ({ input, output: Math.abs(input) }));
const verdicts = ({ candidates }) => candidates.map(({ verdict }) => verdict);

it('the example promotes the fix without a running node', async () => {
  const example = (name: string) => `examples/evolution/${name}`;
  const evolve = (...more: string[]) =>
    ask('', 'skills', 'evolve', 'slug', ...more, '--examples', example('slugs.jsonl'));
  await ask('', 'skills', 'add', example('original'));
  expect(await evolve()).toMatchObject({ code: 1, examples: 8, current: { correct: 4 } });
  expect(await evolve(example('candidates'), '--dry-run')).toMatchObject({
    code: 0,
    generation: null,
  });
  expect(await lineageOf('', 'slug')).toEqual([]);
  const result = await evolve(example('candidates'));
  expect(result.candidates).toMatchObject([
    { verdict: 'worse', correct: 7, broken: 1, wrong: [{ place: 'line 2' }] },
    { verdict: 'better', correct: 8, contentHash: result.generation.said.contentHash },
  ]);
  expect(await evolve()).toMatchObject({ code: 0, current: { version: '1.1.0', correct: 8 } });

  const rollback = (...to: string[]) => ask('', 'skills', 'rollback', 'slug', ...to);
  expect((await rollback('1.1.0')).generation.hash).toBe(result.generation.hash);
  expect((await rollback()).generation.said.version).toBe('1.0.0');
  expect((await rollback()).error.message).toContain('whose current version replaced an earlier');
  expect(await lineageOf('', 'slug')).toHaveLength(3);
});

withNats.describe('in a cluster', { timeout: 600_000 }, () => {
  const members: Up[] = [];
  let nats: Awaited<ReturnType<typeof startExternalNats>>;
  let replies: ((prompt: string) => string)[] = [];
  const prompts: string[] = [];
  const server = createServer(async (request, response) => {
    if (request.method === 'GET') return void response.writeHead(503).end();
    const { messages } = (await bodyOf(request)) as { messages: { content: string }[] };
    prompts.push(messages.at(-1)?.content ?? '');
    const message = { role: 'assistant', content: replies.shift()?.(prompts.at(-1) ?? '') };
    const usage = { prompt_tokens: 100, completion_tokens: 10 };
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ choices: [{ message, finish_reason: 'stop' }], usage }));
  });
  const host = () => `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const evolve = (...args: string[]) => ask('alpha', 'skills', 'evolve', ...args);
  const runOn = async (node: string, name: string, input: unknown) =>
    (await ask(node, 'run', name, `--input=${JSON.stringify(input)}`)).value;

  beforeAll(async () => {
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    nats = await startExternalNats((folder) => [jetStreamIn(folder)]);
    writeFileSync(at('secret'), 'the join secret of this test', { mode: 0o600 });
    const coder = { url: `http://${host()}/v1/chat/completions`, privateAddresses: true };
    writeFileSync(at('effects.yaml'), JSON.stringify({ llm: { coder } }));
    const flags = [
      '--nats',
      nats.url,
      '--join-secret-file',
      at('secret'),
      '--effects',
      at('effects.yaml'),
    ];
    members.push(
      ...(await Promise.all([
        startSkeinUp(at('alpha'), [...flags, '--nodes', '2', '--threads', '1']),
        startSkeinUp(at('beta'), [...flags, '--threads', '1']),
      ])),
    );
    await until(
      'the nodes see each other',
      async () => (await ask('beta', 'status')).cluster?.members.length === 3,
    );
  });
  afterAll(async () => {
    for (const { up } of members) up.kill('SIGTERM');
    await Promise.all(members.map(({ ended }) => ended));
    await nats?.close();
    server.close();
  });

  it('promotes the best candidate on every node, records why, and rolls back', async () => {
    await ask('alpha', 'skills', 'add', version('abs', '1.0.0', '(n) => n'));
    const examples = examplesFile('abs', [
      ...absolute(range(-120, 240)),
      { input: 'x', error: 'not a number' },
      { input: 'y', output: { error: { code: 'SKILL_THREW', message: 'y' } } },
    ]);
    const strict = `(n) => {
      if (n === 'y') return { error: { code: 'SKILL_THREW', message: 'y' } };
      if (typeof n !== 'number') throw new Error('not a number');
      return Math.abs(n);
    }`;
    const result = await evolve(
      'abs',
      version('abs', '1.1.0', '(n) => (n < -100 ? -n : n)'),
      version('abs', '1.1.0', '(n) => -n'),
      version('abs', '1.1.0', strict),
      version('abs', '1.1.0', '(n) => }'),
      version('abs', '9.0.0', strict, { capabilities: { fs: 'read' } }),
      '--examples',
      examples,
    );
    expect(verdicts(result), result.stderr).toEqual(['better', 'worse', 'better', 'refused']);
    expect(result.skipped).toMatchObject([{ error: { code: 'SKILL_BUILD_FAILED' } }]);
    expect(result.stderr).toContain('In effect on 3 of 3 nodes');
    expect(await runOn('beta', 'abs', -3)).toBe(3);
    const [first, { said }] = await lineageOf('beta', 'abs');
    expect(said).toMatchObject({
      parent: first.hash,
      evaluation: { examples: 242, correct: 242, correctBefore: 120, replicas: 3 },
    });

    const [run = ''] = Object.keys(said.receipts);
    await ask('beta', 'receipt', run, at('receipt'));
    const { predicate } = await ask('beta', 'verify', at('receipt'));
    expect(predicate.calls[0].hashes.package).toBe(said.contentHash);
    expect(predicate.verified).toEqual(Array(20).fill(expect.objectContaining({ agreeing: 3 })));

    await ask('beta', 'skills', 'rollback', 'abs');
    expect(await runOn('alpha', 'abs', -3)).toBe(-3);
    expect(await evolve('abs', 'abs@1.1.0', '--examples', examples)).toMatchObject({ code: 0 });
    expect(await runOn('beta', 'abs', -3)).toBe(3);
  });

  it("forecasts a plan from another node's runs", async () => {
    const steps = [{ id: 'greet', skill: 'hello', input: { name: 'Ada' } }];
    writeFileSync(at('plan.yaml'), JSON.stringify({ plan: 'forecast', steps }));
    for (const node of ['alpha', 'alpha', 'beta']) await ask(node, 'run', at('plan.yaml'));
    expect(await ask('beta', 'simulate', at('plan.yaml'))).toMatchObject({ runs: 3 });
    expect(await ask('beta', 'simulate', at('plan.yaml'), '--tenant', 'acme')).toMatchObject({
      runs: 0,
    });
  });

  it('has a model repair the code, and refuses code that memorises or imports', async () => {
    await ask('alpha', 'skills', 'add', version('size', '1.0.0', '(n) => n'));
    const examples = examplesFile('size', absolute(range(-1010, 20).concat(range(2000, 10))));
    const shownIn = (prompt: string) =>
      [...prompt.matchAll(/"input":(-?\d+)/g)].map(([, n]) => Number(n));
    const block = (code: string) => `Here it is:\n\`\`\`js\n${code}\n\`\`\``;
    writeFileSync(at('private.json'), '"a private value"');
    replies = [
      () => 'I cannot.',
      () => block("import text from '../../private.json'; export default () => text;"),
      (prompt) =>
        block(
          `export default (n) => (${JSON.stringify(shownIn(prompt))}.includes(n) ? Math.abs(n) : n);`,
        ),
      () => block('export default (n: number) => Math.abs(n);'),
    ];
    const result = await evolve(
      'size',
      '--examples',
      examples,
      '--model',
      'coder',
      '--out',
      at('out'),
    );
    expect(verdicts(result), result.stderr).toEqual(['overfitted', 'better']);
    expect(result.model.tokens).toBe(440);
    expect(prompts).toHaveLength(4);
    expect(prompts[1]).toContain('no complete code block');
    expect(prompts[2]).toContain('private.json');
    expect(prompts.join()).not.toContain('a private value');
    expect(new Set(prompts.flatMap(shownIn).filter((n) => n < 0)).size).toBe(10);
    expect(readdirSync(at('out'))).toHaveLength(2);
    expect(readFileSync(join(result.candidates[1].target, 'index.ts'), 'utf8')).toContain(
      'n: number',
    );
    const ancestors = [result.candidates[0].contentHash, result.current.contentHash];
    expect(result.generation.said).toMatchObject({
      version: '1.0.1',
      evaluation: { proposal: { model: 'coder', seed: 1, ancestors } },
    });
    expect(await runOn('beta', 'size', -7)).toBe(7);
    expect(existsSync('size-candidates')).toBe(false);
  });

  it('judges by an oracle, and promotes nothing if the oracle fails', async () => {
    await ask('alpha', 'skills', 'add', version('root', '1.0.0', '(n) => n / 2'));
    const examples = examplesFile(
      'root',
      [2, 3, 4].map((input) => ({ input })),
    );
    const judged = (oracle: string) =>
      evolve(
        'root',
        version('root', '1.1.0', '(n) => n ** 0.5'),
        '--examples',
        examples,
        '--oracle',
        version('judge', '1.0.0', oracle),
      );
    expect((await judged('() => { throw new Error("broken"); }')).error).toMatchObject({
      code: 'EVALUATION_FAILED',
    });
    expect((await judged('() => 1')).error).toMatchObject({ code: 'EVALUATION_FAILED' });
    expect(await lineageOf('alpha', 'root')).toEqual([]);
    const result = await judged(
      '({ input, output }) => ({ correct: Math.abs(output ** 2 - input) < 1e-9, reason: "no root" })',
    );
    expect(result).toMatchObject({
      code: 0,
      current: { correct: 1, wrong: [{ reason: 'no root' }, {}] },
    });
  });

  it('does not promote a candidate that is right by luck', async () => {
    await ask('alpha', 'skills', 'add', version('coin', '1.0.0', '() => false'));
    const examples = examplesFile(
      'coin',
      range(0, 40).map((input) => ({ input, output: true })),
    );
    const result = await evolve(
      'coin',
      version('coin', '1.1.0', '() => Math.random() < 0.4'),
      '--examples',
      examples,
    );
    expect(result).toMatchObject({
      code: 1,
      generation: null,
      candidates: [{ verdict: 'unconfirmed' }],
    });
  });

  it('does not count an outage against the current version', async () => {
    const fields = { capabilities: { http: { hosts: [host()] } }, effects: 'read' };
    const fetching = `async (_, ctx) => (await ctx.http.request({ url: 'http://${host()}/', failWhenUnwell: true })).body`;
    await ask('alpha', 'skills', 'add', version('price', '1.0.0', fetching, fields));
    const examples = examplesFile('price', [{ input: 1, output: '5' }]);
    const result = await evolve(
      'price',
      version('price', '1.1.0', '() => "5"'),
      '--examples',
      examples,
      '--yes',
    );
    expect(result.error).toMatchObject({
      code: 'EVALUATION_FAILED',
      message: expect.stringContaining('HTTP_STATUS'),
    });
  });

  it('contains a candidate that loops, and the current version stays in service', async () => {
    await ask('alpha', 'skills', 'add', version('loop', '1.0.0', '(n) => n'));
    const examples = examplesFile('loop', absolute(range(-2, 5)));
    const result = await evolve(
      'loop',
      version('loop', '1.1.0', '() => { for (;;); }'),
      '--examples',
      examples,
    );
    expect(result.candidates).toMatchObject([{ verdict: 'worse', correct: 0 }]);
    expect(result.candidates[0].wrong[0].actual.error.code).toBe('SKILL_CPU_EXCEEDED');
    expect(await runOn('alpha', 'loop', 4)).toBe(4);
  });
});
