/** Agent memory without a node, with a fake embedder and one token per fact. */
import { failure, type MemoryBackend, type SharedState, success } from '../../contracts/index.ts';
import { agentMemories } from '../../features/ai/memory/agent-memories.ts';
import type { Embedder } from '../../features/ai/memory/embedder.ts';
import { StateBackend } from '../../features/ai/memory/state-backend.ts';
import { realPorts } from '../../host/index.ts';
import type { MemoriesApi } from '../../runtime/index.ts';
import { memoryState } from '../../store/index.ts';

const noop = () => undefined;

/** Treats texts with the same first letter as synonyms. */
export const letterEmbedder = (name: string, isUnavailable = () => false): Embedder => ({
  name,
  embed: async (texts) =>
    isUnavailable()
      ? failure('SERVICE_FAILED', { service: 'embeddings', reason: 'it is away' })
      : success(
          texts.map((text) =>
            Array.from({ length: 26 }, (_, at) =>
              at + 97 === text.toLowerCase().charCodeAt(0) ? 1 : 0,
            ),
          ),
        ),
});

export const stateBackend = (state: SharedState = memoryState()): StateBackend =>
  new StateBackend(async () => success(state), realPorts.timers);

export const memoriesOver = (
  backend: MemoryBackend,
  embedder = letterEmbedder('one'),
  clock = realPorts.clock,
): MemoriesApi =>
  agentMemories({
    backend,
    embedder,
    clock,
    log: { debug: noop, info: noop, warn: noop, error: noop },
    count: async (texts) => success(texts.map(() => 1)),
  });
