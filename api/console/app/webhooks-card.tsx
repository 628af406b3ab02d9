/** The tenant's webhooks, with the event that each publishes and its recent deliveries. */
import type { SkeinClient, WebhookView } from 'skein/client';
import { StaleNotice, TableHead } from './components.tsx';
import { dayAndTime } from './format.ts';
import { API_URL, useQuery } from './session.ts';

const EVERY_MS = 10_000;
const DELIVERIES = 40;

function Deliveries({ deliveries = [] }: Pick<WebhookView, 'deliveries'>) {
  if (deliveries.length === 0) return <span class="dim">none</span>;
  const count = (wanted: string): number =>
    deliveries.filter(({ outcome }) => outcome === wanted).length;
  return (
    <details>
      <summary>
        {deliveries.length} recent, {count('refused')} refused, {count('dropped')} dropped
      </summary>
      <ul class="plain lines">
        {deliveries.map(({ at, outcome, event, reason }, index) => (
          <li key={`${at} ${index}`}>
            {dayAndTime(at)}: {outcome}{' '}
            {event && (
              <>
                <code>{event.name}</code>, ID <code>{event.id}</code>
              </>
            )}
            {reason && <small class={outcome === 'refused' ? 'error' : 'dim'}>{reason}</small>}
          </li>
        ))}
      </ul>
    </details>
  );
}

export function WebhooksCard({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.webhooks({ deliveries: DELIVERIES }), EVERY_MS, []);
  const webhooks = query.value;
  if (!webhooks) return <StaleNotice seen={query} />;
  return (
    <section class="card">
      <h2>Webhooks</h2>
      <StaleNotice seen={query} />
      {webhooks.length === 0 ? (
        <p class="dim">
          This tenant has no webhooks. A program creates them with <code>webhooks.set</code>.
        </p>
      ) : (
        <table class="stacked deployed webhooks" aria-label="webhooks">
          <TableHead columns={['Webhook', 'Event', 'Signature', 'URL', 'Deliveries']} />
          <tbody>
            {webhooks.map(({ id, event, scheme, hasSecret, url, deliveries }) => (
              <tr key={id}>
                <td class="wraps">{id}</td>
                <td data-name="Event" class="wraps">
                  <code>{event}</code>
                </td>
                <td data-name="Signature">
                  {scheme}
                  {!hasSecret && <small class="waits">no secret: refuses every request</small>}
                </td>
                <td data-name="URL" class="names wraps">
                  <code>{url.startsWith('/') ? `${API_URL}${url}` : url}</code>
                </td>
                <td data-name="Deliveries" class="wraps">
                  <Deliveries deliveries={deliveries ?? []} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
