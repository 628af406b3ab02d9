/** Tests that an index notices another embedding model under the same name. */
import { expect, it } from 'vitest';
import { DEFAULT_TENANT, failure, success, valueIn } from '../../../contracts/index.ts';
import type { Embedder } from '../../../features/ai/memory/embedder.ts';
import { realPorts } from '../../../host/index.ts';
import { memoriesOver, stateBackend } from '../../support/memories.ts';
import { until } from '../../support/until.ts';

const owner = { tenant: DEFAULT_TENANT, agent: 'docs' };
const collection = { ...owner, kind: 'passages' } as const;
const TEXTS = [...'abcdefghijklmnopqrstuvwxy'].map((letter) => `${letter}-text`);

/** Maps the first letter of a text to a dimension. Each `shift` is another model. */
async function indexed() {
  const model = {
    shift: 0,
    length: 26,
    noise: 0,
    textsLeft: Infinity,
    embedded: 0,
    isErratic: false,
  };
  const embed: Embedder['embed'] = async (texts) => {
    // Only batches are limited, as by a quota of tokens.
    if (texts.length > 2) model.textsLeft -= texts.length;
    if (texts.length > 2 && model.textsLeft < 0)
      return failure('SERVICE_FAILED', { service: 'model', reason: 'it is overloaded' });
    model.embedded += texts.length;
    if (model.isErratic) model.shift++;
    const vectorOf = (text: string) =>
      Array.from({ length: model.length }, (_, at) =>
        at === (text.charCodeAt(0) + model.shift) % 26 ? 1 : model.noise,
      );
    return success(texts.map(vectorOf));
  };
  const time = { nowMs: 0 };
  const backend = stateBackend();
  const clock = { ...realPorts.clock, monotonicMs: () => time.nowMs };
  const start = () => memoriesOver(backend, { name: 'alias', mayChange: true, embed }, clock);
  const node = { memories: start() };
  valueIn(
    await node.memories.index(owner, { passages: TEXTS.map((text) => ({ id: text, text })) }),
  );
  const search = (query: string, mode: 'vector' | 'hybrid' = 'vector') =>
    node.memories.search(owner, { query, mode, limit: 1 });
  const revisions = async () =>
    (await backend.list(collection, {})).map(({ revision }) => revision);
  const expectAllFound = async () => {
    await until('the renewal ends', async () => (await search('a')).ok);
    for (const id of TEXTS) expect(await search(id)).toMatchObject({ value: [{ id }] });
  };
  const restart = () => {
    node.memories = start();
  };
  return { model, time, search, revisions, expectAllFound, restart };
}

it.each([
  ['the same length', { shift: 3 }],
  ['another length', { length: 40 }],
])('embeds an index again for a model with vectors of %s', async (_, change) => {
  const { model, time, search, expectAllFound } = await indexed();
  await expectAllFound();
  Object.assign(model, change);
  time.nowMs += 60_000;
  expect(await search('a')).toMatchObject({ error: { code: 'STATE_UNAVAILABLE' } });
  await expectAllFound();
});

it('searches by keyword meanwhile, and resumes an interrupted renewal after a restart', async () => {
  const { model, search, expectAllFound, restart } = await indexed();
  Object.assign(model, { shift: 3, textsLeft: 10 });
  restart();
  expect(await search('quince', 'hybrid')).toEqual(success([]));
  await until('the model fails', () => model.textsLeft < 0);
  model.textsLeft = Infinity;
  restart();
  await expectAllFound();
});

it.each([
  ['slightly noisy', { noise: 0.01 }],
  ['erratic', { isErratic: true }],
])('rewrites nothing for a model that is %s, and checks once a minute', async (_, change) => {
  const { model, search, revisions, restart } = await indexed();
  const before = await revisions();
  Object.assign(model, change);
  restart();
  valueIn(await search('a'));
  const { embedded } = model;
  valueIn(await search('b'));
  expect(model.embedded).toBe(embedded + 1);
  expect(await revisions()).toEqual(before);
});
