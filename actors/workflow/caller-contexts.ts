/** The async contexts in which the tools of runs are called. */
import type { RunId } from '../../contracts/index.ts';
import { type AsyncContext, inEmptyContext } from '../../host/index.ts';

/** Holds the async context of each caller in this process that waits for a run which it started. */
export class CallerContexts {
  readonly #ofRuns = new Map<RunId, AsyncContext>();

  /** Returns the function that removes the context again. */
  attach(runId: RunId, context: AsyncContext): () => void {
    this.#ofRuns.set(runId, context);
    return () => this.#ofRuns.delete(runId);
  }

  /** Returns the empty context for a run without such a caller. */
  of(runId: RunId): AsyncContext {
    return this.#ofRuns.get(runId) ?? inEmptyContext;
  }
}
