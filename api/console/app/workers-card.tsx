/** The connected workers by operator, with what they have earned and where they were wrong. */
import type { SkeinClient, WorkerView } from 'skein/client';
import { StaleNotice, TableHead } from './components.tsx';
import { useQuery } from './session.ts';

const EVERY_MS = 5_000;

const sumOf = (workers: readonly WorkerView[], field: 'earned' | 'stake'): string =>
  workers.reduce((sum, worker) => sum + BigInt(worker[field] ?? 0), 0n).toLocaleString('en');

/** Shows nothing without workers. A standalone node would refuse the request. */
export function WorkersCard({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.workers(), EVERY_MS, []);
  const workers = query.value ?? [];
  if (workers.length === 0) return null;
  const operators = [...new Set(workers.map(({ operator }) => operator))].sort();
  return (
    <section class="card">
      <h2>Workers</h2>
      <StaleNotice seen={query} />
      <table class="stacked" aria-label="workers">
        <TableHead columns={['Operator', 'Workers', 'Earned', 'Stake', 'Wrong results']} />
        <tbody>
          {operators.map((operator) => {
            const own = workers.filter((worker) => worker.operator === operator);
            const wrongIn = [...new Set(own.flatMap((worker) => worker.wrongIn ?? []))];
            return (
              <tr key={operator}>
                <td class="wraps">{operator}</td>
                <td data-name="Workers">{own.length}</td>
                <td data-name="Earned">{sumOf(own, 'earned')}</td>
                <td data-name="Stake">{sumOf(own, 'stake')}</td>
                <td data-name="Wrong results" class={wrongIn.length > 0 ? 'wraps error' : 'dim'}>
                  {wrongIn.join(', ') || 'none'}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </section>
  );
}
