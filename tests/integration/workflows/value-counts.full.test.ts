/** Guards the work that a large value causes on the node's main thread. */
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { runWorkflow, workflowFiles, workflowNode } from '../../support/workflows.ts';

const files = workflowFiles();
afterAll(() => files.remove());

const MARK = 'a row of the counted value';

it('each further call parses its input once, encodes it and its result once, and takes one activation', async () => {
  const node = await workflowNode({ tools: { next: (order) => ({ ...order, n: order.n + 1 }) } });
  onTestFinished(() => node.close());
  const file = files.make(
    `for (let call = input.calls; call > 0; call--) input = { ...(await ctx.call('next', input)), call };`,
  );
  const rows = Array.from({ length: 500 }, (_, id) => ({ id, title: MARK }));
  let n = 0;
  const countsOf = async (calls) => {
    const activationsSoFar = async () => (await node.status()).hosts.calls;
    const before = await activationsSoFar();
    using stringify = vi.spyOn(JSON, 'stringify');
    using parse = vi.spyOn(JSON, 'parse');
    n += 100;
    valueIn(await runWorkflow(node, file, { input: { n, calls, rows } }));
    const marked = stringify.mock.calls.filter((_, at) =>
      stringify.mock.results[at].value?.includes(MARK),
    );
    return {
      encodings: marked.filter(([value]) => typeof value !== 'string').length,
      escapings: marked.filter(([value]) => typeof value === 'string').length,
      parses: parse.mock.calls.filter(([text]) => text.includes(MARK)).length,
      activations: (await activationsSoFar()) - before,
    };
  };
  await countsOf(1);
  const [one, two] = [await countsOf(1), await countsOf(2)];
  const further = Object.fromEntries(Object.keys(one).map((name) => [name, two[name] - one[name]]));
  expect(further).toEqual({ encodings: 2, escapings: 0, parses: 1, activations: 1 });
  expect(one).toEqual({ encodings: 3, escapings: 0, parses: 1, activations: 2 });
});
