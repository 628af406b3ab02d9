/** The logs of all nodes, newest first. */
import type { ClusterLogLineView, NodeView, SkeinClient } from 'skein/client';
import { Problem, StaleNotice } from './components.tsx';
import { day } from './format.ts';
import { type ParameterValues, useParameters } from './parameters.ts';
import { runIdIn } from './search-text.ts';
import { useQuery } from './session.ts';
import { LAST_HOUR, rangeNamed, startOf, TIME_RANGES } from './time-range.ts';

/** Each query makes every node read its log files, so the page polls rarely. */
const EVERY_MS = 10_000;
const LEVELS = [
  ['debug', 'All levels'],
  ['info', 'Info and above'],
  ['warn', 'Warnings and errors'],
  ['error', 'Errors'],
] as const;
const LEVEL_CLASSES = { debug: 'dim', info: 'dim', warn: 'waits', error: 'error' } as const;

function Line({ line: { at, level, node, message, fields } }: { line: ClusterLogLineView }) {
  const details = Object.entries(fields).map(
    ([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  );
  return (
    <li>
      <time class="dim" dateTime={at} title={at}>
        {day(at)}, {new Date(at).toLocaleTimeString('en-GB')}
      </time>
      <span class={LEVEL_CLASSES[level]}>{level}</span>
      <span class="breaks">{node}</span>
      <div class="breaks">
        {message} <span class="id dim">{details.join(' ')}</span>
      </div>
    </li>
  );
}

interface FiltersProps {
  readonly parameters: URLSearchParams;
  readonly change: (values: ParameterValues) => void;
  readonly nodes: readonly NodeView[];
}

function LogFilters({ parameters, change, nodes }: FiltersProps) {
  const choice = (
    name: string,
    label: string,
    fallback: string,
    options: readonly (readonly [value: string, text: string])[],
  ) => (
    <select
      aria-label={label}
      value={parameters.get(name) ?? fallback}
      onChange={(event) => change({ [name]: event.currentTarget.value })}
    >
      {options.map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
  const names = nodes.map(({ name }) => [name, name] as const);
  const ranges = TIME_RANGES.map(({ id, name }) => [id, name] as const);
  return (
    <search class="row heading">
      {choice('level', 'Level', 'debug', LEVELS)}
      {choice('node', 'Node', '', [['', 'All nodes'], ...names])}
      {choice('range', 'Time range', LAST_HOUR.id, ranges)}
      <input
        type="search"
        aria-label="Run ID or correlation ID"
        placeholder="Run ID or correlation ID"
        value={parameters.get('run') ?? ''}
        onInput={(event) => change({ run: event.currentTarget.value.trim() })}
      />
    </search>
  );
}

function Lines({ client, parameters }: { client: SkeinClient; parameters: URLSearchParams }) {
  const query = useQuery(
    () =>
      client.clusterLogs({
        level: LEVELS.find(([level]) => level === parameters.get('level'))?.[0],
        node: parameters.get('node') ?? undefined,
        run: runIdIn(parameters.get('run') ?? ''),
        since: startOf(rangeNamed(parameters.get('range')) ?? LAST_HOUR),
      }),
    EVERY_MS,
    [],
  );
  const { lines, isTruncated } = query.value ?? {};
  return (
    <>
      <StaleNotice seen={query} />
      {lines && (
        <section class="card" aria-label="Log lines">
          {lines.length === 0 && <p class="empty">No log lines match.</p>}
          <ul class="plain log">
            {lines.toReversed().map((line, at) => (
              <Line key={at} line={line} />
            ))}
          </ul>
          {isTruncated && (
            <p class="dim">Older lines are left out. Narrow the filters to see them.</p>
          )}
        </section>
      )}
    </>
  );
}

export function LogsPage({ client }: { client: SkeinClient }) {
  const [parameters, change] = useParameters('logs');
  const nodes = useQuery(() => client.nodes(), EVERY_MS, []).value ?? [];
  const dead = nodes.filter(({ state }) => state === 'dead').map(({ name }) => name);
  const run = parameters.get('run');
  return (
    <>
      <LogFilters parameters={parameters} change={change} nodes={nodes} />
      {dead.length > 0 && (
        <p class="card note" role="status">
          The lines of dead nodes are missing: {dead.join(', ')}. Run <code>skein logs</code> on
          their data directories.
        </p>
      )}
      {run && !runIdIn(run) ? (
        <Problem text="Enter a whole run ID or correlation ID." />
      ) : (
        <Lines key={String(parameters)} client={client} parameters={parameters} />
      )}
    </>
  );
}
