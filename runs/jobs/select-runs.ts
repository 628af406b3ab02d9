/** Lists the runs of a job, and marks those that are not safe to retry in bulk. */
import {
  failure,
  type JobAction,
  type JobResult,
  type Result,
  type SKIP_REASONS,
  STATES_OF_ACTION,
  success,
} from '../../contracts/index.ts';
import { CANCELLED, type SelectedState, withPlainStates } from '../history/run-states.ts';
import type { RunFilter, RunSelection, RunSummary } from '../history/run-summary.ts';
import { DETACHED_LABEL, FIRST_LABEL, PARENT_LABEL } from '../workflow/definition.ts';

/** Which runs a job is about. */
export interface JobTarget {
  readonly action: JobAction;
  /** It has passed `selectionFor`. */
  readonly selection: RunSelection;
  /** A run that has started or failed after this time is not what the user has seen, so it is left out. */
  readonly asOfMs: number;
}

const PAGE = 1_000;

/** Narrows a selection to the runs that an action applies to. Fails with ARGUMENT_INVALID if it names other states. */
export function selectionFor(
  action: JobAction,
  { state, states = state && [state], ...others }: RunSelection,
  argument = 'states',
): Result<RunSelection> {
  const isOfCancelled = action === 'retry' && others.code === CANCELLED && !states;
  const own: readonly SelectedState[] = isOfCancelled ? ['cancelled'] : STATES_OF_ACTION[action];
  const fits = (each: SelectedState): boolean => {
    if (each === 'open') return action !== 'retry';
    // A cancelled run is retried only if the selection names that state.
    if (each === 'cancelled') return action === 'retry';
    return own.includes(each === 'interrupted' ? 'running' : each);
  };
  const wrong = states?.find((each) => !fits(each));
  if (wrong === undefined)
    return success({ ...others, states: !states || states.includes('open') ? own : states });
  const expected = `${own.join(' or ')}, because ${action} acts on no other runs`;
  return failure('ARGUMENT_INVALID', { argument, found: wrong, expected });
}

const labelOf = ({ labels = [] }: RunSummary, name: string): string | undefined =>
  labels.find((label) => label.startsWith(`${name}=`))?.slice(name.length + 1);

/** A child is left to its parent, which may have compensated its failure, unless the selection names it. */
function whyNotRetried(
  run: RunSummary,
  { of, code, plan }: RunSelection,
  selected: ReadonlySet<string>,
): keyof typeof SKIP_REASONS | undefined {
  if (run.code === 'EFFECT_UNKNOWN' && !of && code === undefined) return 'EFFECT_UNKNOWN';
  const parent = labelOf(run, DETACHED_LABEL) ? undefined : labelOf(run, PARENT_LABEL);
  if (parent === undefined) return undefined;
  if (selected.has(parent)) return 'WITH_PARENT';
  return of || plan !== undefined ? undefined : 'AWAITED_CHILD';
}

type Search = (filter: RunFilter) => Promise<readonly RunSummary[]>;

async function* pagesOf(
  selection: RunSelection,
  search: Search,
): AsyncGenerator<readonly RunSummary[], void> {
  const filter = { ...withPlainStates(selection), order: 'oldest', withLabels: true } as const;
  let after: RunFilter['after'];
  do {
    const page = await search({ ...filter, ...(after && { after }), isWhole: true, limit: PAGE });
    yield page;
    const last = page[PAGE - 1];
    after = last && { startedAtMs: last.startedAtMs, runId: last.runId };
  } while (after);
}

/** As in a request for one run, the ID of a run that has continued as new stands for its continuations. */
async function* matchingRuns(
  selection: RunSelection,
  search: Search,
): AsyncGenerator<readonly RunSummary[], void> {
  yield* pagesOf(selection, search);
  const { of, ...others } = selection;
  if (!of) return;
  const firsts = new Set<string>();
  for await (const page of pagesOf({ of, tenant: others.tenant, state: 'succeeded' }, search))
    for (const run of page) firsts.add(labelOf(run, FIRST_LABEL) ?? run.runId);
  if (firsts.size === 0) return;
  for await (const page of pagesOf({ ...others, createdBy: [...firsts] }, search))
    yield page.filter((run) => firsts.has(labelOf(run, FIRST_LABEL) ?? ''));
}

/** Yields the runs in pages, oldest first. A workflow that continues as new meanwhile is listed once. */
export async function* selectRuns(
  { action, selection, asOfMs }: JobTarget,
  search: Search,
): AsyncGenerator<readonly JobResult[], void> {
  const selected = new Set<string>();
  for await (const page of matchingRuns(selection, search)) {
    const results: JobResult[] = [];
    for (const run of page) {
      const first = labelOf(run, FIRST_LABEL);
      const isLate =
        action === 'retry' ? run.changedAtMs > asOfMs : !first && run.startedAtMs > asOfMs;
      if (isLate || selected.has(first ?? run.runId)) continue;
      const reason = action === 'retry' ? whyNotRetried(run, selection, selected) : undefined;
      selected.add(run.runId).add(first ?? run.runId);
      const outcome = reason
        ? ({ outcome: 'skipped', reason } as const)
        : ({ outcome: 'pending' } as const);
      results.push({ run: run.runId, tenant: run.tenant, ...outcome });
    }
    yield results;
  }
}
