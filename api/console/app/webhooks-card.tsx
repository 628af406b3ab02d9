/** The tenant's webhooks, with the event that each publishes. */
import type { SkeinClient } from 'skein/client';
import { StaleNotice, TableHead } from './components.tsx';
import { API_URL, useQuery } from './session.ts';

const EVERY_MS = 10_000;

export function WebhooksCard({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.webhooks(), EVERY_MS, []);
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
        <table class="stacked deployed" aria-label="webhooks">
          <TableHead columns={['Webhook', 'Event', 'Signature', 'URL']} />
          <tbody>
            {webhooks.map(({ id, event, scheme, hasSecret, url }) => (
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
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
