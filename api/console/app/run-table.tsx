/** One page of runs as a table, with sortable columns and a checkbox for each run. */
import type { ListedRunView } from 'skein/client';
import { dayAndTime } from './format.ts';
import { CANCELLED, durationOf, State, totalMsOf } from './run-state.tsx';
import { ago, span } from './session.ts';

export const ORDERS = ['newest', 'oldest', 'slowest'] as const;
export type Order = (typeof ORDERS)[number];

/** The selected runs by ID. They may be on any page. */
export type Selection = ReadonlyMap<string, ListedRunView>;

interface RunTableProps {
  readonly runs: readonly ListedRunView[];
  readonly order: Order;
  readonly onOrder: (order: Order) => void;
  readonly onLabel: (label: string) => void;
  /** Undefined if the user may not act on runs. */
  readonly selection: Selection | undefined;
  readonly onSelect: (runs: readonly ListedRunView[], isSelected: boolean) => void;
}

/** A run's total duration is shown too if it exceeds the execution time by this much. */
const SUSPENDED_MS = 1_000;

function RunRow({ run, selection, onSelect, onLabel }: RunTableProps & { run: ListedRunView }) {
  const { id, plan, code, elapsedMs, startedAt } = run;
  const labels = Object.entries(run.labels).map((pair) => pair.join('='));
  return (
    <tr class={selection?.has(id) ? 'selected' : ''}>
      {selection && (
        <td class="select">
          <input
            type="checkbox"
            aria-label={`Select ${id}`}
            checked={selection.has(id)}
            onChange={(event) => onSelect([run], event.currentTarget.checked)}
          />
        </td>
      )}
      <td class="of-state">
        <State run={run} />
      </td>
      <td class="wraps of-workflow">
        <a href={`#/runs/${id}`}>{plan}</a>{' '}
        {run.tenant && <small class="dim">of {run.tenant} </small>}
        {code && code !== CANCELLED && (
          <small class={run.state === 'waiting' ? 'dim' : 'error'}>{code}</small>
        )}
      </td>
      <td class="wraps optional">
        {labels.map((label) => (
          <button
            key={label}
            type="button"
            class="tag"
            title="Filter by this label"
            onClick={() => onLabel(label)}
          >
            {label}
          </button>
        ))}
      </td>
      <td class={`id dim of-id ${run.callerId ? 'wraps' : ''}`} title={id}>
        {run.callerId ?? id}
      </td>
      <td class="right">
        {span(elapsedMs)}{' '}
        {elapsedMs !== null && totalMsOf(run) - elapsedMs > SUSPENDED_MS && (
          <small class="dim total">{durationOf(run)} in total</small>
        )}
      </td>
      <td class="right dim">
        <time dateTime={startedAt} title={dayAndTime(startedAt)}>
          {ago(startedAt)}
        </time>
      </td>
    </tr>
  );
}

const ARROWS = { ascending: '↑', descending: '↓', none: '↕' } as const;

function SortHeader({
  name,
  sort,
  onClick,
}: {
  name: string;
  sort: keyof typeof ARROWS;
  onClick: () => void;
}) {
  return (
    <th scope="col" class="right" aria-sort={sort}>
      <button type="button" onClick={onClick}>
        {name}
        <span aria-hidden="true">&nbsp;{ARROWS[sort]}</span>
      </button>
    </th>
  );
}

export function RunTable(props: RunTableProps) {
  const { runs, order, onOrder, selection, onSelect } = props;
  const selected = runs.filter(({ id }) => selection?.has(id)).length;
  return (
    <table class="list run-list" aria-label="runs">
      <thead>
        <tr>
          {selection && (
            <th scope="col" class="select">
              <input
                type="checkbox"
                aria-label="Select the runs on this page"
                checked={selected === runs.length}
                indeterminate={selected > 0 && selected < runs.length}
                onChange={(event) => onSelect(runs, event.currentTarget.checked)}
              />
            </th>
          )}
          <th scope="col" class="of-state">
            State
          </th>
          <th scope="col" class="of-workflow">
            Workflow
          </th>
          <th scope="col" class="optional">
            Labels
          </th>
          <th scope="col" class="of-id">
            Run ID
          </th>
          <SortHeader
            name="Execution time"
            sort={order === 'slowest' ? 'descending' : 'none'}
            onClick={() => onOrder(order === 'slowest' ? 'newest' : 'slowest')}
          />
          <SortHeader
            name="Started"
            sort={({ newest: 'descending', oldest: 'ascending', slowest: 'none' } as const)[order]}
            onClick={() => onOrder(order === 'newest' ? 'oldest' : 'newest')}
          />
        </tr>
      </thead>
      <tbody>
        {runs.map((run) => (
          <RunRow key={run.id} {...props} run={run} />
        ))}
      </tbody>
    </table>
  );
}
