/** The form that forks a run from a step, optionally with a different input. */
import { useState } from 'preact/hooks';
import { type RunView, type SkeinClient, SkeinHttpError } from 'skein/client';
import { Problem } from './components.tsx';
import { focused, jsonOf, useWork } from './session.ts';

export function Again({ client, run }: { client: SkeinClient; run: RunView }) {
  const failed = run.steps.find(({ state }) => state === 'failed')?.step;
  const before = JSON.stringify(run.input, null, 2);
  const [isOpen, open] = useState(false);
  const [from, choose] = useState(failed ?? run.steps[0]?.step ?? '');
  const [input, write] = useState(before);
  const { isBusy, problem, submit } = useWork();
  const [isNew, renew] = useState(false);
  /** The server has warned that the fork would repeat an external side effect. */
  const [repeats, warn] = useState(false);
  if (!isOpen)
    return (
      <button type="button" onClick={() => open(true)}>
        Rerun from a step …
      </button>
    );
  const begin = async (): Promise<void> => {
    const given = input === before ? undefined : jsonOf('The input', input);
    const wanted = given === undefined ? {} : { input: given };
    const made = await client
      .fork(run.id, { from, ...wanted, mayRepeat: repeats, skills: isNew })
      .catch((thrown: unknown) => {
        warn(thrown instanceof SkeinHttpError && thrown.code === 'EFFECT_REPEATED');
        throw thrown;
      });
    location.hash = `#/runs/${made.id}`;
  };
  return (
    <form class="wide" onSubmit={submit(begin)}>
      <label for="from">From step</label>
      <select
        ref={focused}
        id="from"
        value={from}
        onChange={(event) => choose(event.currentTarget.value)}
      >
        {run.steps.map(({ step }) => (
          <option key={step}>{step}</option>
        ))}
      </select>
      <label for="input">Input (JSON). Omitted fields keep their original values.</label>
      <textarea id="input" value={input} onInput={(event) => write(event.currentTarget.value)} />
      <label class="check">
        <input
          type="checkbox"
          checked={isNew}
          onChange={(event) => renew(event.currentTarget.checked)}
        />{' '}
        Use the current versions of the skills
      </label>
      <Problem text={problem} />
      <div class="row">
        <button type="submit" class="main" disabled={isBusy}>
          {repeats ? 'Rerun and repeat side effects' : 'Rerun'}
        </button>
        <button type="button" onClick={() => open(false)}>
          Back
        </button>
      </div>
    </form>
  );
}
