/** The list of runs. The server filters, sorts and counts them, so each applies to all pages. */
import type { ComponentChildren } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { ListedRunView, SkeinClient } from 'skein/client';
import { BulkActions, type Chosen } from './bulk-actions.tsx';
import { StaleNotice } from './components.tsx';
import { FailedTurns } from './failed-turns.tsx';
import { FirstRunHint } from './first-run-hint.tsx';
import { runCount, whole } from './format.ts';
import { useJobReports } from './job-reports.tsx';
import { useParameters } from './parameters.ts';
import {
  anyStateSearch,
  chosenStates,
  countMatches,
  isReversed,
  listedNamedRun,
  listSearch,
  matchingCounts,
  RunFilters,
  stateOf,
  withLabel,
} from './run-filters.tsx';
import { ORDERS, RunTable, type Selection } from './run-table.tsx';
import { idIn, namedRun } from './search-text.ts';
import { useQuery } from './session.ts';
import { LAST_DAY, rangeNamed } from './time-range.ts';

const EVERY_MS = 2_000;
const PAGE = 50;
const NO_SELECTION: Selection = new Map();

/** State that returns to `initial` when `key` changes. An update that was begun under an earlier key is ignored. */
function useStateFor<T>(key: string, initial: T): readonly [T, (update: (before: T) => T) => void] {
  const held = useRef({ key, value: initial });
  const [, setRenders] = useState(0);
  if (held.current.key !== key) held.current = { key, value: initial };
  const update = (next: (before: T) => T): void => {
    if (held.current.key !== key) return;
    held.current = { key, value: next(held.current.value) };
    setRenders((renders) => renders + 1);
  };
  return [held.current.value, update];
}

/** Returns the parameters as a text, without some of them. */
const keyOf = (parameters: URLSearchParams, ...ignored: readonly string[]): string =>
  JSON.stringify([...parameters].filter(([name]) => !ignored.includes(name)));

/** The other filters do not apply to turns, so failed turns are listed only without them. */
const FAILED_ONLY = keyOf(new URLSearchParams({ state: 'failed' }));

const countsOf = (selection: Selection): Chosen['counts'] =>
  Object.fromEntries(
    [...Map.groupBy(selection.values(), stateOf)].map(([state, runs]) => [state, runs.length]),
  );

interface PagerProps {
  /** The cursors of the second page up to the current one. */
  readonly cursors: readonly string[];
  readonly shown: number;
  readonly matching: number | undefined;
  readonly next: string | null;
  readonly onPage: (cursors: readonly string[]) => void;
  readonly children: ComponentChildren;
}

function Pager({ cursors, shown, matching, next, onPage, children }: PagerProps) {
  const before = cursors.length * PAGE;
  return (
    <div class="row pager">
      <span class="dim">
        {shown > 0 && `${whole(before + 1)}–${whole(before + shown)}`}
        {shown > 0 &&
          matching !== undefined &&
          ` of ${runCount(Math.max(matching, before + shown))}`}
      </span>
      {children}
      <button
        type="button"
        class="end"
        disabled={cursors.length === 0}
        onClick={() => onPage(cursors.slice(0, -1))}
      >
        Previous page
      </button>
      <button
        type="button"
        disabled={next === null}
        onClick={() => next && onPage([...cursors, next])}
      >
        Next page
      </button>
    </div>
  );
}

export function RunsPage(props: { client: SkeinClient; mayAct: boolean; isAdmin: boolean }) {
  const { client, mayAct, isAdmin } = props;
  const [parameters, change] = useParameters('runs');
  const hasNoRange = isReversed(parameters);
  const id = idIn(parameters);
  const order = ORDERS.find((each) => each === parameters.get('order')) ?? 'newest';
  const [cursors, setCursors] = useStateFor<readonly string[]>(keyOf(parameters), []);
  const [stored, setSelection] = useStateFor(keyOf(parameters, 'order'), NO_SELECTION);
  const [isAllSelected, setAllSelected] = useStateFor(keyOf(parameters, 'order'), false);
  const scope = { allTenants: parameters.has('all') || undefined };
  const jobs = useJobReports({ client, scope, mayAct });

  const cursor = cursors.at(-1);
  const pageKey = `${keyOf(parameters)} ${cursor}`;
  const page = useQuery(
    async () => {
      if (hasNoRange) return { runs: [], next: null, key: pageKey };
      const named = cursor ? undefined : await (id ? namedRun : listedNamedRun)(client, parameters);
      const found = id
        ? { runs: [named ?? (await client.get(id))], next: null }
        : await client.list({ ...listSearch(parameters), order, cursor, limit: PAGE });
      const others = found.runs.filter((run) => run.id !== named?.id);
      const runs = named ? [named, ...others] : others;
      return { runs, next: found.next, key: pageKey, hasNamed: named !== undefined };
    },
    EVERY_MS,
    [pageKey],
  );
  const countKey = keyOf(parameters, 'order', 'state');
  const counted = useQuery(
    async () =>
      id || hasNoRange
        ? undefined
        : { total: await countMatches(client, parameters), key: countKey },
    EVERY_MS,
    [countKey],
  );
  const counts = counted.value?.key === countKey ? counted.value.total : undefined;
  const byState = counts && matchingCounts(parameters, counts);
  const matching = byState && Object.values(byState).reduce((sum, each) => sum + each, 0);
  // The previous page stays visible while the next one loads, but not if that fails.
  const isCurrent = page.value?.key === pageKey;
  const runs: readonly ListedRunView[] = isCurrent || !page.problem ? (page.value?.runs ?? []) : [];

  // A selected run may have changed its state since it was selected.
  const selection = new Map([
    ...stored,
    ...runs.flatMap((run) => (isAllSelected || stored.has(run.id) ? [[run.id, run] as const] : [])),
  ]);
  const select = (chosen: readonly ListedRunView[], isSelected: boolean): void => {
    setAllSelected(() => false);
    setSelection((before) => {
      const after = new Map(isAllSelected ? selection : before);
      for (const run of chosen) {
        if (isSelected) after.set(run.id, run);
        else after.delete(run.id);
      }
      return after;
    });
  };
  const clear = (): void => select([...selection.values()], false);
  // The filter does not select the run that has the search text as its caller's ID.
  const selectAll = mayAct &&
    !isAllSelected &&
    !page.value?.hasNamed &&
    selection.size < (matching ?? 0) && (
      <button type="button" onClick={() => setAllSelected(() => true)}>
        Select all {whole(matching ?? 0)}
      </button>
    );
  const chosen: Chosen =
    isAllSelected && byState
      ? {
          filter: anyStateSearch(parameters),
          counts: byState,
          namesCancelled: chosenStates(parameters)?.includes('cancelled') === true,
        }
      : {
          filter: { ...scope, ids: [...selection.keys()] },
          counts: countsOf(selection),
          namesCancelled: true,
        };
  const onStarted = (job: string, isDryRun: boolean): void => {
    jobs.show(job);
    if (!isDryRun) clear();
  };

  return (
    <>
      <RunFilters
        client={client}
        parameters={parameters}
        change={change}
        counts={counts}
        isAdmin={isAdmin}
      />
      <StaleNotice seen={page.problem ? page : counted} />
      <section class="card runs-card scrolls" aria-busy={!isCurrent}>
        {runs.length > 0 && (
          <RunTable
            runs={runs}
            order={order}
            onOrder={(chosen) => change({ order: chosen === 'newest' ? undefined : chosen })}
            onLabel={(label) => change(withLabel(parameters, label))}
            selection={mayAct ? selection : undefined}
            onSelect={(chosen, isSelected) => select(isCurrent ? chosen : [], isSelected)}
          />
        )}
        {isCurrent && hasNoRange && (
          <p class="empty error" role="alert">
            The time range ends before it starts. Set Until to a time after From.
          </p>
        )}
        {isCurrent && !hasNoRange && runs.length === 0 && (
          <p class="empty">
            {parameters.size > 0 || cursor ? (
              <>
                No runs match. <a href="#/runs">Clear the filters</a>
              </>
            ) : (
              <FirstRunHint />
            )}
          </p>
        )}
      </section>
      {(runs.length > 0 || cursor) && (
        <Pager
          cursors={cursors}
          shown={runs.length}
          matching={matching}
          next={isCurrent ? (page.value?.next ?? null) : null}
          onPage={(chosen) => {
            setCursors(() => chosen);
            scrollTo(0, 0);
          }}
        >
          {selection.size === 0 && selectAll}
        </Pager>
      )}
      {keyOf(parameters, 'order', 'range') === FAILED_ONLY && (
        <FailedTurns
          client={client}
          range={rangeNamed(parameters.get('range')) ?? LAST_DAY}
          most={5}
        />
      )}
      {jobs.earlier}
      <div class="bulk">
        {jobs.cards}
        {selection.size > 0 && (
          <BulkActions client={client} chosen={chosen} onStarted={onStarted}>
            {selectAll}
            <button type="button" onClick={clear}>
              Clear
            </button>
          </BulkActions>
        )}
      </div>
    </>
  );
}
