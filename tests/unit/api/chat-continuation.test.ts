/** The AI SDK's chat client, with a second run that continues its message after an approval and a browser's tool. */
import { expect, it } from 'vitest';
import { AppRuns } from '../../../api/app/runs.ts';
import { chatClient } from '../../support/ai-chat.ts';

const text = (delta) => [
  { type: 'text-start', id: 't' },
  { type: 'text-delta', id: 't', delta },
  { type: 'text-end', id: 't' },
];
const call = (toolName, more = {}) => ({
  type: 'tool-input-available',
  toolCallId: toolName,
  toolName,
  input: { order: 1, note: 'a "b"' },
  ...more,
});
const FIRST = [
  { type: 'start', messageMetadata: { model: 'a' } },
  { type: 'start-step' },
  { type: 'reasoning-start', id: 'r' },
  { type: 'reasoning-delta', id: 'r', delta: 'Hm.' },
  { type: 'reasoning-end', id: 'r', providerMetadata: { model: { signature: 's' } } },
  ...text('One moment.'),
  { type: 'data-order', id: 'o', data: 1 },
  { type: 'source-url', sourceId: 's', url: 'https://shop.test/terms' },
  call('locate', { providerMetadata: { model: { item: 1 } } }),
  call('scan', { dynamic: true }),
  call('refund'),
  { type: 'tool-approval-request', toolCallId: 'refund', approvalId: 'ok', signature: 'signed' },
  { type: 'finish-step' },
  { type: 'finish' },
];
const SECOND = [
  { type: 'start' },
  { type: 'tool-output-available', toolCallId: 'refund', output: 'refunded' },
  { type: 'start-step' },
  ...text('Refunded.'),
  { type: 'finish' },
];
const items = (chunks) => chunks.map((payload) => ({ type: 'item', payload }));
const saved = (chat) => JSON.parse(JSON.stringify(chat.messages));

/** Returns a chat that has posted its second request, and the guide's route for a reload. */
async function continued(second, inputOf = (messages) => messages) {
  const runs = new Map();
  const requests = {
    send: async ({ path, body }) => {
      if (body) runs.set(body.id, { ...body, events: runs.size === 0 ? items(FIRST) : second });
      return runs.get(body?.id ?? path.split('/').at(-1));
    },
  };
  async function* read(id, _options, onOpen) {
    onOpen(0);
    yield* runs.get(id).events.map((event, at) => ({ ...event, sequence: at + 1 }));
  }
  const app = new AppRuns(requests, undefined, { read });
  const chat = chatClient(async () => {
    const id = `answer-${runs.size + 1}`;
    return (await app.start('answer', inputOf(saved(chat)), { id })).chatResponse();
  });
  await chat.sendMessage({ text: 'Refund order 1' });
  await chat.addToolOutput({ toolCallId: 'locate', output: 'Graz' });
  await chat.addToolOutput({ toolCallId: 'scan', state: 'output-error', errorText: 'no camera' });
  await chat.addToolApprovalResponse({ id: 'ok', approved: true, reason: 'broken' });
  const before = saved(chat);
  await chat.sendMessage();
  return { chat, before, resume: () => app.handle('answer-2').chatResponse() };
}

const shown = ({ messages }) =>
  messages.slice(1).map(({ parts }) => parts.flatMap(({ text, state }) => text ?? state ?? []));
const ANSWER = [
  ['Hm.', 'One moment.', 'output-available', 'output-error', 'output-available', 'Refunded.'],
];

it.each([
  ['the messages', (messages) => messages],
  ['an object with the messages', (messages) => ({ user: 'ada', messages })],
  ['a field of any name', (messages) => ({ thread: messages })],
  ['a history and the last message', (all) => ({ history: all.slice(0, -1), last: all.at(-1) })],
])('continues the message if the input is %s', async (_, inputOf) => {
  const { chat } = await continued(items(SECOND), inputOf);
  expect([chat.error, shown(chat)]).toEqual([undefined, ANSWER]);
});

it('rebuilds the whole message after a reload, and executes no tool again', async () => {
  const { chat, before, resume } = await continued(items(SECOND));
  for (const messages of [before.slice(0, 1), before, saved(chat)]) {
    const calls = [];
    const reloaded = chatClient(resume, { messages, onToolCall: (each) => void calls.push(each) });
    await reloaded.resumeStream();
    expect([reloaded.error, calls, saved(reloaded)]).toEqual([undefined, [], saved(chat)]);
  }
});

it.each([2, 5])(
  'keeps the beginning if the second run starts again after %i chunks',
  async (cut) => {
    const abandoned = { type: 'abandoned', payload: { from: 1 } };
    const { chat } = await continued([...items(SECOND.slice(0, cut)), abandoned, ...items(SECOND)]);
    expect([chat.error, shown(chat)]).toEqual([undefined, ANSWER]);
  },
);
