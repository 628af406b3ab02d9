/** The runs, turns and requests of one trace, each below the one that has caused it. */

import type { SkeinClient, TracePartView, WholeTraceView } from 'skein/client';
import { actorsLink } from './actors-page.tsx';
import { StaleNotice } from './components.tsx';
import { linkTo } from './parameters.ts';
import { span as lasting, useQuery } from './session.ts';
import { axisOf, Lane } from './timelines.tsx';

const EVERY_MS = 5_000;
const DEPTH_MAX = 12;

interface Viewer {
  readonly isOperator: boolean;
  /** An admin's links switch to the tenant of the part. */
  readonly isAdmin: boolean;
}

function linkOf({ run, actor, tenant }: TracePartView, { isAdmin }: Viewer): string | undefined {
  if (run) return `#/runs/${run}`;
  const inTenant = isAdmin && tenant ? `?tenant=${encodeURIComponent(tenant)}` : '';
  return actor ? inTenant + actorsLink(actor.kind, 'key', actor.key) : undefined;
}

function Parts({ trace, viewer }: { trace: WholeTraceView; viewer: Viewer }) {
  const timed = trace.parts.map((part) => ({ ...part, atMs: Date.parse(part.startedAt) }));
  const atMs = Math.min(...timed.map((part) => part.atMs));
  const endMs = Math.max(...timed.map((part) => part.atMs + part.elapsedMs));
  const axis = axisOf({ path: [] }, { atMs, elapsedMs: endMs - atMs });
  return (
    <section class="card" aria-label="Whole trace">
      <div class="row">
        <h1>Trace</h1>
        <span class="id">{trace.traceId}</span>
        {viewer.isOperator && (
          <a class="end" href={linkTo('logs', { run: trace.traceId })}>
            View logs
          </a>
        )}
      </div>
      <ul class="plain trace-parts">
        {timed.map((part) => {
          const { id, kind, name, depth, error, linkedTrace, elapsedMs, isOpen } = part;
          const href = linkOf(part, viewer);
          return (
            <li key={id}>
              <span class="breaks" style={{ paddingLeft: `${12 * Math.min(depth, DEPTH_MAX)}px` }}>
                <span class="dim">{kind}</span> {href ? <a href={href}>{name}</a> : name}
                {linkedTrace && (
                  <span class="dim">
                    , caused by <a href={`#/traces/${linkedTrace}`}>an earlier trace</a>
                  </span>
                )}
                {error && <div class="error">{`${error.code}: ${error.detail}`}</div>}
              </span>
              <Lane axis={axis} parts={[{ ...part, kind: error ? 'fault' : 'computing' }]} />
              <span class="right dim">{`${lasting(elapsedMs)}${isOpen ? '…' : ''}`}</span>
            </li>
          );
        })}
      </ul>
      {trace.isTruncated && (
        <p class="dim">
          This trace is large, so some of its runs, turns or requests may be missing.
        </p>
      )}
    </section>
  );
}

/** `id` is a trace ID or a correlation ID. */
export function WholeTracePage(props: { client: SkeinClient; id: string } & Viewer) {
  const { client, id, ...viewer } = props;
  const query = useQuery(() => client.wholeTrace(id), EVERY_MS, [id]);
  return (
    <>
      <StaleNotice seen={query} />
      {query.value && <Parts trace={query.value} viewer={viewer} />}
    </>
  );
}
