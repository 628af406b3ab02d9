/** The facts about a cluster's partitions that all nodes must share, in one entry of the shared state. */
import Type, { type Static } from 'typebox';
import { checker, failure, type Result, type SharedState, success } from '../../contracts/index.ts';

/** The key of the layout in the shared state. */
export const LAYOUT_KEY = 'layout';

const LayoutSchema = Type.Object({
  /** Fixed when the cluster is created, because keys are hashed to this many partitions. */
  partitions: Type.Integer({ minimum: 1, maximum: 4_096 }),
  /** Counts the times that data was found missing. Each time, the nodes restore what they have. */
  losses: Type.Integer({ minimum: 0 }),
});
/** The number of partitions of a cluster, and how often it has lost data. */
export type Layout = Static<typeof LayoutSchema>;
const check = checker(LayoutSchema);

/** Reads the layout, or creates it with `partitions`. Fails with STATE_UNAVAILABLE or JOURNAL_CONFLICT. */
export async function readLayout(state: SharedState, partitions: number): Promise<Result<Layout>> {
  let found = await state.get(LAYOUT_KEY);
  if (found.ok && !found.value) {
    await state.create(LAYOUT_KEY, { partitions, losses: 0 });
    found = await state.get(LAYOUT_KEY);
  }
  if (!found.ok) return found;
  const checked = check(found.value?.value);
  if (checked.ok) return success(checked.value);
  const reason = 'the entry is missing or was not written by a member of the cluster';
  return failure('STATE_UNAVAILABLE', {
    operation: 'get',
    key: LAYOUT_KEY,
    reason,
    mayHaveHappened: false,
  });
}
