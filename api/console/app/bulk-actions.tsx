/** Starts a job on the selected runs, or on all runs of the filter, after a confirmation. */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { FilterState, JobAction, JobRequest, RunSearch, SkeinClient } from 'skein/client';
import { JOB_ACTIONS, JOB_RATE, STATES_OF_ACTION } from '../../../contracts/runs/run-jobs.ts';
import { Problem } from './components.tsx';
import { runCount, whole } from './format.ts';
import { ACTIONS } from './job-actions.ts';
import { jsonOf, useAction } from './session.ts';

/** The runs that the user has chosen. */
export interface Chosen {
  /** It has no states, because each action has its own. */
  readonly filter: RunSearch;
  readonly counts: Readonly<Partial<Record<FilterState, number>>>;
  /** Whether the user has asked for cancelled runs, which are otherwise not retried. */
  readonly namesCancelled: boolean;
}

/** An action and the runs that it applies to, as the user is asked to confirm it. */
interface Batch extends Pick<JobRequest, 'action' | 'filter'> {
  readonly runs: number;
  /** The number of chosen runs that it does not apply to. */
  readonly skipped: number;
}

const sumOf = (counts: readonly (number | undefined)[]): number =>
  counts.reduce<number>((sum, each = 0) => sum + each, 0);

function batchOf(action: JobAction, { filter, counts, namesCancelled }: Chosen): Batch {
  const cancelled = action === 'retry' && namesCancelled ? (['cancelled'] as const) : [];
  const states = [...STATES_OF_ACTION[action], ...cancelled].filter((state) => state in counts);
  const runs = sumOf(states.map((state) => counts[state]));
  return {
    action,
    filter: { ...filter, states },
    runs,
    skipped: sumOf(Object.values(counts)) - runs,
  };
}

function requestIn(form: HTMLFormElement, { action, filter }: Batch): JobRequest {
  const fields = new FormData(form);
  const text = (name: string): string => String(fields.get(name) ?? '');
  return {
    action,
    filter,
    perSecond: Number(text('perSecond')),
    ...(fields.has('newCode') && { newCode: true }),
    ...(action === 'signal' && {
      signal: { name: text('name'), value: jsonOf('The value', text('value')) },
    }),
  };
}

interface ConfirmationProps {
  readonly batch: Batch;
  readonly onConfirm: (request: JobRequest) => Promise<void>;
  readonly onBack: () => void;
}

function Confirmation({ batch, onConfirm, onBack }: ConfirmationProps) {
  const { action, runs, skipped } = batch;
  const { verb, consequence, others } = ACTIONS[action];
  const dialog = useRef<HTMLDialogElement>(null);
  const { isBusy, problem, work } = useAction();
  useEffect(() => dialog.current?.showModal(), []);
  const what = `${verb} ${runCount(runs)}`;
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const dryRun = event.submitter?.getAttribute('name') === 'dryRun';
    void work(async () => onConfirm({ ...requestIn(form, batch), dryRun }));
  };
  return (
    <dialog ref={dialog} class="card" aria-label={`${what}?`} onClose={onBack}>
      <form class="job-options" onSubmit={submit}>
        <h2>{what}?</h2>
        <p>{consequence}</p>
        {skipped > 0 && (
          <p class="dim">
            This skips {runCount(skipped)} that {skipped === 1 ? 'has' : 'have'} {others}.
          </p>
        )}
        {action === 'retry' && (
          <label class="check">
            <input type="checkbox" name="newCode" /> Use the current code
          </label>
        )}
        {action === 'signal' && (
          <>
            <label class="check">
              Signal <input name="name" required maxLength={200} />
            </label>
            <label class="check">
              Value, as JSON <input name="value" />
            </label>
          </>
        )}
        <label class="check">
          Runs per second{' '}
          <input
            type="number"
            name="perSecond"
            required
            min={1}
            max={JOB_RATE.max}
            defaultValue={JOB_RATE.usual}
          />
        </label>
        <Problem text={problem} />
        <div class="row">
          <button type="submit" name="dryRun" disabled={isBusy}>
            Preview
          </button>
          <button type="button" class="end" onClick={() => dialog.current?.close()}>
            Back
          </button>
          <button type="submit" class={action === 'cancel' ? 'danger' : 'main'} disabled={isBusy}>
            {what}
          </button>
        </div>
      </form>
    </dialog>
  );
}

interface BulkActionsProps {
  readonly client: SkeinClient;
  readonly chosen: Chosen;
  readonly onStarted: (job: string, isDryRun: boolean) => void;
  /** The controls that change the selection. */
  readonly children: ComponentChildren;
}

export function BulkActions({ client, chosen, onStarted, children }: BulkActionsProps) {
  const [asked, setAsked] = useState<Batch | undefined>();
  const start = async (request: JobRequest): Promise<void> => {
    const { id, dryRun } = await client.createJob(request);
    setAsked(undefined);
    onStarted(id, dryRun);
  };
  const batches = JOB_ACTIONS.map((action) => batchOf(action, chosen)).filter(
    ({ runs }) => runs > 0,
  );
  return (
    <section class="card row" aria-label="Selection">
      <strong>{runCount(sumOf(Object.values(chosen.counts)))} selected</strong>
      {children}
      <span class="end row">
        {batches.map((batch) => (
          <button key={batch.action} type="button" onClick={() => setAsked(batch)}>
            {ACTIONS[batch.action].verb} {whole(batch.runs)} …
          </button>
        ))}
        {batches.length === 0 && <span class="dim">No action applies to these runs.</span>}
      </span>
      {asked && <Confirmation batch={asked} onConfirm={start} onBack={() => setAsked(undefined)} />}
    </section>
  );
}
