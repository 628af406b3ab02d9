/** What is computed of texts that agents remember, on a thread of its own: it takes some milliseconds a text, and 200 MB while it is there. */

import { failure, type Result, reasonOf, success } from '../../../contracts/index.ts';
import { moduleBeside, type TaskPool, taskPool } from '../../../host/index.ts';
import type { Embedder } from './agent-memories.ts';
import type { TextTask } from './text-thread.ts';

const THREAD_URL = moduleBeside(import.meta.url, 'text-thread');
const IDLE_MS = 300_000;

/** A thread that embeds texts and counts their tokens. */
export interface TextWork {
  /** For a node without embeddings of its operator's: it knows English, and needs no network. */
  readonly embedder: Embedder;
  /** Tokens of each text. */
  readonly count: (texts: readonly string[]) => Promise<Result<readonly number[]>>;
  readonly close: () => Promise<void>;
}

/** Starts its thread when there is something to do. */
export function openTextWork(): TextWork {
  let thread: TaskPool<TextTask, number[] | number[][]> | undefined;
  let isClosed = false;
  const work = async <T>(task: TextTask): Promise<Result<T>> => {
    try {
      if (isClosed) throw new Error('the node ends');
      thread ??= taskPool(THREAD_URL, 1, { idleMs: IDLE_MS });
      return success((await thread.run(task)) as T);
    } catch (thrown) {
      // The packages of the embedder are optional.
      return failure('SERVICE_FAILED', { service: 'work on texts', reason: reasonOf(thrown) });
    }
  };
  return {
    count: (texts) => work<number[]>({ kind: 'count', texts }),
    embedder: {
      name: 'universal-sentence-encoder-lite',
      embed: (texts) => work<number[][]>({ kind: 'embed', texts }),
    },
    close: async () => {
      isClosed = true;
      await thread?.close();
    },
  };
}
