/** What the AI SDK's chat client shows of a stream with abandoned events. */
import { expect, it } from 'vitest';
import { chatResponse } from '../../../api/app/chat-response.ts';
import { chatClient, partsOf } from '../../support/ai-chat.ts';

const step = (...words) => [
  { type: 'start-step' },
  { type: 'text-start', id: 't' },
  ...words.map((delta) => ({ type: 'text-delta', id: 't', delta })),
  { type: 'text-end', id: 't' },
  { type: 'finish-step' },
];
const ANSWER = [{ type: 'start' }, ...step('One.'), ...step('Two ', 'three.'), { type: 'finish' }];
const PARTS = ['step-start', 'One.', 'step-start', 'Two three.'];

/** The answer goes wrong after `kept` chunks, is cut off after `cut`, and starts again from there. */
function restarted(kept: number, cut: number, source = {}) {
  const items = (chunks) => chunks.map((payload) => ({ type: 'item', payload }));
  const wrong = ANSWER.slice(kept, cut).map((chunk) =>
    chunk.delta ? { ...chunk, delta: 'no' } : chunk,
  );
  return [
    ...items([...ANSWER.slice(0, kept), ...wrong]),
    { type: 'abandoned', payload: { from: kept + 1 } },
    ...items([{ type: 'no chunk' }, null, ...ANSWER.slice(kept)]),
  ].map((event, at) => ({ ...event, ...source, sequence: at + 1 }));
}

function responseOf(events, past: number, failure?: Error) {
  async function* read(_id, _options, onOpen) {
    onOpen(past);
    yield* events;
    if (failure) throw failure;
  }
  return chatResponse({ read }, 'answer-1');
}

it.each([
  [0, 4],
  [1, 2],
  [5, 9],
  [6, 10],
  [7, 9],
  [9, 11],
])('retracts the chunks from %i to %i, whenever the client connects', async (kept, cut) => {
  const events = restarted(kept, cut);
  for (const past of [0, cut, cut + 1, events.length]) {
    const chat = chatClient(() => responseOf(events, past));
    await chat.sendMessage({ text: 'Hi' });
    expect([chat.error, partsOf(chat)]).toEqual([undefined, PARTS]);
    await chat.resumeStream();
    expect([chat.messages.length, partsOf(chat)]).toEqual([2, PARTS]);
  }
});

it('keeps the steps of a call apart, because they order the next request to the model', async () => {
  const chat = chatClient(() => responseOf(restarted(0, 4, { step: 'agent', call: 0 }), 0));
  await chat.sendMessage({ text: 'Hi' });
  expect([chat.error, partsOf(chat)]).toEqual([undefined, PARTS]);
});

it('reports an error if it cannot retract a finished step, and is right after a resume', async () => {
  const events = restarted(1, 10);
  const pasts = [0, events.length];
  const chat = chatClient(() => responseOf(events, pasts.shift()));
  await chat.sendMessage({ text: 'Hi' });
  expect(chat.error.message).toContain('Resume');
  await chat.resumeStream();
  expect([chat.messages.length, partsOf(chat)]).toEqual([2, PARTS]);
});

it("reports a run's failure without its message", async () => {
  const chat = chatClient(() => responseOf([], 0, new Error('secret')));
  await chat.sendMessage({ text: 'Hi' });
  expect(chat.error.message).toBe('The answer has failed.');
});
