/** The inputs, outputs, effects and logs of a step's calls. */
import { useEffect, useState } from 'preact/hooks';
import type { CallView, RunView, SkeinClient } from 'skein/client';
import { StaleNotice } from './components.tsx';
import { lineOf } from './run-logs.tsx';
import { FINISHED, json, useQuery } from './session.ts';
import { RunLink } from './workflow-facts.tsx';

const CALLS_MAX = 10;

function Call({ call, isOnly }: { call: CallView; isOnly: boolean }) {
  const { error } = call;
  return (
    <li>
      <details open={isOnly || error !== null}>
        <summary class={error ? 'error' : ''}>
          {call.step}
          {isOnly ? '' : `[${call.call}]`}
          {call.skill && `, ${call.skill}`}, attempt {call.attempt},{' '}
          {new Date(call.startedAt).toLocaleTimeString()}
          {error && `: ${error.code}`}
        </summary>
        {error && <p class="error">{error.detail}</p>}
        <div class="dim">Input</div>
        <pre>{json(call.input)}</pre>
        {error === null && (
          <>
            <div class="dim">Output</div>
            <pre>{json(call.output)}</pre>
          </>
        )}
        {call.did.length > 0 && (
          <>
            <div class="dim">Effects</div>
            <pre>
              {call.did.map((each) => `${each.call} ${JSON.stringify(each.arguments)}`).join('\n')}
            </pre>
          </>
        )}
      </details>
    </li>
  );
}

/** Fetches its data when the user expands the step. */
export function Detail({
  client,
  run,
  step,
}: {
  client: SkeinClient;
  run: RunView;
  step: RunView['steps'][number];
}) {
  const query = useQuery(() => client.calls(run.id, step.step), 0, [run.id, step.step]);
  const logs = useQuery(() => client.logs(run.id), 0, [run.id]);
  useEffect(() => {
    const isOver = FINISHED.has(run.state);
    query.refresh(!isOver);
    logs.refresh(!isOver);
  }, [run.changedAt, run.state]);
  const [most, setMost] = useState(CALLS_MAX);
  const calls = query.value ?? [];
  // Failed calls are listed first.
  const shown = calls
    .toSorted((a, b) => Number(a.error === null) - Number(b.error === null))
    .slice(0, most);
  const lines = logs.value?.filter((line) => line.step === step.step) ?? [];
  return (
    <div class="detail">
      <StaleNotice seen={query} />
      {step.child && (
        <p>
          Child run <RunLink id={step.child} />
        </p>
      )}
      {query.value?.length === 0 && step.via && (
        <p class="dim">
          {step.via === 'timer' ? 'Timer' : `Call of ${step.via} ${step.skill}`}:{' '}
          {step.state === 'cut off' ? 'cancelled' : (step.code ?? step.state)}
        </p>
      )}
      {query.value?.length === 0 && !step.via && (
        <p class="dim">
          {step.state === 'failed'
            ? 'The skill was never called, because its input could not be built.'
            : 'No call has finished yet.'}
        </p>
      )}
      <ul class="plain">
        {shown.map((call) => (
          <Call key={`${call.call}/${call.attempt}`} call={call} isOnly={calls.length === 1} />
        ))}
      </ul>
      {calls.length > shown.length && (
        <button type="button" onClick={() => setMost(most + 10 * CALLS_MAX)}>
          {calls.length - shown.length} more
        </button>
      )}
      {lines.length > 0 && (
        <>
          <div class="dim">Logs</div>
          <pre>{lines.map((line) => lineOf(line)).join('\n')}</pre>
        </>
      )}
    </div>
  );
}
