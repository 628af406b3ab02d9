/** How the console and the CLI show a stream. */
import { expect, it } from 'vitest';
import { StreamBlocks } from '../../../api/console/stream-blocks.ts';
import { StreamPrinter } from '../../../cli/runs/stream-printer.ts';

const EVENTS = [
  { payload: { type: 'text-start' } },
  { payload: { type: 'text-delta', delta: 'Hel' } },
  { payload: { type: 'text-delta', delta: 'p' } },
  { type: 'text', payload: 'a\n\u001b[2J', step: 'llm' },
  { type: 'abandoned', payload: { from: 2 } },
  { payload: 'Hello' },
  { payload: { rows: 1 } },
].map((event, at) => ({ type: 'item', sequence: at + 1, ...event }));

it('prints joined text behind a margin, without control characters', () => {
  const written = [];
  const printer = new StreamPrinter((text) => written.push(text));
  for (const event of EVENTS) printer.print(event);
  const lines = [
    'Help',
    'a',
    '\\u001b[2J',
    '[abandoned: the workflow starts this output again]',
    'Hello',
    '{"rows":1}',
  ];
  expect(written.join('')).toBe(lines.map((line) => `       │ ${line}\n`).join(''));
});

it('marks only the blocks of the source that was abandoned', () => {
  const stream = new StreamBlocks();
  for (const event of EVENTS) stream.add(event);
  expect(stream.blocks().map(({ text, isAbandoned }) => [text, isAbandoned])).toEqual([
    ['Help', true],
    ['a\n\\u001b[2J', false],
    ['Hello', false],
    ['{"rows":1}', false],
  ]);
});

it.each([
  [1, 1_000],
  [1_000, 2_800],
])('keeps the end of a long stream of texts of %i characters', (length, omitted) => {
  const stream = new StreamBlocks();
  for (let sequence = 1; sequence <= 3_000; sequence++)
    stream.add({ type: 'text', sequence, payload: 'x'.repeat(length) });
  expect([stream.omitted, stream.last]).toEqual([omitted, 3_000]);
});
