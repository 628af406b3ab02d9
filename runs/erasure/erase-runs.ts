/** Finds the runs of an erasure, with their children, continuations and forks, and erases them in batches. */

import type { RunFilter, RunSelection, RunSummary } from '../history/run-summary.ts';
import { FIRST_LABEL } from '../workflow/definition.ts';
import type { ErasedRun } from './run-eraser.ts';

/** Selects one run by its run ID, or the runs with a label that started before a time. Without either, it selects all. */
export type RunTarget = {
  readonly run?: string;
  readonly label?: string;
  readonly untilMs?: number;
};

export interface EraseRunsParts {
  /** Searches the runs of the erasure's tenant, and of no other. */
  readonly search: (filter: RunFilter) => Promise<readonly RunSummary[]>;
  readonly end: (runs: readonly ErasedRun[]) => Promise<unknown>;
  readonly remove: (runs: readonly ErasedRun[]) => Promise<unknown>;
}

const BATCH = 100;
const FIRST = `${FIRST_LABEL}=`;

/** A run is deleted after those that are found through it, so an erasure that is interrupted can simply start again. */
export async function eraseRuns(
  { run, label, untilMs }: RunTarget,
  parts: EraseRunsParts,
): Promise<void> {
  const eraseRelated = run !== undefined || label !== undefined;
  /** These runs are deleted once their relatives have been. */
  const waiting = new Set<string>();

  async function nextBatch(selection: RunSelection): Promise<readonly RunSummary[]> {
    let last: RunSummary | undefined;
    do {
      const after = last && { startedAtMs: last.startedAtMs, runId: last.runId };
      const page = await parts.search({
        ...selection,
        ...(after && { after }),
        withLabels: true,
        limit: BATCH,
      });
      const batch = page.filter(({ runId }) => !waiting.has(runId));
      if (batch.length > 0) return batch;
      last = page[BATCH - 1];
    } while (last);
    return [];
  }

  async function eraseAll(selection: RunSelection): Promise<void> {
    for (
      let batch = await nextBatch(selection);
      batch.length > 0;
      batch = await nextBatch(selection)
    ) {
      const ids = batch.map(({ runId }) => runId);
      for (const id of ids) waiting.add(id);
      await parts.end(batch.filter(({ elapsedMs }) => elapsedMs === null).map(nameOf));
      const firsts = [...new Set(batch.flatMap(firstRunOf))].filter((id) => !waiting.has(id));
      if (eraseRelated) await eraseAll({ createdBy: ids });
      if (eraseRelated && firsts.length > 0) await eraseFamilies(firsts);
      await parts.remove(batch.map(nameOf));
      for (const id of ids) waiting.delete(id);
    }
  }

  /** Retention may have deleted a run, and kept some that it created. */
  async function eraseFamilies(ids: readonly string[]): Promise<void> {
    await eraseAll({ of: ids });
    await eraseAll({ createdBy: ids });
  }

  if (run !== undefined) return eraseFamilies([run]);
  return eraseAll(label === undefined ? {} : { labels: [label], untilMs });
}

const nameOf = ({ runId, correlationId }: RunSummary): ErasedRun => ({ runId, correlationId });

const firstRunOf = ({ labels = [] }: RunSummary): readonly string[] =>
  labels.flatMap((label) => (label.startsWith(FIRST) ? label.slice(FIRST.length) : []));
