/** The filters of the run list, and their translation into a search. */

import { useState } from 'preact/hooks';
import type { ListedRunView, RunSearch, RunTotalsView, SkeinClient } from 'skein/client';
import { ExperimentsChoice, Problem } from './components.tsx';
import { whole } from './format.ts';
import type { ParameterValues } from './parameters.ts';
import { CANCELLED } from './run-state.tsx';
import { idIn, namedRun, pageOfId, textSearch } from './search-text.ts';
import { useQuery } from './session.ts';
import { rangeNamed, startOf, TIME_RANGES } from './time-range.ts';

/** Bookmarks may have the parameter's earlier name, `plan`. */
const chosenWorkflow = (parameters: URLSearchParams): string | undefined =>
  parameters.get('workflow') ?? parameters.get('plan') ?? undefined;
const NO_WORKFLOW = { workflow: undefined, plan: undefined };

const STATES = ['running', 'waiting', 'paused', 'succeeded', 'failed', 'cancelled'] as const;
type ShownState = (typeof STATES)[number];
const OPEN: readonly ShownState[] = ['running', 'waiting', 'paused'];
const LABELS_MAX = 8;

/** Whether a custom range ends before it starts, which the API refuses. */
export const isReversed = (parameters: URLSearchParams): boolean =>
  Date.parse(parameters.get('until') ?? '') <= Date.parse(parameters.get('since') ?? '');

/** Returns the search for the runs that match in any state. */
export function anyStateSearch(parameters: URLSearchParams): RunSearch {
  const range = rangeNamed(parameters.get('range'));
  const since = range ? startOf(range) : (parameters.get('since') ?? undefined);
  const until = parameters.get('until') ?? undefined;
  return {
    ...(parameters.has('ended') ? { endedSince: since, endedUntil: until } : { since, until }),
    version: parameters.get('version') ?? undefined,
    allTenants: parameters.has('all') || undefined,
    labels: parameters.getAll('label'),
    withoutExperiments: parameters.has('experiments') ? undefined : true,
    workflow: chosenWorkflow(parameters),
    ...textSearch(parameters),
  };
}

/** Returns the states that the user has chosen, or undefined for any. */
export function chosenStates(parameters: URLSearchParams): readonly ShownState[] | undefined {
  const named = parameters.getAll('state');
  const states = STATES.filter(
    (state) => named.includes(state) || (named.includes('open') && OPEN.includes(state)),
  );
  return states.length > 0 ? states : undefined;
}

/** Returns the search for the listed runs. */
export const listSearch = (parameters: URLSearchParams): RunSearch => ({
  ...anyStateSearch(parameters),
  states: chosenStates(parameters),
});

export const stateOf = ({ state, code }: ListedRunView): ShownState =>
  code === CANCELLED ? 'cancelled' : state === 'interrupted' ? 'running' : state;

/** Returns the run that has the search text as its caller's ID, unless another state is chosen. */
export async function listedNamedRun(
  client: SkeinClient,
  parameters: URLSearchParams,
): Promise<ListedRunView | undefined> {
  const named = await namedRun(client, parameters);
  return named && chosenStates(parameters)?.includes(stateOf(named)) !== false ? named : undefined;
}

/** Counts the runs that match in any state, including the one that has the search text as its caller's ID. */
export async function countMatches(
  client: SkeinClient,
  parameters: URLSearchParams,
): Promise<RunTotalsView> {
  const search = anyStateSearch(parameters);
  const [{ total }, named] = await Promise.all([
    client.statistics(search),
    namedRun(client, parameters),
  ]);
  if (!named) return total;
  const { runs: counted } = await client.list({ idPrefix: named.id, ...search });
  if (counted.some(({ id }) => id === named.id)) return total;
  const state = stateOf(named);
  return {
    ...total,
    runs: total.runs + 1,
    states: { ...total.states, [state]: total.states[state] + 1 },
  };
}

/** Returns the numbers of runs in the chosen states. */
export const matchingCounts = (
  parameters: URLSearchParams,
  { states }: RunTotalsView,
): Readonly<Partial<Record<ShownState, number>>> =>
  Object.fromEntries((chosenStates(parameters) ?? STATES).map((state) => [state, states[state]]));

export const withAnother = (labels: readonly string[], label: string): readonly string[] =>
  [...new Set([...labels, label])].slice(-LABELS_MAX);

/** Returns the change that adds a label to the filter. */
export const withLabel = (parameters: URLSearchParams, label: string): ParameterValues => ({
  label: withAnother(parameters.getAll('label'), label),
});

interface FilterProps {
  readonly parameters: URLSearchParams;
  readonly change: (values: ParameterValues) => void;
}

/** Converts a time to the value of a `datetime-local` field. */
function localTime(time: string | null): string {
  const date = new Date(time ?? Number.NaN);
  if (Number.isNaN(date.getTime())) return '';
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

function TimeFilter({ parameters, change }: FilterProps) {
  const range = parameters.get('range') ?? '';
  const choose = (chosen: string): void => {
    const before = rangeNamed(range);
    const since = chosen === 'custom' && before ? startOf(before) : undefined;
    change({ range: chosen, since, until: undefined });
  };
  const field = (name: 'since' | 'until', label: string) => (
    <label class="check">
      {label}{' '}
      <input
        type="datetime-local"
        step={1}
        aria-invalid={name === 'until' && isReversed(parameters)}
        max="9999-12-31T00:00:00"
        value={localTime(parameters.get(name))}
        onChange={({ currentTarget: { value } }) =>
          change({ [name]: value && new Date(value).toISOString() })
        }
      />
    </label>
  );
  return (
    <>
      <select
        aria-label="Time range"
        value={range}
        onChange={(event) => choose(event.currentTarget.value)}
      >
        <option value="">Any time</option>
        {TIME_RANGES.map(({ id, name }) => (
          <option key={id} value={id}>
            {name}
          </option>
        ))}
        <option value="custom">Custom range</option>
      </select>
      {range !== '' && (
        <select
          aria-label="Time of"
          value={parameters.get('ended') ?? ''}
          onChange={(event) => change({ ended: event.currentTarget.value })}
        >
          <option value="">by start time</option>
          <option value="1">by end time</option>
        </select>
      )}
      {range === 'custom' && (
        <span class="row">
          {field('since', 'From')}
          {field('until', 'Until')}
        </span>
      )}
    </>
  );
}

export function LabelFilter({
  labels,
  onChange,
}: {
  labels: readonly string[];
  onChange: (labels: readonly string[]) => void;
}) {
  const [text, setText] = useState('');
  const [problem, setProblem] = useState<string | undefined>();
  const add = (event: Event): void => {
    event.preventDefault();
    const [, name, value] = /^\s*([^=\s][^=]*?)\s*=\s*(.*?)\s*$/.exec(text) ?? [];
    setProblem(name ? undefined : 'Write a label as name=value, such as team=billing.');
    if (!name) return;
    onChange(withAnother(labels, `${name}=${value}`));
    setText('');
  };
  return (
    <form class="row label-filter" onSubmit={add}>
      <input
        aria-label="Label"
        placeholder="Label, as name=value"
        maxLength={320}
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <button type="submit">Add label</button>
      {labels.map((label) => (
        <button
          key={label}
          type="button"
          class="tag"
          aria-label={`Remove the filter ${label}`}
          onClick={() => onChange(labels.filter((each) => each !== label))}
        >
          {label} ✕
        </button>
      ))}
      <Problem text={problem} />
    </form>
  );
}

/** Offers the versions of the tenant's deployments, if it has any. */
function VersionFilter({ client, parameters, change }: FilterProps & { client: SkeinClient }) {
  const { value: deployments = [] } = useQuery(() => client.deployments(), 0, []);
  const chosen = parameters.get('version') ?? '';
  const stored = deployments.flatMap(({ name, versions }) =>
    versions.map(({ version }) => `${name}@${version}`),
  );
  const versions = [...new Set([...stored, chosen])].filter(Boolean);
  if (versions.length === 0) return null;
  return (
    <select
      aria-label="Version"
      value={chosen}
      onChange={(event) => change({ version: event.currentTarget.value })}
    >
      <option value="">Any version</option>
      {versions.map((version) => (
        <option key={version}>{version}</option>
      ))}
    </select>
  );
}

/** `counts` are those of all runs that match the filters other than the state. */
export function RunFilters({
  client,
  parameters,
  change,
  counts,
  isAdmin,
}: FilterProps & { client: SkeinClient; counts: RunTotalsView | undefined; isAdmin: boolean }) {
  const openRun = async (event: Event): Promise<void> => {
    event.preventDefault();
    // The list reports a search that fails.
    const named = await namedRun(client, parameters).catch(() => undefined);
    const id = named?.id ?? idIn(parameters);
    if (id) location.hash = named ? `#/runs/${id}` : await pageOfId(client, id);
  };
  const named = parameters.getAll('state');
  const choose = (state: string, { shiftKey, ctrlKey, metaKey }: MouseEvent): void => {
    const others = named.filter((each) => each !== state);
    const toggled = others.length < named.length ? others : [...others, state];
    change({ state: state && (shiftKey || ctrlKey || metaKey) ? toggled : state });
  };
  const stateButton = (state: string, count: number | undefined) => (
    <button
      key={state}
      type="button"
      title={state && 'Hold Shift to choose several states'}
      aria-pressed={state ? named.includes(state) : named.length === 0}
      onClick={(event) => choose(state, event)}
    >
      {state || 'all'} {count !== undefined && <span class="dim">{whole(count)}</span>}
    </button>
  );
  return (
    <search class="filters">
      <div class="row">
        <form onSubmit={openRun}>
          <input
            type="search"
            placeholder="Workflow, ID or error code"
            aria-label="Workflow, ID or error code"
            maxLength={255}
            value={parameters.get('search') ?? ''}
            onInput={({ currentTarget: { value } }) => {
              // A search takes only one name, so a typed one replaces the chosen workflow.
              const isName =
                textSearch(new URLSearchParams({ search: value })).workflow !== undefined;
              change({ search: value, ...(isName && NO_WORKFLOW) });
            }}
          />
        </form>
        {chosenWorkflow(parameters) !== undefined && (
          <button
            type="button"
            class="tag"
            aria-label={`Remove the filter workflow ${chosenWorkflow(parameters)}`}
            onClick={() => change(NO_WORKFLOW)}
          >
            workflow {chosenWorkflow(parameters)} ✕
          </button>
        )}
        <TimeFilter parameters={parameters} change={change} />
        <VersionFilter client={client} parameters={parameters} change={change} />
        <LabelFilter labels={parameters.getAll('label')} onChange={(label) => change({ label })} />
      </div>
      <div class="row states">
        {stateButton('', counts?.runs)}
        {stateButton('open', counts && OPEN.reduce((sum, state) => sum + counts.states[state], 0))}
        {STATES.map((state) => stateButton(state, counts?.states[state]))}
        {isAdmin && (
          <label class="check">
            <input
              type="checkbox"
              checked={parameters.has('all')}
              onChange={(event) => change({ all: event.currentTarget.checked ? '1' : undefined })}
            />{' '}
            All tenants
          </label>
        )}
        <ExperimentsChoice parameters={parameters} change={change} />
      </div>
    </search>
  );
}
