/** The overview's table of all tenants, worst first, which only an admin sees. */
import type { AlertView, TenantHealthView } from 'skein/client';
import { StaleNotice, TableHead } from './components.tsx';
import { inTenant } from './culprit-link.ts';
import { rounded, whole } from './format.ts';
import { linkTo } from './parameters.ts';
import { countOf, type Query, span } from './session.ts';
import type { TimeRange } from './time-range.ts';

type Figures = TenantHealthView['total'];

const TENANTS_SHOWN = 10;

/** Returns the share of runs and turns that failed, as text. */
export function errorRateOf(...parts: readonly Figures['runs'][]): string {
  const failed = parts.reduce((sum, each) => sum + each.failed, 0);
  const all = parts.reduce((sum, each) => sum + each.succeeded, failed);
  if (all === 0) return '–';
  return failed > 0 && failed < all / 1_000 ? '<0.1%' : `${rounded((100 * failed) / all)}%`;
}

function FailedCell({ name, of, href }: { name: string; of: Figures['runs']; href: string }) {
  const text = `${whole(of.failed)} of ${whole(of.failed + of.succeeded)}`;
  return (
    <td data-name={name}>
      {of.failed > 0 ? (
        <a class="error" href={href}>
          {text}
        </a>
      ) : (
        <span class="dim">{of.succeeded === 0 ? '–' : text}</span>
      )}
    </td>
  );
}

interface RowProps {
  readonly figures: TenantHealthView['tenants'][number];
  readonly alerts: number;
  readonly shown: string | undefined;
  readonly range: TimeRange;
}

function TenantRow({ figures, alerts, shown, range }: RowProps) {
  const { tenant, runs, turns, attempts, queuedRuns, oldestQueuedMs } = figures;
  const link = (page: string): string => inTenant(tenant, shown, page);
  return (
    <tr>
      <td>
        <a href={link(linkTo('overview', { range: range.id }))}>{tenant}</a>
      </td>
      <td data-name="Alerts" class={alerts > 0 ? 'error' : 'dim'}>
        {alerts}
      </td>
      <td data-name="Error rate">{errorRateOf(runs, turns)}</td>
      <FailedCell
        name="Failed runs"
        of={runs}
        href={link(linkTo('runs', { range: range.id, state: 'failed' }))}
      />
      <FailedCell name="Failed turns" of={turns} href={link('#/failures')} />
      <FailedCell name="Failed attempts" of={attempts} href={link('#/workflows')} />
      <td data-name="Queued runs">
        {queuedRuns === 0 ? (
          <span class="dim">0</span>
        ) : (
          <a href={link(linkTo('runs', { state: 'waiting' }))}>
            {whole(queuedRuns)}
            {oldestQueuedMs >= 1_000 && `, for ${span(oldestQueuedMs)}`}
          </a>
        )}
      </td>
    </tr>
  );
}

interface TenantsProps extends Pick<RowProps, 'shown' | 'range'> {
  readonly query: Query<TenantHealthView | undefined>;
  readonly alerts: readonly AlertView[];
}

/** Tenants with alerts come first. The node has sorted the others by their failures. */
export function TenantTable({ query, alerts, shown, range }: TenantsProps) {
  if (!query.value?.tenants.length) return <StaleNotice seen={query} />;
  const { tenants, completeMs, missingNodes } = query.value;
  const rows = tenants
    .map((figures) => ({
      figures,
      alerts: alerts.filter(({ culprit }) => culprit?.tenant === figures.tenant).length,
    }))
    .sort((a, b) => b.alerts - a.alerts);
  const notes = [
    rows.length > TENANTS_SHOWN && `These are the ${TENANTS_SHOWN} worst tenants.`,
    completeMs < range.spanMs &&
      `Each node counts from its start, so these figures are complete for the last ${span(completeMs)}.`,
    missingNodes > 0 && `The counts of ${countOf(missingNodes, 'node')} are missing.`,
  ].filter(Boolean);
  return (
    <section class="card" aria-label="Tenants">
      <h2>Tenants, worst first</h2>
      <StaleNotice seen={query} />
      <table class="stacked">
        <TableHead
          columns={[
            'Tenant',
            'Alerts',
            'Error rate',
            'Failed runs',
            'Failed turns',
            'Failed attempts',
            'Queued runs',
          ]}
        />
        <tbody>
          {rows.slice(0, TENANTS_SHOWN).map((row) => (
            <TenantRow key={row.figures.tenant} {...row} shown={shown} range={range} />
          ))}
        </tbody>
      </table>
      {notes.length > 0 && <p class="dim">{notes.join(' ')}</p>}
    </section>
  );
}
