/** The overview's table of the workflows, plans and skills with the most runs. */

import type { SkeinClient } from 'skein/client';
import { StaleNotice, TableHead } from './components.tsx';
import { useIsCustomer } from './customer.ts';
import { rounded, whole } from './format.ts';
import { linkTo, type ParameterValues } from './parameters.ts';
import { span, useQuery } from './session.ts';
import { startOf, type TimeRange } from './time-range.ts';

const EVERY_MS = 5_000;
const WORKFLOWS_SHOWN = 8;

interface WorkflowsProps {
  readonly client: SkeinClient;
  readonly range: TimeRange;
  /** The parameters that select the same runs in the run list. */
  readonly scope: ParameterValues;
}

/** It has its own query, because the first breakdown of a long range is slower than the totals. */
export function BusiestWorkflows({ client, range, scope }: WorkflowsProps) {
  const withoutExperiments = scope.experiments ? undefined : true;
  const title = useIsCustomer() ? 'Busiest workflows' : 'Busiest workflows and skills';
  const query = useQuery(
    () => client.statistics({ since: startOf(range), withoutExperiments, by: 'workflow' }),
    EVERY_MS,
    [],
  );
  const workflows = query.value?.workflows ?? [];
  if (workflows.length === 0 && query.problem === undefined) return null;
  return (
    <section class="card" aria-label={title}>
      <h2>{title}</h2>
      <StaleNotice seen={query} />
      <table class="busiest">
        <TableHead columns={['Name', 'Runs', 'Failed', 'Error rate', 'p95']} />
        <tbody>
          {workflows.slice(0, WORKFLOWS_SHOWN).map(({ workflow, runs, states, latencyMs }) => {
            const { failed, succeeded } = states;
            const link = (values: ParameterValues) =>
              linkTo('runs', { ...scope, workflow, ...values });
            return (
              <tr key={workflow}>
                <td>
                  <a href={link({})}>{workflow}</a>
                </td>
                <td>{whole(runs)}</td>
                <td>
                  {failed === 0 ? (
                    0
                  ) : (
                    <a class="error" href={link({ state: 'failed' })}>
                      {whole(failed)}
                    </a>
                  )}
                </td>
                <td>{latencyMs ? `${rounded((100 * failed) / (failed + succeeded))}%` : '–'}</td>
                <td>
                  {latencyMs ? <a href={link({ order: 'slowest' })}>{span(latencyMs.p95)}</a> : '–'}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </section>
  );
}
