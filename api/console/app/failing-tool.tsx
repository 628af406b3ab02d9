/** Shows the tool that an alert has led to, with the latest runs whose calls of it have failed. */
import type { SkeinClient } from 'skein/client';
import { StaleNotice } from './components.tsx';
import { useParameters } from './parameters.ts';
import { ago, useQuery } from './session.ts';

const EVERY_MS = 10_000;
/** The index does not know which tools a run calls, so this many runs of each state are read. */
const RUNS_READ = 4;
const STATES = ['waiting', 'running', 'failed'] as const;

async function failedCallsOf(client: SkeinClient, tool: string) {
  const lists = await Promise.all(STATES.map((state) => client.list({ state, limit: RUNS_READ })));
  const ids = new Set(lists.flatMap(({ runs }) => runs.map(({ id }) => id)));
  const runs = await Promise.all([...ids].map((id) => client.get(id)));
  return runs.flatMap((run) => {
    const step = run.steps.find((each) => each.skill === tool && (each.lastError ?? each.code));
    return step ? { run, error: step.lastError?.detail ?? step.code } : [];
  });
}

export function FailingTool({ client }: { client: SkeinClient }) {
  const tool = useParameters('workflows')[0].get('tool');
  const query = useQuery(
    async () => (tool ? failedCallsOf(client, tool) : []),
    tool ? EVERY_MS : 0,
    [tool],
  );
  if (!tool) return null;
  return (
    <section class="card problem" aria-label="failed calls">
      <h2>
        Failed calls of <code>{tool}</code>
      </h2>
      <StaleNotice seen={query} />
      {query.atMs > 0 && query.value?.length === 0 && (
        <p class="dim">
          None of the latest runs has one. See <a href="#/runs">all runs</a>.
        </p>
      )}
      <ul class="plain lines">
        {query.value?.map(({ run, error }) => (
          <li key={run.id} class="row">
            <a href={`#/runs/${run.id}`}>{run.plan}</a>
            <span class="id dim">{run.id}</span>
            <span class="error">{error}</span>
            <span class="end dim">{ago(run.startedAt)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
