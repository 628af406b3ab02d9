/** The tenant's tools and limited hosts with their states, which an operator can pause and resume. */
import type { DependencyView, SkeinClient } from 'skein/client';
import { Problem, StaleNotice, TableHead } from './components.tsx';
import { dayAndTime } from './format.ts';
import { ago, span, useAction, useQuery } from './session.ts';

const EVERY_MS = 3_000;

function ToolState({ tool: { state, pausedBy, pausedAt, retryAt } }: { tool: DependencyView }) {
  switch (state) {
    case 'paused':
      return (
        <>
          <span class="state paused">paused</span>
          <small class="dim">
            by {pausedBy}, {pausedAt && ago(pausedAt)}
          </small>
        </>
      );
    case 'failing':
      return (
        <>
          <span class="state failed">failing</span>
          <small class="dim">calls wait until a probe succeeds</small>
        </>
      );
    case 'retryAfter':
      return (
        <>
          <span class="state waiting">delayed</span>
          <small class="dim">Retry-After until {retryAt && dayAndTime(retryAt)}</small>
        </>
      );
    default:
      return <span class="state succeeded">{state}</span>;
  }
}

function Limits({ tool: { concurrency, rateLimit } }: { tool: DependencyView }) {
  const by = (key: string | null): string => (key === null ? '' : ` for each ${key}`);
  if (!concurrency && !rateLimit) return <span class="dim">none</span>;
  return (
    <>
      {concurrency && <div>{`${concurrency.limit} at once${by(concurrency.key)}`}</div>}
      {rateLimit && (
        <div>{`${rateLimit.limit} per ${span(rateLimit.perMs)}${by(rateLimit.key)}`}</div>
      )}
    </>
  );
}

function ToolRow({ client, tool }: { client: SkeinClient; tool: DependencyView }) {
  const { name, kind, state, waiting } = tool;
  const { problem, work } = useAction();
  const isPaused = state === 'paused';
  const toggle = (): void =>
    void work(() => (isPaused ? client.resumeDependency(name) : client.pauseDependency(name)));
  return (
    <tr>
      <td class="wraps">
        <code>{name}</code>
        {kind === 'host' && <small class="dim">host</small>}
        <Problem text={problem} />
      </td>
      <td data-name="State" class="wraps">
        <ToolState tool={tool} />
      </td>
      <td data-name="Waiting calls">{waiting}</td>
      <td data-name="Limits" class="wraps">
        <Limits tool={tool} />
      </td>
      <td class="actions">
        <button type="button" onClick={toggle}>
          {isPaused ? 'Resume' : 'Pause'}
          <span class="sr"> {name}</span>
        </button>
      </td>
    </tr>
  );
}

/** Shows nothing if the tenant has no tools. */
export function ToolsCard({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.dependencies(), EVERY_MS, []);
  const tools = query.value;
  if (!tools?.length) return <StaleNotice seen={query} />;
  return (
    <section class="card">
      <h2>Tools</h2>
      <StaleNotice seen={query} />
      <table class="stacked deployed" aria-label="tools">
        <TableHead columns={['Tool', 'State', 'Waiting calls', 'Limits', 'Actions']} />
        <tbody>
          {tools.map((tool) => (
            <ToolRow key={`${tool.kind} ${tool.name}`} client={client} tool={tool} />
          ))}
        </tbody>
      </table>
    </section>
  );
}
