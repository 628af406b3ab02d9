/** What all pages say in the same way: how old something is, and why something was not done. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { focused, type Seen } from './session.ts';

/** How old what stands there is, when it is old. */
export function Age({ seen }: { seen: Seen<unknown> }) {
  if (seen.problem === undefined) return null;
  const since = seen.atMs === 0 ? '' : ` (as of ${new Date(seen.atMs).toLocaleTimeString()})`;
  return (
    <p class="card note" role="status">
      {seen.problem}
      {since}
    </p>
  );
}

/** Why it was not done. */
export function Problem({ text }: { text: string | undefined }) {
  return text === undefined ? null : (
    <p class="error" role="alert">
      {text}
    </p>
  );
}

/** What cannot be taken back is pressed twice, and says first what it does. */
export function Sure({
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
  const [isOpen, open] = useState(false);
  if (!isOpen)
    return (
      <button type="button" class="end" disabled={isBusy} onClick={() => open(true)}>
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
          open(false);
          act();
        }}
      >
        {sure}
      </button>
      <button type="button" onClick={() => open(false)}>
        not now
      </button>
    </span>
  );
}

/** Made, and asked for, when somebody opens it. */
export function Opened({ title, children }: { title: string; children: () => ComponentChildren }) {
  const [isOpen, open] = useState(false);
  return (
    <details onToggle={(event) => open(event.currentTarget.open)}>
      <summary>{title}</summary>
      {isOpen && children()}
    </details>
  );
}
