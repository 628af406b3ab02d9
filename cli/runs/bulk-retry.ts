/** Selects the runs for `skein runs retry --since`. */
import { failure, type Result, success } from '../../contracts/index.ts';
import type { RunFilter, RunSummary } from '../../runs/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { printNote } from '../shared/output.ts';
import { noteUnknownNames, type SelectionOptions, selectionAmong } from './run-selection.ts';
import { inState } from './run-states.ts';

const PAGE = 1_000;
const PARENT = 'skein/parent=';
const DETACHED = 'skein/detached=true';

const awaitingParentOf = ({ labels = [] }: RunSummary): string | undefined =>
  labels.includes(DETACHED)
    ? undefined
    : labels.find((label) => label.startsWith(PARENT))?.slice(PARENT.length);

function noteSkipped(what: string, runs: readonly RunSummary[] = []): void {
  if (runs.length > 0) printNote(`Skipped ${what}: ${runs.map(({ runId }) => runId).join(' ')}`);
}

/**
 * Returns the failed runs that are safe to retry in bulk, oldest first. A child is left to its parent,
 * which may have compensated its failure. Fails with ARGUMENT_INVALID without `since`.
 */
export async function runsToRetry(options: SelectionOptions): Promise<Result<readonly string[]>> {
  const { data, since, workflow: plan } = options;
  if (since === undefined) {
    const expected = 'run IDs, or --since 12h to retry all recent failures';
    return failure('ARGUMENT_INVALID', { argument: 'ids', found: 'none', expected });
  }
  const selection = selectionAmong(['failed'], options);
  if (!selection.ok) return selection;
  const filter = { ...selection.value, ...inState('failed'), sinceMs: undefined, withLabels: true };
  const failed: RunSummary[] = [];
  let after: RunFilter['after'];
  for (let isMore = true; isMore; ) {
    const page = await askJournals(data, {
      kind: 'runs',
      ...filter,
      order: 'oldest',
      after,
      limit: PAGE,
    });
    if (!page.ok) return page;
    // A run that has just failed may have started long ago.
    failed.push(...page.value.filter(({ changedAtMs }) => changedAtMs >= since));
    const last = page.value.at(-1);
    after = last && { startedAtMs: last.startedAtMs, runId: last.runId };
    isMore = page.value.length === PAGE;
  }
  const { older, selected = [] } = Object.groupBy(failed, ({ startedAtMs }) =>
    startedAtMs < since ? 'older' : 'selected',
  );
  noteSkipped('runs that failed in this period but started before it; retry them by ID', older);
  const ids = new Set<string>(selected.map(({ runId }) => runId));
  const {
    unknown,
    children,
    safe = [],
  } = Object.groupBy(selected, (run) => {
    const parent = awaitingParentOf(run);
    if (run.code === 'EFFECT_UNKNOWN') return 'unknown';
    if (parent && ids.has(parent)) return 'with its parent';
    return parent && plan === undefined ? 'children' : 'safe';
  });
  noteSkipped('runs whose side effects are unknown', unknown);
  noteSkipped(
    'children whose parents may have handled the failure; retry them by ID or with --workflow',
    children,
  );
  if (safe.length === 0) printNote('No runs to retry.');
  if (failed.length === 0) await noteUnknownNames(options);
  return success(safe.map(({ runId }) => runId));
}
