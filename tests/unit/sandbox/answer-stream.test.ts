/**
 * A streamed model response yields the same text however it is chunked, and a secret split across
 * chunks is still redacted.
 */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ADAPTERS } from '../../../features/ai/models/providers.ts';
import { AnswerStream } from '../../../features/ai/models/response-stream.ts';

const SECRET = 'sk-1234567890abcdef';
const event = (data: unknown): string => `data: ${JSON.stringify(data)}\n\n`;

function streamThrough(words: readonly string[], cuts: readonly number[], secrets = [SECRET]) {
  const told: string[] = [];
  let at = 0;
  const stream = new AnswerStream(secrets, (text, before) => {
    expect(before).toBe(at);
    at += text.length;
    told.push(text);
  });
  const parts = words.map((content) => event({ choices: [{ delta: { content } }] }));
  const end = event({ choices: [{ delta: {}, finish_reason: 'length' }] });
  const bytes = Buffer.from(`: hello\n\n${parts.join('')}${end}data: [DONE]\n\n`);
  const places = cuts.map((cut) => cut % bytes.length).toSorted((a, b) => a - b);
  for (const [from, to] of [0, ...places].map((from, n) => [from, places[n]]))
    stream.take(bytes.subarray(from, to));
  const answer = JSON.parse(stream.end() ?? 'null');
  return { told, text: answer?.choices[0].message.content as string };
}

it('yields the same text for any chunking, and the listener receives all of it', () => {
  const word = fc.oneof(
    fc.string({ unit: 'grapheme' }),
    fc.constantFrom('sk-123456', '7890abcdef', ' '),
  );
  fc.assert(
    fc.property(fc.array(word), fc.array(fc.nat()), (words, cuts) => {
      const { told, text } = streamThrough(words, cuts);
      expect(text).toBe(words.join('').replaceAll(SECRET, '[secret]'));
      expect(told.join('')).toBe(text);
      expect(told.join('|').replaceAll('|', '')).not.toContain(SECRET);
    }),
  );
});

it('emits whole words, and holds back a multi-word secret until it is complete', () => {
  expect(streamThrough(['Hel', 'lo ', 'Ada, how'], [60, 110]).told.join('|')).toMatch(/^Hello \|/);
  const { told, text } = streamThrough(['open ', 'sesame ', 'now'], [50, 90, 130], ['open sesame']);
  expect([told, text]).toEqual([[], '[secret] now']);
});

it('returns no response for a truncated or invalid stream', () => {
  const stream = new AnswerStream([], () => undefined);
  stream.take(Buffer.from(event({ choices: [{ delta: { content: 'a' } }] })));
  expect([stream.isBegun, stream.end()]).toEqual([true, undefined]);
  for (const wrong of ['data: {"error":{}}\n\ndata: [DONE]\n', 'data: {{\ndata: [DONE]\n']) {
    const broken = new AnswerStream([], () => undefined);
    broken.take(Buffer.from(wrong));
    expect(broken.end()).toBeUndefined();
  }
});

describe('an Anthropic message stream', () => {
  const said = (type: string, more: object = {}): string =>
    `event: ${type}\ndata: ${JSON.stringify({ type, ...more })}\n\n`;
  const start = said('message_start', {
    message: { model: 'm-1', usage: { input_tokens: 7, output_tokens: 1 } },
  });
  const words = ['Hello ', 'Ada'].map((text) =>
    said('content_block_delta', { index: 0, delta: { type: 'text_delta', text } }),
  );
  const end = said('message_delta', {
    delta: { stop_reason: 'end_turn' },
    usage: { output_tokens: 9 },
  });
  const read = (text: string) => {
    const told: string[] = [];
    const stream = new AnswerStream([], (word) => told.push(word), {
      pieceOf: ADAPTERS.anthropic.piece,
    });
    stream.take(Buffer.from(text));
    return { answer: JSON.parse(stream.end() ?? 'null'), told: told.join('') };
  };

  it('yields a normal response with token usage', () => {
    const { answer, told } = read(
      `${start}${said('ping')}${words.join('')}${end}${said('message_stop')}`,
    );
    expect(told).toBe('Hello Ada');
    expect(answer).toEqual({
      model: 'm-1',
      choices: [{ message: { content: 'Hello Ada', tool_calls: [] }, finish_reason: 'stop' }],
      usage: { prompt_tokens: 7, completion_tokens: 9 },
    });
  });

  it('yields no response if it is truncated or reports an error', () => {
    expect(read(`${start}${words.join('')}`).answer).toBeNull();
    const failed = said('error', { error: { type: 'overloaded_error', message: 'Overloaded' } });
    expect(read(`${start}${words[0]}${failed}${end}`).answer).toBeNull();
  });
});

it('assembles tool calls from their chunks', () => {
  const stream = new AnswerStream([], () => undefined);
  const pieces = [
    { index: 0, id: 'a', function: { name: 'search', arguments: '' } },
    { index: 1, id: 'b', function: { name: 'buy', arguments: '{' } },
    { index: 0, function: { arguments: '{"for":' } },
    { index: 1, function: { arguments: '}' } },
    { index: 0, function: { arguments: '"tea"}' } },
  ];
  for (const piece of pieces)
    stream.take(Buffer.from(event({ choices: [{ delta: { tool_calls: [piece] } }] })));
  stream.take(Buffer.from(event({ choices: [{ delta: {}, finish_reason: 'tool_calls' }] })));
  expect(JSON.parse(stream.end() ?? '').choices[0].message.tool_calls).toEqual([
    { id: 'a', function: { name: 'search', arguments: '{"for":"tea"}' } },
    { id: 'b', function: { name: 'buy', arguments: '{}' } },
  ]);
});

it('stops once the text exceeds the size limit', () => {
  const told: string[] = [];
  const options = { maxCharacters: 10, onTooLong: () => void told.push('enough') };
  const stream = new AnswerStream([], () => undefined, options);
  const said = (content: string) => Buffer.from(event({ choices: [{ delta: { content } }] }));
  stream.take(said('a'.repeat(10)));
  expect(told).toEqual([]);
  stream.take(said('a'));
  expect([told, stream.isTooLong, stream.end()]).toEqual([['enough'], true, undefined]);
});
