/** Which message of the AI SDK's chat client a run's answer becomes. */
import { expect, it } from 'vitest';
import { AppRuns } from '../../../api/app/runs.ts';
import { chatClient } from '../../support/ai-chat.ts';

const said = (id: string, role: string, text: string) => ({
  id,
  role,
  parts: [{ type: 'text', text }],
});
const HISTORY = [said('u1', 'user', 'Hello'), said('a1', 'assistant', 'Earlier answer.')];
const QUESTION = said('u2', 'user', 'And now?');
const TEXT = [
  { type: 'text-start', id: 't' },
  { type: 'text-delta', id: 't', delta: 'New answer.' },
  { type: 'text-end', id: 't' },
];
const ANSWER = [{ type: 'start' }, ...TEXT, { type: 'finish' }];
const PROGRESS = { type: 'data-progress', id: 'p', data: 1 };

/** Returns a client that has sent the question, and the route for a reload. */
async function asked(input: unknown, chunks: readonly object[]) {
  let readers = 0;
  async function* read(_id, _options, onOpen) {
    onOpen(readers++ === 0 ? 0 : chunks.length);
    yield* chunks.map((payload, at) => ({ type: 'item', payload, sequence: at + 1 }));
  }
  const run = new AppRuns({ send: async () => ({ input }) }, undefined, { read }).handle('answer');
  const chat = chatClient(() => run.chatResponse({ resume: false }), {
    messages: structuredClone(HISTORY),
  });
  await chat.sendMessage(QUESTION);
  return { chat, resume: () => run.chatResponse() };
}

const shown = ({ messages }) =>
  messages.map(({ id, parts }) => `${id}: ${parts.map(({ text, type }) => text ?? type)}`);
const BEFORE = ['u1: Hello', 'a1: Earlier answer.', 'u2: And now?'];

it.each([
  ['a history and a message', { history: HISTORY, message: QUESTION }, ANSWER, 'New answer.'],
  ['a history and a prompt', { history: HISTORY, prompt: 'And now?' }, ANSWER, 'New answer.'],
  ['messages and a prompt', { messages: HISTORY, prompt: 'And now?' }, ANSWER, 'New answer.'],
  ['examples', { examples: HISTORY, messages: [...HISTORY, QUESTION] }, ANSWER, 'New answer.'],
  ['data before the start', [QUESTION], [PROGRESS, ...ANSWER], 'data-progress,New answer.'],
  ['no start', [QUESTION], TEXT, 'New answer.'],
])('a run with %s is one new message, also after a reload', async (_, input, chunks, parts) => {
  const { chat, resume } = await asked(input, chunks);
  const expected = [...BEFORE, `answer: ${parts}`];
  expect([chat.error, shown(chat)]).toEqual([undefined, expected]);
  for (const length of [3, 4]) {
    const reloaded = chatClient(resume, {
      messages: structuredClone(chat.messages.slice(0, length)),
    });
    await reloaded.resumeStream();
    expect([reloaded.error, shown(reloaded)]).toEqual([undefined, expected]);
  }
  const early = chatClient(resume, { messages: structuredClone(HISTORY) });
  await early.resumeStream();
  expect(shown(early)).toEqual(expected.toSpliced(2, 1));
});

it("keeps the workflow's own message ID, also if a later start has none", async () => {
  const { chat } = await asked(
    [QUESTION],
    [{ type: 'start', messageId: 'own' }, ...TEXT, ...ANSWER],
  );
  expect(shown(chat)).toEqual([...BEFORE, 'own: New answer.,New answer.']);
});

it('shows one message if data precedes a start with an ID of its own', async () => {
  const chunks = [PROGRESS, { type: 'start', messageId: 'own' }, ...TEXT];
  const { chat, resume } = await asked([QUESTION], chunks);
  const reloaded = chatClient(resume, { messages: structuredClone(chat.messages) });
  await reloaded.resumeStream();
  const expected = [...BEFORE, 'own: data-progress,New answer.'];
  expect([shown(chat), shown(reloaded)]).toEqual([expected, expected]);
});
