/** The parts of the run page that only a run of workflow code has. */
import { useState } from 'preact/hooks';
import type { RunView, SkeinClient } from 'skein/client';
import { Problem } from './components.tsx';
import { FINISHED, json, jsonOf, useAction } from './session.ts';

export const RunLink = ({ id }: { id: string }) => (
  <a class="id" href={`#/runs/${id}`}>
    {id}
  </a>
);

/** Links the run to its parent and its continuations, and shows its unread signals and warnings. */
export function Relatives({ run: { workflow, state } }: { run: RunView }) {
  if (!workflow) return null;
  const { parent, firstRun, continuedAs, isCancelling, unreadSignals, warnings = [] } = workflow;
  const links = [
    ['Child of', parent],
    ['Continues the workflow that started as', firstRun],
    ['Continued as new in', continuedAs],
  ] as const;
  return (
    <>
      {links.map(
        ([text, id]) =>
          id && (
            <p key={text}>
              {text} <RunLink id={id} />
            </p>
          ),
      )}
      {isCancelling && <p class="waits">Cleaning up after a cancellation</p>}
      {unreadSignals && !FINISHED.has(state) && (
        <p class="waits">Unread signals: {unreadSignals.join(', ')}</p>
      )}
      {warnings.map((text) => (
        <p key={text} class="waits">
          Warning: {text}
        </p>
      ))}
    </>
  );
}

/** The form that reads a workflow's state through one of its queries. */
export function QueryForm({ client, id }: { client: SkeinClient; id: string }) {
  const [name, setName] = useState('');
  const [input, setInput] = useState('');
  const [answer, setAnswer] = useState<string | undefined>();
  const { isBusy, problem, submit } = useAction();
  const ask = async (): Promise<void> => {
    setAnswer(undefined);
    setAnswer(json(await client.query(id, name, jsonOf('The input', input))));
  };
  return (
    <section class="card" aria-label="query">
      <h2>Query</h2>
      <form class="row" onSubmit={submit(ask)}>
        <input
          required
          aria-label="Query name"
          placeholder="Name"
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
        />
        <input
          aria-label="Query input"
          placeholder="Input (JSON, optional)"
          value={input}
          onInput={(event) => setInput(event.currentTarget.value)}
        />
        <button type="submit" disabled={isBusy}>
          Query
        </button>
      </form>
      <Problem text={problem} />
      {answer !== undefined && <pre>{answer}</pre>}
    </section>
  );
}
