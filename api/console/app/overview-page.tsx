/** The first page: what is wrong, how many runs start, how many runs and turns fail, and how long runs take. */

import type {
  AlertView,
  ListedRunView,
  RunTotalsView,
  SkeinClient,
  TenantHealthView,
} from 'skein/client';
import { AlertList, useAlerts } from './alerts.tsx';
import { ExperimentsChoice, StaleNotice } from './components.tsx';
import { FailedTurns } from './failed-turns.tsx';
import { FirstRunHint } from './first-run-hint.tsx';
import { rounded, runCount, whole } from './format.ts';
import { OverviewCharts } from './overview-charts.tsx';
import { errorRateOf, TenantTable } from './overview-tenants.tsx';
import { BusiestWorkflows } from './overview-workflows.tsx';
import { linkTo, type ParameterValues, useParameters } from './parameters.ts';
import { RangeChoice } from './range-choice.tsx';
import { ago, countOf, type Query, span, useQuery } from './session.ts';
import { LAST_HOUR, rangeNamed, startOf, type TimeRange } from './time-range.ts';
import { UsageCard } from './usage-card.tsx';

const EVERY_MS = 5_000;
const FAILURES_SHOWN = 6;

interface TileProps {
  readonly name: string;
  readonly value: string;
  readonly detail: string;
  readonly href?: string;
  readonly isBad?: boolean;
}

const Tile = ({ name, value, detail, href, isBad }: TileProps) => (
  <a class="card tile" href={href}>
    <span class="dim">{name}</span> <strong class={isBad ? 'error' : ''}>{value}</strong>{' '}
    <span class="dim">{detail}</span>
  </a>
);

/** Formats an average rate in the smallest unit that has at least one run. */
function rateOf(runs: number, spanMs: number): string {
  const units = [
    [1_000, 'second'],
    [60_000, 'minute'],
    [3_600_000, 'hour'],
  ] as const;
  const [unitMs, unit] = units.find(([ms]) => runs * ms >= spanMs) ?? [86_400_000, 'day'];
  return runs === 0 ? 'none started' : `${rounded((runs * unitMs) / spanMs)} per ${unit}`;
}

type Outcomes = TenantHealthView['total']['runs'];

function failuresText(runs: Outcomes, turns: Outcomes): string {
  const share = ({ failed, succeeded }: Outcomes): string =>
    `${whole(failed)} of ${whole(failed + succeeded)}`;
  return turns.failed + turns.succeeded === 0
    ? `${share(runs)} failed`
    : `${share(runs)} runs and ${share(turns)} turns failed`;
}

interface ScopeProps {
  /** The parameters that select the same runs in the run list. */
  readonly scope: ParameterValues;
}

function RangeTiles({
  total,
  range,
  scope,
  turns = { succeeded: 0, failed: 0 },
}: ScopeProps & { total: RunTotalsView; range: TimeRange; turns: Outcomes | undefined }) {
  const { runs, states, latencyMs } = total;
  return (
    <>
      <Tile
        name="Runs"
        value={whole(runs)}
        detail={rateOf(runs, range.spanMs)}
        href={linkTo('runs', scope)}
      />
      <Tile
        name="Error rate"
        value={errorRateOf(states, turns)}
        detail={failuresText(states, turns)}
        href={
          turns.failed > states.failed
            ? '#/failures'
            : linkTo('runs', { ...scope, state: 'failed' })
        }
        isBad={states.failed + turns.failed > 0}
      />
      <Tile
        name="Latency, p95"
        value={latencyMs ? span(latencyMs.p95) : '–'}
        detail={
          latencyMs ? `p50 ${span(latencyMs.p50)}, p99 ${span(latencyMs.p99)}` : 'no finished runs'
        }
        href={linkTo('runs', { ...scope, order: 'slowest' })}
      />
    </>
  );
}

function UnfinishedTile({
  states: { running, waiting, paused },
  scope,
}: ScopeProps & Pick<RunTotalsView, 'states'>) {
  const [state] = Object.entries({ running, waiting, paused }).find(([, runs]) => runs > 0) ?? [];
  return (
    <Tile
      name="Unfinished now"
      value={whole(running + waiting + paused)}
      detail={`${whole(running)} running, ${whole(waiting)} waiting${paused ? `, ${whole(paused)} paused` : ''}`}
      href={linkTo('runs', { ...scope, range: undefined, state })}
    />
  );
}

function NodesTile({
  client,
  alerts,
}: {
  client: SkeinClient;
  alerts: Query<readonly AlertView[]>;
}) {
  const { value: nodes, problem } = useQuery(() => client.nodes(), 10_000, []);
  if (!nodes) return null;
  const unready = nodes.filter(({ isReady }) => !isReady).length;
  const firing = alerts.value?.length;
  // The nodes are not called healthy while an alert fires, or while that is unknown.
  const health = firing
    ? countOf(firing, 'active alert')
    : firing === 0 && !alerts.problem
      ? 'all healthy'
      : 'all ready';
  return (
    <Tile
      name="Nodes ready"
      value={problem ? '–' : `${nodes.length - unready} of ${nodes.length}`}
      detail={problem ? 'unknown' : unready === 0 ? health : `${unready} not ready`}
      href="#/nodes"
      isBad={unready > 0}
    />
  );
}

function ClusterTiles({
  total: { runs, turns, attempts, queuedRuns, oldestQueuedMs },
}: Pick<TenantHealthView, 'total'>) {
  return (
    <>
      <Tile
        name="Error rate of all tenants"
        value={errorRateOf(runs, turns)}
        detail={failuresText(runs, turns)}
        isBad={runs.failed + turns.failed > 0}
      />
      <Tile
        name="Failed tool attempts"
        value={whole(attempts.failed)}
        detail={`of ${whole(attempts.failed + attempts.succeeded)}`}
        isBad={attempts.failed > 0}
      />
      <Tile
        name="Queued runs"
        value={whole(queuedRuns)}
        detail={oldestQueuedMs > 0 ? `the oldest for ${span(oldestQueuedMs)}` : 'no backlog'}
      />
    </>
  );
}

interface FailuresProps extends ScopeProps {
  readonly codes: RunTotalsView['codes'];
  readonly latest: readonly ListedRunView[];
}

function Failures({ codes, latest, scope }: FailuresProps) {
  const frequent = Object.entries(codes).sort(([, a], [, b]) => b - a);
  if (frequent.length === 0) return null;
  return (
    <div class="columns">
      <section class="card" aria-label="Most frequent errors">
        <h2>Most frequent errors</h2>
        <ul class="plain lines">
          {frequent.slice(0, FAILURES_SHOWN).map(([code, runs]) => (
            <li key={code} class="row">
              <a href={linkTo('runs', { ...scope, search: code })}>{code}</a>
              <span class="end">{runCount(runs)}</span>
            </li>
          ))}
        </ul>
      </section>
      <section class="card" aria-label="Latest failures">
        <h2>Latest failures</h2>
        <ul class="plain lines">
          {latest.map(({ id, callerId, plan, code, startedAt }) => (
            <li key={id} class="row">
              <a class="breaks" href={`#/runs/${id}`}>
                {plan}
              </a>
              <span class="id dim breaks">{callerId ?? id}</span>
              <span class="error">{code}</span>
              <span class="end dim">{ago(startedAt)}</span>
            </li>
          ))}
        </ul>
      </section>
    </div>
  );
}

function NoRuns({ range, retained }: { range: TimeRange; retained: number | undefined }) {
  return (
    <p class="card empty">
      {retained === 0 ? (
        <FirstRunHint />
      ) : (
        <>
          No runs started in the {range.name.toLowerCase()}. Choose a longer time range, or{' '}
          <a href="#/runs">list all runs</a>.
        </>
      )}
    </p>
  );
}

interface OverviewProps {
  readonly client: SkeinClient;
  readonly isOperator: boolean;
  readonly isAdmin: boolean;
  /** The tenant that the console shows. */
  readonly tenant: string | undefined;
}

export function OverviewPage({ client, isOperator, isAdmin, tenant }: OverviewProps) {
  const [parameters, change] = useParameters('overview');
  const range = rangeNamed(parameters.get('range')) ?? LAST_HOUR;
  const experiments = parameters.has('experiments') ? 'true' : undefined;
  const withoutExperiments = experiments ? undefined : true;
  const query = useQuery(
    async () => {
      const filter = { since: startOf(range), withoutExperiments } as const;
      const [statistics, failed] = await Promise.all([
        client.statistics({ ...filter, bucketMs: range.bucketMs }),
        client.list({ ...filter, state: 'failed', withoutCancelled: true, limit: FAILURES_SHOWN }),
      ]);
      const scope = { range: range.id, experiments };
      return { ...statistics, failures: failed.runs, range, scope };
    },
    EVERY_MS,
    [range, experiments],
  );
  const retained = useQuery(() => client.statistics({ withoutExperiments }), EVERY_MS, [
    experiments,
  ]).value?.total;
  const alerts = useAlerts(client, isOperator);
  const { spanMs } = range;
  const own = useQuery(() => client.tenantHealth({ spanMs }), EVERY_MS, [range]).value;
  const all = useQuery(
    async () => (isAdmin ? client.tenantHealth({ spanMs, allTenants: true }) : undefined),
    EVERY_MS,
    [range, isAdmin],
  );
  // A cluster with one tenant needs no second set of figures.
  const hasOthers = all.value?.tenants.some((each) => each.tenant !== tenant) === true;
  const shown = query.value;
  const failedTurns = <FailedTurns client={client} range={range} allTenants={isAdmin} most={2} />;
  return (
    <>
      <AlertList query={alerts} tenant={tenant} />
      <div class="row heading">
        <h1>Overview</h1>
        <ExperimentsChoice parameters={parameters} change={change} />
        <RangeChoice range={range} change={change} />
      </div>
      {all.value && hasOthers && (
        <>
          <div class="tiles">
            <ClusterTiles total={all.value.total} />
            <NodesTile client={client} alerts={alerts} />
          </div>
          <TenantTable query={all} alerts={alerts.value ?? []} shown={tenant} range={range} />
          {failedTurns}
          <div class="row heading">
            <h2>Tenant {tenant}</h2>
          </div>
        </>
      )}
      <StaleNotice seen={query} />
      {shown && (
        <div aria-busy={shown.range !== range || shown.scope.experiments !== experiments}>
          <div class="tiles">
            <RangeTiles
              total={shown.total}
              range={shown.range}
              scope={shown.scope}
              turns={own?.total.turns}
            />
            {retained && <UnfinishedTile states={retained.states} scope={shown.scope} />}
            {isOperator && !hasOthers && <NodesTile client={client} alerts={alerts} />}
          </div>
          {shown.total.runs === 0 ? (
            <NoRuns range={shown.range} retained={retained?.runs} />
          ) : (
            <OverviewCharts
              buckets={shown.buckets}
              bucketMs={shown.range.bucketMs}
              scope={shown.scope}
            />
          )}
          <BusiestWorkflows
            key={JSON.stringify(shown.scope)}
            client={client}
            range={shown.range}
            scope={shown.scope}
          />
          {!hasOthers && failedTurns}
          <Failures codes={shown.total.codes} latest={shown.failures} scope={shown.scope} />
        </div>
      )}
      {shown && <UsageCard client={client} />}
    </>
  );
}
