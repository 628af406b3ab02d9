/** The failed runs, grouped by cause. */
import type { FailedRunsView, SkeinClient } from 'skein/client';
import { StaleNotice } from './components.tsx';
import { Explanation, TriageLabel } from './diagnosis.tsx';
import { linkTo } from './parameters.ts';
import { ago, useQuery } from './session.ts';
import { startOf, type TimeRange } from './time-range.ts';

/** Each query loads the event histories of the runs. */
const EVERY_MS = 30_000;
const EXAMPLES = 3;

interface Scope {
  readonly client: SkeinClient;
  readonly range: TimeRange;
  readonly allTenants: boolean;
}

function CauseItem({ cause, scope }: { cause: FailedRunsView['causes'][number]; scope: Scope }) {
  const { tenant, workflow, version, step, skill, code, at, message, lastAt, runs } = cause;
  const inTenant = scope.allTenants && tenant ? `?tenant=${encodeURIComponent(tenant)}` : '';
  const facts = [inTenant && `tenant ${tenant}`, step && `step ${step}`, skill, version, at];
  const list = linkTo('runs', { state: 'failed', workflow, range: scope.range.id });
  return (
    <li class="cause">
      <div class="row">
        <strong>{runs.length} ×</strong>
        <a href={inTenant + list}>{workflow}</a>
        <strong class="error">{code}</strong>
        <TriageLabel of={cause} />
        <span class="dim">{facts.filter(Boolean).join(', ')}</span>
        <time class="end dim" dateTime={lastAt} title={new Date(lastAt).toLocaleString()}>
          {ago(lastAt)}
        </time>
      </div>
      <div class="breaks">{message}</div>
      <Explanation of={cause} />
      <div class="row">
        {runs.slice(0, EXAMPLES).map((id) => (
          <a key={id} class="id" href={`${inTenant}#/runs/${id}`}>
            {id}
          </a>
        ))}
      </div>
    </li>
  );
}

export function FailedRuns(scope: Scope) {
  const { client, range, allTenants } = scope;
  const query = useQuery(
    () => client.failedRuns({ since: startOf(range), allTenants, groupBy: 'likeness' }),
    EVERY_MS,
    [range.id, allTenants],
  );
  if (!query.value) return <StaleNotice seen={query} />;
  const { causes, isTruncated } = query.value;
  return (
    <>
      <StaleNotice seen={query} />
      <section class={causes.length > 0 ? 'card problem' : 'card'} aria-label="failed runs">
        <h2>Failed runs, {range.name.toLowerCase()}</h2>
        {causes.length === 0 && <p class="dim">No failed runs were found.</p>}
        <ul class="plain">
          {causes.map((cause) => (
            <CauseItem key={cause.runs.at(-1)} cause={cause} scope={scope} />
          ))}
        </ul>
        {isTruncated && <p class="dim">Older failed runs are left out.</p>}
      </section>
    </>
  );
}
