/** The interface of an embedding model, as memory uses it. */
import type { Result } from '../../../contracts/index.ts';
import type { MemoryOwner } from '../../../sandbox/index.ts';

/** Computes embeddings: vectors that are close when their texts have similar meanings. */
export interface Embedder {
  /** Only vectors from embedders with the same name are comparable. */
  readonly name: string;
  /** Another model can answer under this name, as when a provider updates an alias. */
  readonly mayChange?: boolean;
  /** Returns one vector per text, for at most 100 texts. */
  readonly embed: (
    texts: readonly string[],
    owner: MemoryOwner,
  ) => Promise<Result<readonly ArrayLike<number>[]>>;
}
