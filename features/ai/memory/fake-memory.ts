/** Agent memory for tests, with keyword search only. */
import { type Clock, DEFAULT_TENANT, success, type Timers } from '../../../contracts/index.ts';
import type { Memories } from '../../../sandbox/index.ts';
import { memoryState } from '../../../store/index.ts';
import { agentMemories } from './agent-memories.ts';
import { StateBackend } from './state-backend.ts';

const noop = () => undefined;

export async function fakeMemory(
  known: Readonly<Record<string, readonly string[]>>,
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
): Promise<Memories> {
  // The in-memory state replies at once, and a virtual clock would fire the timeout without
  // waiting for it.
  const withoutTimeouts = { ...timers, after: () => ({ cancel: noop }) };
  const memories = agentMemories({
    backend: new StateBackend(async () => success(memoryState()), withoutTimeouts),
    clock,
    log: { debug: noop, info: noop, warn: noop, error: noop },
    embedder: { name: 'none', embed: async (texts) => success(texts.map(() => [])) },
    count: async (texts) => success(texts.map((text) => text.split(/\s+/).length)),
  });
  for (const [agent, texts] of Object.entries(known))
    for (const text of texts) await memories.remember({ tenant: DEFAULT_TENANT, agent }, { text });
  return {
    serve: ({ call, owner: { agent }, asked }) =>
      memories[call]({ tenant: DEFAULT_TENANT, agent }, asked as never),
  };
}
