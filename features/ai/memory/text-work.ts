/**
 * Counts tokens and computes embeddings on a separate thread, because that takes a few milliseconds
 * per text and 200 MB while the thread exists.
 */

import { failure, type Result, reasonOf, success } from '../../../contracts/index.ts';
import { programBeside, type TaskPool, taskPool } from '../../../host/index.ts';
import type { Embedder } from './embedder.ts';
import type { TextTask } from './text-thread.ts';

const THREAD_URL = programBeside(import.meta.url, 'text-thread');
const IDLE_MS = 300_000;

/** A thread that embeds texts and counts their tokens. */
export interface TextWork {
  /**
   * The built-in embedder, for nodes without a configured one. It supports English and needs no
   * network.
   */
  readonly embedder: Embedder;
  /** Returns the number of tokens in each text. */
  readonly count: (texts: readonly string[]) => Promise<Result<readonly number[]>>;
  readonly close: () => Promise<void>;
}

/** Starts the thread on first use. */
export function openTextWork(): TextWork {
  let thread: TaskPool<TextTask, number[] | number[][]> | undefined;
  let isClosed = false;
  const work = async <T>(task: TextTask): Promise<Result<T>> => {
    try {
      if (isClosed) throw new Error('the node is stopping');
      thread ??= taskPool(THREAD_URL, 1, { idleMs: IDLE_MS });
      return success((await thread.run(task)) as T);
    } catch (thrown) {
      // The embedder's packages are optional and may not be installed.
      return failure('SERVICE_FAILED', {
        service: 'the text embedding thread',
        reason: reasonOf(thrown),
      });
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
