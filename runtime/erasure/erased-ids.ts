/** Remembers on this node's disk which run IDs have been erased, so that a new run with one is told from the old. */
import { type KeyValue, type Result, type RunId, success, valueIn } from '../../contracts/index.ts';
import { type ErasedRun, seedAfter } from '../../runs/index.ts';

const SPACE = 'erasures/ids';

/** Every node learns of each erased run from the erasure log, so a start needs no request to the cluster. */
export async function noteErased(own: KeyValue, run: ErasedRun, keepMs: number): Promise<void> {
  valueIn(await own.put(placeOf(run.runId), run.runId, seedAfter(run), { expiresInMs: keepMs }));
}

/** Implements `StartRules.seedFor`. Fails as the store does. */
export async function seedFor(own: KeyValue, runId: RunId): Promise<Result<RunId | undefined>> {
  const found = await own.get(placeOf(runId), runId);
  return found.ok ? success(found.value?.value as RunId | undefined) : found;
}

/** A space has a limited size, and the deletion of a tenant can erase millions of runs. */
const placeOf = (runId: string): string => `${SPACE}/${runId.slice(-3)}`;
