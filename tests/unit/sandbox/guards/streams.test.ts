/** Streams in which several texts or calls are open at once, or other events arrive in the middle of a sentence. */
import OpenAI from 'openai';
import { describe, expect, it } from 'vitest';
import { through } from '../../../support/guarded-fetch.ts';

const [START, END] = ['Ask ada@sh', 'op.com now.'];
const MASKED = 'Ask [email] now.';
const chunk = (delta, index = 0, finish_reason = null) => ({
  id: 'c',
  choices: [{ index, delta, finish_reason }],
});
const call = (fields, name, json) => ({ ...fields, function: { name, arguments: json } });
const clientOf = ({ fetch }) => new OpenAI({ apiKey: 'k', fetch, maxRetries: 0 });

async function deltasOf(provider, index = 0) {
  const stream = await clientOf(provider).chat.completions.create({
    model: 'm',
    messages: [],
    stream: true,
  });
  return (await Array.fromAsync(stream))
    .flatMap(({ choices = [] }) => choices)
    .filter((choice) => choice.index === index)
    .map(({ delta }) => delta);
}

describe('a sentence stays whole', () => {
  it.each([
    ['another choice begins', chunk({ content: 'Hi' })],
    ['another choice ends', chunk({}, 0, 'stop')],
    ['another choice calls a tool', chunk({ tool_calls: [call({ index: 0 }, 'mail', '{}')] })],
    ['the server sends a heartbeat', {}],
  ])('when %s', async (_, between) => {
    const events = [chunk({ content: START }, 1), between, chunk({ content: END }, 1, 'stop')];
    expect((await deltasOf(through(events), 1)).map(({ content }) => content).join('')).toBe(
      MASKED,
    );
  });

  it('when reasoning resumes', async () => {
    const events = [{ content: START }, { reasoning: 'Hm' }, { content: END }].map((each) =>
      chunk(each),
    );
    expect((await deltasOf(through(events))).map(({ content }) => content).join('')).toBe(MASKED);
  });

  it.each([
    [
      'reasoning_details',
      (text) => [{ type: 'reasoning.text', index: 0, text }],
      ([block]) => block.text,
    ],
    [
      'thinking_blocks',
      (thinking) => [{ type: 'thinking', thinking }],
      ([block]) => block.thinking,
    ],
    [
      'content',
      (text) => [{ type: 'thinking', thinking: [{ type: 'text', text }] }],
      ([block]) => block.thinking[0].text,
    ],
  ])('when it arrives in blocks of %s', async (field, blocksOf, textOf) => {
    const deltas = await deltasOf(
      through([START, END].map((text) => chunk({ [field]: blocksOf(text) }))),
    );
    expect(deltas.map((delta) => textOf(delta[field])).join('')).toBe(MASKED);
  });

  it.each([
    ['a keepalive', { type: 'keepalive' }, 'a'],
    [
      'the end of another item',
      { type: 'response.web_search_call.completed', output_index: 1, item_id: 'w' },
      'a',
    ],
    ['a new ID of its item', { type: 'response.in_progress' }, 'b'],
  ])('in a response, despite %s', async (_, between, laterId) => {
    const delta = (text, item_id) => ({
      type: 'response.output_text.delta',
      output_index: 0,
      content_index: 0,
      item_id,
      delta: text,
    });
    const { responses } = clientOf(through([delta(START, 'a'), between, delta(END, laterId)]));
    const events = await Array.fromAsync(
      await responses.create({ model: 'm', input: '', stream: true }),
    );
    expect(events.map((event) => event.delta).join('')).toBe(MASKED);
  });

  it('when a character is cut between its surrogates', async () => {
    const provider = through(['Hi \ud83d', '\ude00. Bye'].map((content) => chunk({ content })));
    expect((await deltasOf(provider)).map(({ content }) => content).join('')).toBe('Hi 😀. Bye');
    expect(provider.seen.map(({ text }) => text).join('')).toBe('Hi 😀. Bye');
  });
});

it.each([
  [
    'interleaved',
    [
      [call({ index: 0 }, 'list', '{')],
      [call({ index: 1 }, 'drop', '{"a"')],
      [call({ index: 0 }, undefined, '}'), call({ index: 1 }, undefined, ':1}')],
    ],
  ],
  [
    'in one chunk under one index',
    [[call({ index: 0, id: 'a' }, 'list', '{}'), call({ index: 0, id: 'b' }, 'drop', '{"a":1}')]],
  ],
  [
    'under one index, the first without arguments',
    [[call({ index: 0, id: 'a' }, 'list', '')], [call({ index: 0, id: 'b' }, 'drop', '{"a":1}')]],
  ],
  [
    'without an index',
    [
      [call({ id: 'a' }, 'list', '{}')],
      [call({ id: 'b' }, 'drop', '')],
      [call({}, undefined, '{"a":1}')],
    ],
  ],
])('a guard gets each call with its own tool and arguments if they are %s', async (_, chunks) => {
  const provider = through(chunks.map((tool_calls) => chunk({ tool_calls })));
  await deltasOf(provider);
  expect(provider.seen.map(({ tool, text }) => `${tool} ${text}`)).toEqual([
    'list {}',
    'drop {"a":1}',
  ]);
});

it.each([
  [
    'messages',
    [
      {
        type: 'content_block_start',
        index: 0,
        content_block: { type: 'tool_use', name: 'list', input: {} },
      },
      { type: 'content_block_stop', index: 0 },
    ],
  ],
  [
    'responses',
    ['added', 'done'].map((step) => ({
      type: `response.output_item.${step}`,
      output_index: 0,
      item: { type: 'function_call', name: 'list', arguments: '' },
    })),
  ],
])('a rewrite reaches a call that was streamed without arguments in %s', async (path, events) => {
  const { fetch, seen } = through(events, () => ({ verdict: 'rewrite', text: '{"limit":5}' }));
  const response = await fetch(`https://models.test/v1/${path}`, {
    body: JSON.stringify({ model: 'm', messages: [] }),
  });
  expect(await response.text()).toContain('limit');
  expect(seen).toHaveLength(1);
});
