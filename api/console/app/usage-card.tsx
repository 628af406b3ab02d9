/** What the tenant has used in the current month. */
import type { SkeinClient, TenantUsage } from 'skein/client';
import { LazyDetails, StaleNotice, TableHead } from './components.tsx';
import { byteCount, rounded, whole } from './format.ts';
import { span, useQuery } from './session.ts';

const EVERY_MS = 30_000;

type Meters = Omit<TenantUsage['days'][number], 'day'>;

const METERS: readonly (readonly [string, (used: Meters) => string])[] = [
  ['Runs', ({ runs }) => whole(runs)],
  ['Calls', ({ calls }) => whole(calls)],
  ['Actor calls', ({ actorCalls }) => whole(actorCalls)],
  ['CPU time', ({ cpuMs }) => span(cpuMs)],
  ['Traffic', ({ egressBytes }) => byteCount(egressBytes)],
  ['Tokens', ({ tokens }) => whole(tokens)],
  ['Model cost', ({ cost }) => rounded(cost)],
];

function UsageTable({ label, rows }: { label: string; rows: TenantUsage['days'] }) {
  return (
    <table class="stacked" aria-label={label}>
      <TableHead columns={['Period (UTC)', ...METERS.map(([name]) => name)]} />
      <tbody>
        {rows.map((row) => (
          <tr key={row.day}>
            <td>{row.day}</td>
            {METERS.map(([name, textOf]) => (
              <td key={name} data-name={name}>
                {textOf(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export function UsageCard({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.usage(), EVERY_MS, []);
  const usage = query.value;
  return (
    <>
      <StaleNotice seen={query} />
      {usage && (
        <section class="card">
          <h2>Usage this month</h2>
          <UsageTable label="usage" rows={[{ ...usage, day: `Since ${usage.from}` }]} />
          <p class="dim">The tenant stores {byteCount(usage.storedBytes)}.</p>
          {usage.days.length > 1 && (
            <LazyDetails title="Usage by day">
              {() => <UsageTable label="usage by day" rows={usage.days.toReversed()} />}
            </LazyDetails>
          )}
        </section>
      )}
    </>
  );
}
