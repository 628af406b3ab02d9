/** The list of runs, newest first, with filters. */
import { useState } from 'preact/hooks';
import type { RunSummaryView, SkeinClient } from 'skein/client';
import { StaleNotice } from './components.tsx';
import { ago, span, useQuery } from './session.ts';

const EVERY_MS = 2_000;
const PAGE = 50;
const STATES = ['', 'failed', 'running', 'waiting', 'paused', 'succeeded'] as const;

/** Returns a finished run's total duration, including the time that it was suspended. */
export const durationOf = ({ elapsedMs, startedAt, changedAt }: RunSummaryView): string =>
  elapsedMs === null ? '' : span(Date.parse(changedAt) - Date.parse(startedAt));

const isCancelled = ({ code }: Pick<RunSummaryView, 'code'>): boolean => code === 'RUN_CANCELLED';

/** A cancelled run is not shown as a failure. */
export const State = ({ run }: { run: RunSummaryView }) =>
  isCancelled(run) ? (
    <span class="state dim">cancelled</span>
  ) : (
    <span class={`state ${run.state}`}>{run.state}</span>
  );

function RunRow({ run }: { run: RunSummaryView }) {
  return (
    <li>
      <a href={`#/runs/${run.id}`}>
        <State run={run} />
        <span class="plan">
          {run.plan} {run.code && !isCancelled(run) && <span class="error">{run.code}</span>}
        </span>
        <span class="id dim">{run.id}</span>
        <span class="right">{durationOf(run)}</span>
        <span class="right dim">{ago(run.startedAt)}</span>
      </a>
    </li>
  );
}

/** The filter. It is stored in the browser history, so that the back button restores it. */
interface Filter {
  readonly state: (typeof STATES)[number];
  readonly plan: string;
  readonly pages: number;
  /** Includes runs started by chaos experiments. */
  readonly withExperiments: boolean;
}
const NO_FILTER: Filter = { state: '', plan: '', pages: 1, withExperiments: false };
/** Matches an error code. */
const CODE = /^[A-Z][A-Z_]{3,}$/;
/** Matches a run ID or a correlation ID. */
const ID = /^(run-)?[0-9a-f]{16}$|^[0-9a-f]{32}$/;

export function RunsPage({ client }: { client: SkeinClient }) {
  const [filter, setFilter] = useState<Filter>({ ...NO_FILTER, ...history.state });
  const { state, plan, pages, withExperiments } = filter;
  const change = (other: Partial<Filter>): void => {
    history.replaceState({ ...filter, ...other }, '');
    setFilter({ ...filter, ...other });
  };
  const query = useQuery(
    async () => {
      // An ID identifies exactly one run.
      if (ID.test(plan)) return { runs: [await client.get(plan)], next: null };
      return client.list({
        limit: Math.min(200, PAGE * pages),
        ...(withExperiments ? {} : { withoutExperiments: true }),
        ...(state ? { state } : {}),
        ...(CODE.test(plan) ? { code: plan } : plan ? { plan: `*${plan}*` } : {}),
      });
    },
    EVERY_MS,
    [state, plan, pages, withExperiments],
  );
  const find = (event: Event): void => {
    event.preventDefault();
    if (ID.test(plan)) location.hash = `#/runs/${plan}`;
  };
  const { runs = [], next = null } = query.value ?? {};
  return (
    <>
      <form class="row" onSubmit={find} style={{ marginBottom: '14px' }}>
        <input
          type="search"
          placeholder="Plan, ID or error code"
          aria-label="Plan, ID or error code"
          value={plan}
          onInput={(event) => change({ plan: event.currentTarget.value.trim() })}
        />
        {STATES.map((each) => (
          <button
            type="button"
            aria-pressed={state === each}
            onClick={() => change({ state: each })}
          >
            {each || 'all'}
          </button>
        ))}
        <label class="check">
          <input
            type="checkbox"
            checked={withExperiments}
            onChange={(event) => change({ withExperiments: event.currentTarget.checked })}
          />{' '}
          Include experiment runs
        </label>
      </form>
      <StaleNotice seen={query} />
      <section class="card runs-card" aria-label="runs">
        <ul class="runs">
          {runs.map((run) => (
            <RunRow key={run.id} run={run} />
          ))}
        </ul>
        {query.value && runs.length === 0 && (
          <p class="none">
            {state || plan ? (
              'No runs match.'
            ) : (
              <>
                No runs yet: <a href="#/skills">try a skill</a>
              </>
            )}
          </p>
        )}
      </section>
      {next !== null && pages < 4 && (
        <button type="button" onClick={() => change({ pages: pages + 1 })}>
          Load more
        </button>
      )}
    </>
  );
}
