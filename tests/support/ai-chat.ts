/** The AI SDK's own chat client, without a UI framework. */
import { AbstractChat, DefaultChatTransport } from 'ai';

class Chat extends AbstractChat {}

/** `respond` stands for the application's routes. */
export function chatClient(
  respond: () => Response | Promise<Response>,
  { messages = [], ...options } = {},
) {
  const state = {
    status: 'ready',
    messages,
    pushMessage: (message) => state.messages.push(message),
    popMessage: () => state.messages.pop(),
    replaceMessage: (at, message) => state.messages.splice(at, 1, message),
    snapshot: (value) => structuredClone(value),
  };
  return new Chat({
    ...options,
    state,
    transport: new DefaultChatTransport({ fetch: async () => respond() }),
  });
}

export const partsOf = (chat) => chat.lastMessage?.parts.map(({ type, text }) => text ?? type);
