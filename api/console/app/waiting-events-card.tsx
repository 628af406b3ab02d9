/** The tenant's accepted events that still have a run to start, and why they wait. */
import { useState } from 'preact/hooks';
import type { PublishedEvent, SkeinClient } from 'skein/client';
import { StaleNotice, TableHead } from './components.tsx';
import { useQuery } from './session.ts';

const EVERY_MS = 3_000;
const PAGE = 20;

function EventRow({ event: { name, id, runs } }: { event: PublishedEvent }) {
  const waiting = runs.filter(({ state }) => state === 'waiting');
  return (
    <tr>
      <td class="wraps">
        <code>{name}</code>
      </td>
      <td data-name="Event ID" class="wraps">
        {id}
      </td>
      <td data-name="Waiting workflows" class="names wraps">
        {waiting.map(({ workflow, error }) => (
          <div key={workflow}>
            {workflow}
            <small class={error ? 'waits' : 'dim'}>{error?.message ?? 'waits for its turn'}</small>
          </div>
        ))}
      </td>
    </tr>
  );
}

export function WaitingEventsCard({ client }: { client: SkeinClient }) {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const after = cursors.at(-1);
  const query = useQuery(() => client.waitingEvents({ after, limit: PAGE }), EVERY_MS, [after]);
  if (!query.value) return <StaleNotice seen={query} />;
  const { events, next } = query.value;
  return (
    <section class="card">
      <h2>Waiting events</h2>
      <StaleNotice seen={query} />
      {events.length === 0 ? (
        <p class="dim">{after ? 'No further' : 'No'} events wait for a run to start.</p>
      ) : (
        <table class="stacked deployed" aria-label="waiting events">
          <TableHead columns={['Event', 'Event ID', 'Waiting workflows']} />
          <tbody>
            {events.map((event) => (
              <EventRow key={`${event.name} ${event.id}`} event={event} />
            ))}
          </tbody>
        </table>
      )}
      <div class="row">
        {after && (
          <button type="button" onClick={() => setCursors(cursors.slice(0, -1))}>
            Previous events
          </button>
        )}
        {next && next !== after && (
          <button type="button" onClick={() => setCursors([...cursors, next])}>
            Next events
          </button>
        )}
      </div>
    </section>
  );
}
