/** What the calls of a step were given, gave and said. */
import { useEffect, useState } from 'preact/hooks';
import type { CallView, LogLineView, RunView, SkeinClient } from 'skein/client';
import { Age } from './components.tsx';
import { json, OVER, useSeen } from './session.ts';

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
        <div class="dim">was given</div>
        <pre>{json(call.input)}</pre>
        {error === null && (
          <>
            <div class="dim">gave</div>
            <pre>{json(call.output)}</pre>
          </>
        )}
        {call.did.length > 0 && (
          <>
            <div class="dim">asked the node to do</div>
            <pre>
              {call.did.map((each) => `${each.call} ${JSON.stringify(each.arguments)}`).join('\n')}
            </pre>
          </>
        )}
      </details>
    </li>
  );
}

const lineOf = ({ at, level, message, fields }: LogLineView): string =>
  `${at.slice(11, 23)} ${level} ${message}${fields === null ? '' : ` ${JSON.stringify(fields)}`}`;

/** Asked for when somebody opens it. */
export function Detail({
  client,
  run,
  step,
}: {
  client: SkeinClient;
  run: RunView;
  step: RunView['steps'][number];
}) {
  const seen = useSeen(() => client.calls(run.id, step.step), 0, [run.id, step.step]);
  const logs = useSeen(() => client.logs(run.id), 0, [run.id]);
  useEffect(() => {
    const isOver = OVER.has(run.state);
    seen.again(!isOver);
    logs.again(!isOver);
  }, [run.changedAt, run.state]);
  const [most, show] = useState(CALLS_MAX);
  const calls = seen.value ?? [];
  // Of many those that failed are worth a look first.
  const shown = calls
    .toSorted((a, b) => Number(a.error === null) - Number(b.error === null))
    .slice(0, most);
  const lines = logs.value?.filter((line) => line.step === step.step) ?? [];
  return (
    <div class="detail">
      <Age seen={seen} />
      {seen.value?.length === 0 && (
        <p class="dim">
          {step.state === 'failed'
            ? 'it was never called: what it was to be given could not be made'
            : 'no call of it is over yet'}
        </p>
      )}
      <ul class="plain">
        {shown.map((call) => (
          <Call key={`${call.call}/${call.attempt}`} call={call} isOnly={calls.length === 1} />
        ))}
      </ul>
      {calls.length > shown.length && (
        <button type="button" onClick={() => show(most + 10 * CALLS_MAX)}>
          {calls.length - shown.length} more
        </button>
      )}
      {lines.length > 0 && (
        <>
          <div class="dim">said</div>
          <pre>{lines.map(lineOf).join('\n')}</pre>
        </>
      )}
    </div>
  );
}
