/** The actor types with their activity, and the stored actors of one type. */
import { useState } from 'preact/hooks';
import type { ActorTypeView, SkeinClient } from 'skein/client';
import { StaleNotice, TableHead } from './components.tsx';
import { LabelFilter, withAnother } from './run-filters.tsx';
import { useQuery } from './session.ts';

const EVERY_MS = 2_000;
const PAGE = 50;
const LOAD_COLUMNS = [
  ['active', 'Active, all tenants'],
  ['turns', 'Turns'],
  ['failedTurns', 'Failed turns'],
  ['queued', 'Queued'],
  ['longestQueue', 'Longest queue'],
  ['refused', 'Refused'],
] as const;

/** Returns the console's link to a type, or to a part of it such as `key/ada`. */
export const actorsLink = (...parts: readonly string[]): string =>
  ['#/actors', ...parts.map(encodeURIComponent)].join('/');

export const labelsIn = (summary: Readonly<Record<string, string>> = {}): readonly string[] =>
  Object.entries(summary).map((pair) => pair.join('='));

function TypeRow({ type }: { type: ActorTypeView }) {
  const { kind, hasTenants, active, load, overloaded } = type;
  return (
    <tr>
      <td>
        <a href={actorsLink(kind)}>{kind}</a> {!hasTenants && <span class="dim">no tenant</span>}
      </td>
      <td data-name="Active">{active.toLocaleString()}</td>
      {load &&
        LOAD_COLUMNS.map(([name, title]) => (
          <td key={name} data-name={title}>
            {load[name].toLocaleString()}
          </td>
        ))}
      <td data-name="Overloaded actor">
        {overloaded === null ? (
          <span class="dim">none</span>
        ) : (
          <a class="error" href={actorsLink(kind, 'key', overloaded)}>
            {overloaded}
          </a>
        )}
      </td>
    </tr>
  );
}

export function ActorTypesPage({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.actorTypes(), EVERY_MS, []);
  const { types = [], unavailable = [] } = query.value ?? {};
  return (
    <>
      <StaleNotice seen={query} />
      {unavailable.length > 0 && (
        <p class="card note" role="status">
          The counts omit nodes that did not respond: {unavailable.join(', ')}
        </p>
      )}
      <section class="card scrolls" aria-label="actor types">
        <h2>Actor types</h2>
        {types.length > 0 && (
          <table class="stacked">
            <thead>
              <tr>
                <th>Type</th>
                <th>Active</th>
                {types[0]?.load && LOAD_COLUMNS.map(([name, title]) => <th key={name}>{title}</th>)}
                <th>Overloaded actor</th>
              </tr>
            </thead>
            <tbody>
              {types.map((type) => (
                <TypeRow key={type.kind} type={type} />
              ))}
            </tbody>
          </table>
        )}
        {query.value && types.length === 0 && (
          <p class="none">
            No actor types yet. Add one with <code>skein actors add</code>.
          </p>
        )}
      </section>
    </>
  );
}

function whyEmpty(prefix: string, labels: readonly string[], next: string | null): string {
  if (next !== null) return 'No actor has matched so far. The search continues on the next page.';
  if (labels.length > 0) return 'No actors match.';
  return prefix ? 'No keys match.' : 'No actor has stored anything yet.';
}

/** The prefix is part of the URL, so that a search can be linked. */
export function ActorListPage(props: { client: SkeinClient; kind: string; prefix: string }) {
  const { client, kind } = props;
  const [prefix, setPrefix] = useState(props.prefix);
  const [labels, setLabels] = useState<readonly string[]>([]);
  /** The last key of each earlier page. */
  const [earlier, setEarlier] = useState<readonly string[]>([]);
  const after = earlier.at(-1);
  const query = useQuery(
    () => client.storedActors(kind, { prefix, labels, limit: PAGE, ...(after ? { after } : {}) }),
    EVERY_MS,
    [prefix, labels, after],
  );
  const search = (text: string): void => {
    history.replaceState(null, '', text ? actorsLink(kind, 'prefix', text) : actorsLink(kind));
    setPrefix(text);
    setEarlier([]);
  };
  const filter = (chosen: readonly string[]): void => {
    setLabels(chosen);
    setEarlier([]);
  };
  const { actors = [], next = null } = query.value ?? {};
  const hasSummaries = labels.length > 0 || actors.some(({ summary }) => summary);
  return (
    <>
      <StaleNotice seen={query} />
      <section class="card scrolls" aria-label="stored actors">
        <div class="row">
          <h2>
            <a href={actorsLink()}>Actor types</a> / {kind}
          </h2>
          <input
            type="search"
            class="end"
            placeholder="Key prefix"
            aria-label="Key prefix"
            maxLength={240}
            value={prefix}
            onInput={(event) => search(event.currentTarget.value.toWellFormed())}
          />
        </div>
        {hasSummaries && <LabelFilter labels={labels} onChange={filter} />}
        {actors.length > 0 && (
          <table class="stacked">
            <TableHead columns={['Key', ...(hasSummaries ? ['Summary'] : []), 'Status', 'Node']} />
            <tbody>
              {actors.map(({ key, isActive, node, summary }) => (
                <tr key={key}>
                  <td>
                    <a class="verbatim" href={actorsLink(kind, 'key', key)}>
                      {key}
                    </a>
                  </td>
                  {hasSummaries && (
                    <td class="whole">
                      {labelsIn(summary).map((label) => (
                        <button
                          key={label}
                          type="button"
                          class="tag"
                          title="Filter by this label"
                          onClick={() => filter(withAnother(labels, label))}
                        >
                          {label}
                        </button>
                      ))}
                    </td>
                  )}
                  <td data-name="Status" class={isActive ? '' : 'dim'}>
                    {isActive ? 'active' : 'inactive'}
                  </td>
                  <td data-name="Node" class="dim">
                    {node}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {query.value && actors.length === 0 && <p class="none">{whyEmpty(prefix, labels, next)}</p>}
      </section>
      {(after !== undefined || next !== null) && (
        <p class="row">
          <button
            type="button"
            disabled={after === undefined}
            onClick={() => setEarlier(earlier.slice(0, -1))}
          >
            Previous page
          </button>
          <button
            type="button"
            disabled={next === null || next === after}
            onClick={() => setEarlier([...earlier, next ?? ''])}
          >
            Next page
          </button>
        </p>
      )}
    </>
  );
}
