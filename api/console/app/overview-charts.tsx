/** The overview's charts of rate, errors and latency, and the same figures as a table. */
import type { RunStatisticsView } from 'skein/client';
import { Chart } from './chart.tsx';
import { LazyDetails, TableHead } from './components.tsx';
import { dayAndTime, whole } from './format.ts';
import { linkTo, type ParameterValues } from './parameters.ts';
import { span } from './session.ts';

const PERCENTILES = ['p50', 'p95', 'p99'] as const;

type Buckets = RunStatisticsView['buckets'];

function Figures({ buckets }: { buckets: Buckets }) {
  return (
    <section class="card scrolls" aria-label="Chart data">
      <table>
        <TableHead columns={['From', 'Started', 'Failed', ...PERCENTILES]} />
        <tbody>
          {buckets.toReversed().map(({ since, runs, states, latencyMs }) => (
            <tr key={since}>
              <th scope="row">{dayAndTime(since)}</th>
              <td>{whole(runs)}</td>
              <td>{whole(states.failed)}</td>
              {PERCENTILES.map((name) => (
                <td key={name}>{span(latencyMs?.[name] ?? null)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

interface ChartsProps {
  readonly buckets: Buckets;
  readonly bucketMs: number;
  /** The parameters that select the same runs in the run list. */
  readonly scope: ParameterValues;
}

export function OverviewCharts({ buckets, bucketMs, scope }: ChartsProps) {
  const timesMs = buckets.map(({ since }) => Date.parse(since));
  const linkWith = (values: ParameterValues) => (bucket: number) => {
    const sinceMs = timesMs[bucket] ?? 0;
    const [since, until] = [sinceMs, sinceMs + bucketMs].map((ms) => new Date(ms).toISOString());
    return linkTo('runs', { ...scope, range: 'custom', since, until, ...values });
  };
  const perBucket = `per ${bucketMs === 60_000 ? 'minute' : span(bucketMs)}`;
  return (
    <>
      <div class="columns">
        <Chart
          title="Rate"
          unit={`runs ${perBucket}`}
          kind="bars"
          timesMs={timesMs}
          bucketMs={bucketMs}
          series={[{ name: 'started', color: 'runs', values: buckets.map(({ runs }) => runs) }]}
          format={whole}
          linkOf={linkWith({})}
        />
        <Chart
          title="Errors"
          unit={`runs ${perBucket}`}
          kind="bars"
          timesMs={timesMs}
          bucketMs={bucketMs}
          series={[
            { name: 'failed', color: 'failed', values: buckets.map(({ states }) => states.failed) },
          ]}
          format={whole}
          linkOf={linkWith({ state: 'failed' })}
        />
      </div>
      <Chart
        title="Latency"
        unit="execution time"
        kind="lines"
        timesMs={timesMs}
        bucketMs={bucketMs}
        series={PERCENTILES.map((name) => ({
          name,
          color: name,
          values: buckets.map(({ latencyMs }) => latencyMs?.[name] ?? null),
        }))}
        format={span}
        linkOf={linkWith({ order: 'slowest' })}
      />
      <LazyDetails title="Show the charts as a table">
        {() => <Figures buckets={buckets} />}
      </LazyDetails>
    </>
  );
}
