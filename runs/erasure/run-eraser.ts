/** Ends and deletes single runs on the node that owns them. */
import { type Result, type RunId, resultOf, skeinError, valueIn } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import { isOpen } from '../engine/start/related-runs.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { RunTable } from '../history/run-table.ts';
import type { StoredTraces } from '../history/stored-traces.ts';

/** Names a run to erase. A later run may get its run ID, but not its correlation ID. */
export type ErasedRun = Pick<RunSummary, 'runId' | 'correlationId'>;

export interface ErasureStep {
  readonly step: 'end' | 'delete';
  readonly run: ErasedRun;
}

export interface RunEraserParts {
  readonly system: ActorSystem;
  readonly runs: NodeRuns;
  readonly index: Pick<RunTable, 'find'>;
  readonly traces: Pick<StoredTraces, 'settle'>;
  /** Deletes a finished run from its partition and the node's journal. It rejects if either fails. */
  readonly remove: (run: ErasedRun) => Promise<void>;
}

const ERASED = skeinError('RUN_CANCELLED', { reason: 'it was erased' });

/** Carries out the steps of an erasure for the runs of one node. */
export class RunEraser {
  readonly #parts: RunEraserParts;

  constructor(parts: RunEraserParts) {
    this.#parts = parts;
  }

  /** Returns whether the run existed. Fails as the journal does. */
  erase({ step, run }: ErasureStep): Promise<Result<boolean>> {
    const { index, runs, traces, remove } = this.#parts;
    return resultOf(async () => {
      if (valueIn(await index.find(run.runId))?.correlationId !== run.correlationId) return false;
      await this.#end(run.runId);
      if (step === 'end') return true;
      // A trace that was stored after its run had been deleted would never be deleted.
      await traces.settle();
      await remove(run);
      runs.streams.release((runId) => runId === run.runId);
      return true;
    });
  }

  /** The code gets no time to clean up, because it could keep the run open forever. */
  async #end(runId: RunId): Promise<void> {
    const { system, index, runs } = this.#parts;
    for (;;) {
      const found = valueIn(await index.find(runId));
      const { ref, done } = runs.handles.get(runId) ?? {};
      if (ref) {
        system.tell(ref, 'halt', ERASED);
        await done;
      } else if (found && isOpen(found)) valueIn(await runs.events.fail(runId, ERASED));
      else return;
    }
  }
}
