/** How the built-in skills cope with the limits of models. */
import { expect, it } from 'vitest';
import remember from '../../../skills/remember/index.ts';
import vectorSearch from '../../../skills/vector_search/index.ts';

it('remember sets no temperature, and stores its fact if the model refuses', async () => {
  const requests: object[] = [];
  const complete = async (request: object) => {
    requests.push(request);
    throw Object.assign(new Error('model m rejected the call'), { code: 'SERVICE_REFUSED' });
  };
  const memory = {
    recall: async () => ({ facts: [{ id: 'old', text: 'Ada likes tea.' }] }),
    remember: async () => ({ id: 'new', replaced: [] }),
  };
  const input = { agent: 'clerk', text: 'Ada likes coffee.', model: 'm' };
  expect(await remember(input, { llm: { complete }, memory } as never)).toEqual({
    id: 'new',
    replaced: [],
    lacks: 'model m rejected the call',
  });
  expect(requests).toEqual([{ model: 'm', messages: expect.any(Array) }]);
});

it('vector_search embeds fewer passages per call when vectors are long', async () => {
  const sizes: number[] = [];
  const embed = async ({ texts }: { texts: string[] }) => {
    sizes.push(texts.length);
    return { vectors: texts.map(() => new Array(3_072).fill(1)) };
  };
  const texts = Array.from({ length: 30 }, (_, at) => ({ id: `${at}`, text: 'tea' }));
  await vectorSearch({ texts, query: 'tea', model: 'm' }, { llm: { embed } } as never);
  expect(sizes).toEqual([1, 22, 8]);
});
