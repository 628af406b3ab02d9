/** Components that all pages share. */

import type { ComponentChildren } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { CustomerContext } from './customer.ts';
import type { ParameterValues } from './parameters.ts';
import { focused, type Query } from './session.ts';

/** Shows why a query failed, and the time of the data that is still displayed. */
export function StaleNotice({ seen }: { seen: Query<unknown> }) {
  if (seen.problem === undefined) return null;
  const since = seen.atMs === 0 ? '' : ` (as of ${new Date(seen.atMs).toLocaleTimeString()})`;
  return (
    <p class="card note" role="status">
      {seen.problem}
      {since}
    </p>
  );
}

export const TableHead = ({ columns }: { columns: readonly string[] }) => (
  <thead>
    <tr>
      {columns.map((title) => (
        <th key={title} scope="col">
          {title}
        </th>
      ))}
    </tr>
  </thead>
);

/** Shows the error of a failed action. */
export function Problem({ text }: { text: string | undefined }) {
  return text === undefined ? null : (
    <p class="error" role="alert">
      {text}
    </p>
  );
}

/**
 * A button for an irreversible action. It needs a second click on a button that states the
 * consequence.
 */
export function ConfirmButton({
  what,
  sure,
  isBusy,
  act,
}: {
  what: string;
  sure: string;
  isBusy: boolean;
  act: () => void;
}) {
  const [isOpen, setIsOpen] = useState(false);
  if (!isOpen)
    return (
      <button type="button" class="end" disabled={isBusy} onClick={() => setIsOpen(true)}>
        {what} …
      </button>
    );
  return (
    <span class="end row">
      <button
        ref={focused}
        type="button"
        class="danger"
        disabled={isBusy}
        onClick={() => {
          setIsOpen(false);
          act();
        }}
      >
        {sure}
      </button>
      <button type="button" onClick={() => setIsOpen(false)}>
        Back
      </button>
    </span>
  );
}

/** Chooses whether a page includes the runs that chaos experiments have started. */
export function ExperimentsChoice({
  parameters,
  change,
}: {
  parameters: URLSearchParams;
  change: (values: ParameterValues) => void;
}) {
  const hasNone = useContext(CustomerContext)?.hasExperiments === false;
  if (hasNone && !parameters.has('experiments')) return <span class="end" />;
  return (
    <label class="check end" title="Alerts and the error budget always count these runs.">
      <input
        type="checkbox"
        checked={parameters.has('experiments')}
        onChange={(event) => change({ experiments: event.currentTarget.checked ? 'true' : '' })}
      />{' '}
      Include chaos experiment runs
    </label>
  );
}

/** A collapsible section that renders its content, and so fetches its data, only when opened. */
export function LazyDetails({
  title,
  children,
}: {
  title: string;
  children: () => ComponentChildren;
}) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    <details onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>{title}</summary>
      {isOpen && children()}
    </details>
  );
}
