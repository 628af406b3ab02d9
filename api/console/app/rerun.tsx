/** The form that forks a run from a step, optionally with a different input. */
import { useState } from 'preact/hooks';
import { type RunView, type SkeinClient, SkeinHttpError } from 'skein/client';
import { Problem } from './components.tsx';
import { focused, jsonOf, useAction } from './session.ts';

/** Returns the step that failed the run. A workflow may have caught the failures of others. */
export const failedStepOf = ({ workflow, steps }: RunView): string | undefined =>
  workflow
    ? (workflow.failedStep ?? undefined)
    : steps.find(({ state }) => state === 'failed')?.step;

export function Rerun({ client, run }: { client: SkeinClient; run: RunView }) {
  const failed = failedStepOf(run);
  const before = JSON.stringify(run.input, null, 2);
  const [isOpen, setIsOpen] = useState(false);
  const [from, setFrom] = useState(failed ?? run.steps[0]?.step ?? '');
  const [input, setInput] = useState(before);
  const { isBusy, problem, submit } = useAction();
  const [isNew, setIsNew] = useState(false);
  /** The server has warned that the fork would repeat an external side effect. */
  const [repeats, setRepeats] = useState(false);
  if (!isOpen)
    return (
      <button type="button" onClick={() => setIsOpen(true)}>
        Rerun from a step …
      </button>
    );
  const start = async (): Promise<void> => {
    const given = input === before ? undefined : jsonOf('The input', input);
    const wanted = given === undefined ? {} : { input: given };
    const fork = await client
      .fork(run.id, { from, ...wanted, mayRepeat: repeats, skills: isNew })
      .catch((thrown: unknown) => {
        setRepeats(thrown instanceof SkeinHttpError && thrown.code === 'EFFECT_REPEATED');
        throw thrown;
      });
    location.hash = `#/runs/${fork.id}`;
  };
  return (
    <form class="wide" onSubmit={submit(start)}>
      <label for="from">From step</label>
      <select
        ref={focused}
        id="from"
        value={from}
        onChange={(event) => setFrom(event.currentTarget.value)}
      >
        {run.steps.map(({ step }) => (
          <option key={step}>{step}</option>
        ))}
      </select>
      <label for="input">Input (JSON). Omitted fields keep their original values.</label>
      <textarea id="input" value={input} onInput={(event) => setInput(event.currentTarget.value)} />
      <label class="check">
        <input
          type="checkbox"
          checked={isNew}
          onChange={(event) => setIsNew(event.currentTarget.checked)}
        />{' '}
        Use the current code
      </label>
      <Problem text={problem} />
      <div class="row">
        <button type="submit" class="main" disabled={isBusy}>
          {repeats ? 'Rerun and repeat side effects' : 'Rerun'}
        </button>
        <button type="button" onClick={() => setIsOpen(false)}>
          Back
        </button>
      </div>
    </form>
  );
}
