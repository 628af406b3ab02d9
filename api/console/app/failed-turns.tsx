/** The failed turns of actors, grouped by cause. */
import type { FailedTurnsView, SkeinClient } from 'skein/client';
import { actorsLink } from './actors-page.tsx';
import { StaleNotice } from './components.tsx';
import { Explanation, TriageLabel } from './diagnosis.tsx';
import { linkTo } from './parameters.ts';
import { ago, useQuery } from './session.ts';
import { startOf, type TimeRange } from './time-range.ts';

const EVERY_MS = 5_000;

type Cause = FailedTurnsView['causes'][number];

export function CorrelationId({ id }: { id: string | null }) {
  return id === null ? null : (
    <a class="id" href={`#/traces/${id}`}>
      {id}
    </a>
  );
}

function CauseItem({ cause, scope }: { cause: Cause; scope: Scope }) {
  const { tenant, kind, method, version, code, at, message, stack, count, lastAt } = cause;
  const inTenant = scope.allTenants && tenant ? `?tenant=${encodeURIComponent(tenant)}` : '';
  const facts = [scope.allTenants && tenant && `tenant ${tenant}`, version, at].filter(Boolean);
  return (
    <li class="cause">
      <div class="row">
        <strong>{count.toLocaleString()} ×</strong>
        {kind === '*' ? (
          'failures with too many causes to log them all'
        ) : (
          <>
            <a href={inTenant + actorsLink(kind)}>
              {kind}.{method}
            </a>
            <strong class="error">{code}</strong>
            <TriageLabel of={cause} />
          </>
        )}
        <span class="dim">{facts.join(', ')}</span>
        <time class="end dim" dateTime={lastAt} title={new Date(lastAt).toLocaleString()}>
          {ago(lastAt)}
        </time>
      </div>
      <div class="breaks">{message}</div>
      <Explanation of={cause} />
      {cause.examples.map(({ key, trigger, attempt, correlationId, at: when }) => (
        <div key={`${when} ${correlationId}`} class="dim breaks">
          <CorrelationId id={correlationId} /> key{' '}
          <a class="verbatim" href={inTenant + actorsLink(kind, 'key', key)}>
            {key}
          </a>
          {trigger !== 'call' && `, ${trigger}, attempt ${attempt}`}
        </div>
      ))}
      {stack && (
        <details>
          <summary>Stack</summary>
          <pre>{stack}</pre>
        </details>
      )}
    </li>
  );
}

interface Scope {
  readonly client: SkeinClient;
  readonly range: TimeRange;
  readonly kind?: string | undefined;
  readonly actorKey?: string;
  readonly allTenants?: boolean;
  /** Shows the card even if no turn has failed. */
  readonly showsNone?: boolean;
  /** Shows this many causes, and links to the others. */
  readonly most?: number;
}

export function FailedTurns(scope: Scope) {
  const { client, range, kind, actorKey: key, allTenants, showsNone, most } = scope;
  const query = useQuery(
    () => client.failedTurns({ since: startOf(range), kind, key, allTenants, groupBy: 'likeness' }),
    EVERY_MS,
    [range.id, kind, key, allTenants],
  );
  const { causes = [], unavailable = [], isTruncated } = query.value ?? {};
  const isEmpty = causes.length === 0 && unavailable.length === 0;
  if (!query.value || (isEmpty && !showsNone)) return <StaleNotice seen={query} />;
  return (
    <>
      <StaleNotice seen={query} />
      <section class={causes.length > 0 ? 'card problem' : 'card'} aria-label="failed turns">
        <h2>Failed actor turns, {range.name.toLowerCase()}</h2>
        {unavailable.length > 0 && (
          <p class="waits" role="status">
            The failures of nodes that did not respond are missing: {unavailable.join(', ')}
          </p>
        )}
        {causes.length === 0 && <p class="dim">No failed turns were found.</p>}
        <ul class="plain">
          {causes.slice(0, most).map((cause) => (
            <CauseItem key={cause.fingerprint} cause={cause} scope={scope} />
          ))}
        </ul>
        {most !== undefined && causes.length > most && (
          <a href={linkTo('failures', { range: range.id, kind, tenants: allTenants ? 'all' : '' })}>
            Show all {causes.length} causes
          </a>
        )}
        {isTruncated && <p class="dim">Further causes or older failures are left out.</p>}
      </section>
    </>
  );
}
