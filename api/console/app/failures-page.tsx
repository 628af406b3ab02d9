/** The failed runs and turns of a time range. The URL can select a `range`, a `kind` and, for an admin, `tenants=all`. */

import type { SkeinClient } from 'skein/client';
import { FailedRuns } from './failed-runs.tsx';
import { FailedTurns } from './failed-turns.tsx';
import { linkTo, useParameters } from './parameters.ts';
import { RangeChoice } from './range-choice.tsx';
import { LAST_HOUR, rangeNamed } from './time-range.ts';

export function FailuresPage(props: { client: SkeinClient; isAdmin: boolean }) {
  const { client, isAdmin } = props;
  const [parameters, change] = useParameters('failures');
  const range = rangeNamed(parameters.get('range')) ?? LAST_HOUR;
  const kind = parameters.get('kind') ?? undefined;
  const allTenants = isAdmin && parameters.get('tenants') === 'all';
  return (
    <>
      <div class="card row">
        <RangeChoice range={range} change={change} />
        {isAdmin && (
          <button
            type="button"
            aria-pressed={allTenants}
            onClick={() => change({ tenants: allTenants ? undefined : 'all' })}
          >
            All tenants
          </button>
        )}
        {kind && (
          <button
            type="button"
            title="Remove the filter"
            onClick={() => change({ kind: undefined })}
          >
            Type: {kind} ×
          </button>
        )}
        <a class="end" href={linkTo('runs', { state: 'failed', range: range.id })}>
          Failed runs
        </a>
      </div>
      {!kind && <FailedRuns client={client} range={range} allTenants={allTenants} />}
      <FailedTurns client={client} range={range} kind={kind} allTenants={allTenants} showsNone />
    </>
  );
}
