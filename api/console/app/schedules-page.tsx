/** The schedules of the tenant, which a user can pause, resume or run now. */

import { useState } from 'preact/hooks';
import type { ScheduleStatusView, SkeinClient } from 'skein/client';
import { ConfirmButton, Problem, StaleNotice } from './components.tsx';
import { useIsCustomer } from './customer.ts';
import { dayAndTime, runCount } from './format.ts';
import { linkTo } from './parameters.ts';
import { ago, span, useAction, useQuery } from './session.ts';

const EVERY_MS = 3_000;
const PAGE = 100;

function NextTime({ schedule: { isPaused, nextAt } }: { schedule: ScheduleStatusView }) {
  if (isPaused) return <span class="state paused">paused</span>;
  const leftMs = nextAt === null ? 0 : Date.parse(nextAt) - Date.now();
  return (
    <>
      {leftMs < 1_000 ? 'due now' : `in ${span(leftMs)}`}
      {nextAt && <small class="dim">{dayAndTime(nextAt)}</small>}
    </>
  );
}

function LastRun({ schedule: { last, skipped } }: { schedule: ScheduleStatusView }) {
  return (
    <>
      {last?.state ? (
        <a href={`#/runs/${last.run}`} class={`state ${last.isCancelled ? 'dim' : last.state}`}>
          {last.isCancelled ? 'cancelled' : last.state}
        </a>
      ) : (
        <span class="dim">{last ? 'no longer retained' : 'none yet'}</span>
      )}
      {last && <small class="dim">{ago(last.at)}</small>}
      {skipped > 0 && <small class="waits">{runCount(skipped)} skipped</small>}
    </>
  );
}

interface RowProps {
  readonly client: SkeinClient;
  readonly schedule: ScheduleStatusView;
  readonly mayAct: boolean;
}

function ScheduleRow({ client, schedule, mayAct }: RowProps) {
  const { name, target, cron, timeZone, isPaused, error, warning } = schedule;
  const { isBusy, problem, work } = useAction();
  const trigger = () => void work(() => client.triggerSchedule(name));
  const toggle = () =>
    void work(() => (isPaused ? client.resumeSchedule(name) : client.pauseSchedule(name)));
  return (
    <tr>
      <th scope="row" class="wraps">
        <a href={linkTo('runs', { label: `schedule=${name}` })} title="List its runs">
          {name}
        </a>
        <small class="dim">runs {target}</small>
        {error && <small class="error">{error}</small>}
        {warning && <small class="waits">{warning}</small>}
        <Problem text={problem} />
      </th>
      <td data-name="Times">
        <code>{cron}</code>
        <small class="dim">{timeZone}</small>
      </td>
      <td data-name="Next run">
        <NextTime schedule={schedule} />
      </td>
      <td data-name="Last run">
        <LastRun schedule={schedule} />
      </td>
      {mayAct && (
        <td class="actions">
          <div class="row">
            <ConfirmButton what="Run now" sure="Start a run" isBusy={isBusy} act={trigger} />
            <button type="button" onClick={toggle}>
              {isPaused ? 'Resume' : 'Pause'}
              <span class="sr"> {name}</span>
            </button>
          </div>
        </td>
      )}
    </tr>
  );
}

export function SchedulesPage({ client, mayAct }: { client: SkeinClient; mayAct: boolean }) {
  const isCustomer = useIsCustomer();
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const after = cursors.at(-1);
  const query = useQuery(() => client.schedules({ after, limit: PAGE + 1 }), EVERY_MS, [after]);
  const own = query.value?.filter(({ definition }) => definition) ?? [];
  const schedules = query.value?.filter((each) => each !== own[PAGE]) ?? [];
  const next = own[PAGE] && own[PAGE - 1]?.name;
  return (
    <>
      <div class="row heading">
        <h1>Schedules</h1>
      </div>
      <StaleNotice seen={query} />
      {query.value?.length === 0 && !after && (
        <p class="card empty">
          This tenant has no schedules. A program creates them with <code>schedules.set</code>
          {!isCustomer && (
            <>
              , and an operator with <code>skein up --schedules FILE</code>
            </>
          )}
          .
        </p>
      )}
      {schedules.length > 0 && (
        <section class="card runs-card scrolls">
          <table class="list schedules" aria-label="schedules">
            <thead>
              <tr>
                {['Schedule', 'Times', 'Next run', 'Last run'].map((name) => (
                  <th key={name} scope="col">
                    {name}
                  </th>
                ))}
                {mayAct && (
                  <th scope="col" class="right">
                    Actions
                  </th>
                )}
              </tr>
            </thead>
            <tbody>
              {schedules.map((schedule) => (
                <ScheduleRow
                  key={schedule.name}
                  client={client}
                  schedule={schedule}
                  mayAct={mayAct}
                />
              ))}
            </tbody>
          </table>
        </section>
      )}
      <div class="row">
        {after && (
          <button type="button" onClick={() => setCursors(cursors.slice(0, -1))}>
            Previous page
          </button>
        )}
        {next && (
          <button type="button" onClick={() => setCursors([...cursors, next])}>
            Next page
          </button>
        )}
      </div>
    </>
  );
}
