/** Retries or cancels the selected runs, and reports each run for which that failed. */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ListedRunView, SkeinClient } from 'skein/client';
import { runCount, whole } from './format.ts';
import type { Selection } from './run-table.tsx';
import { FINISHED, focused, messageOf, NO_RESPONSE, useAction } from './session.ts';

const CONCURRENCY = 4;

const ACTIONS = {
  retry: {
    verb: 'Retry',
    ongoing: 'Retrying',
    done: 'Retried',
    consequence:
      'Each run continues from the step that failed, which may repeat its side effects. A selected child is retried even if its parent has handled the failure.',
    appliesTo: ({ state }: ListedRunView): boolean => state === 'failed',
    others: 'not failed',
  },
  cancel: {
    verb: 'Cancel',
    ongoing: 'Cancelling',
    done: 'Cancelled',
    consequence: 'Their running steps are stopped.',
    appliesTo: ({ state }: ListedRunView): boolean => !FINISHED.has(state),
    others: 'already finished',
  },
} as const;
type Action = keyof typeof ACTIONS;

/** An action and the runs that it applies to, as the user was asked to confirm it. */
interface Batch {
  readonly action: Action;
  readonly runs: readonly ListedRunView[];
  /** The number of selected runs that it does not apply to. */
  readonly skipped: number;
}

interface Progress extends Batch {
  readonly succeeded: number;
  readonly failures: readonly { readonly run: ListedRunView; readonly reason: string }[];
}

function Confirmation({
  batch,
  onConfirm,
  onBack,
}: {
  batch: Batch;
  onConfirm: () => void;
  onBack: () => void;
}) {
  const { verb, consequence, others } = ACTIONS[batch.action];
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const what = `${verb} ${runCount(batch.runs.length)}`;
  return (
    <dialog ref={dialog} class="card" aria-label={`${what}?`} onClose={onBack}>
      <h2>{what}?</h2>
      <p>{consequence}</p>
      {batch.skipped > 0 && (
        <p class="dim">
          This skips {runCount(batch.skipped)} that {batch.skipped === 1 ? 'has' : 'have'} {others}.
        </p>
      )}
      <div class="row">
        <button type="button" class="end" onClick={() => dialog.current?.close()}>
          Back
        </button>
        <button
          type="button"
          class={batch.action === 'cancel' ? 'danger' : 'main'}
          onClick={onConfirm}
        >
          {what}
        </button>
      </div>
    </dialog>
  );
}

interface ReportProps {
  readonly progress: Progress;
  readonly isBusy: boolean;
  readonly onStop: () => void;
  readonly onDismiss: () => void;
}

function Report({ progress, isBusy, onStop, onDismiss }: ReportProps) {
  const { action, runs, succeeded, failures } = progress;
  const { ongoing, done } = ACTIONS[action];
  const tried = succeeded + failures.length;
  const summary = [
    `${done} ${whole(succeeded)} of ${runCount(runs.length)}.`,
    failures.length > 0 ? `${whole(failures.length)} could not be ${done.toLowerCase()}.` : [],
    tried < runs.length ? `Stopped with ${whole(runs.length - tried)} remaining.` : [],
  ].flat();
  return (
    <section class={`card ${failures.length > 0 ? 'problem' : ''}`} aria-label="Bulk action">
      <div class="row">
        <strong role="status">
          {isBusy ? `${ongoing} ${runCount(runs.length)} …` : summary.join(' ')}
        </strong>
        {isBusy && (
          <>
            <progress aria-label="Progress" value={tried} max={runs.length} />
            <span class="dim">{whole(tried)} done</span>
          </>
        )}
        <button ref={focused} type="button" class="end" onClick={isBusy ? onStop : onDismiss}>
          {isBusy ? 'Stop' : 'Dismiss'}
        </button>
      </div>
      {failures.length > 0 && (
        <ul class="plain lines report">
          {failures.map(({ run, reason }) => (
            <li key={run.id} class="breaks">
              <a class="id" href={`#/runs/${run.id}`}>
                {run.id}
              </a>{' '}
              {run.plan} <span class="error">{reason}</span>
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

interface BulkActionsProps {
  readonly client: SkeinClient;
  readonly selection: Selection;
  /** Receives the runs on which the action succeeded. The others stay selected for another try. */
  readonly onDone: (runs: readonly ListedRunView[]) => void;
  /** The controls that change the selection. */
  readonly children: ComponentChildren;
}

export function BulkActions({ client, selection, onDone, children }: BulkActionsProps) {
  const [asked, setAsked] = useState<Batch | undefined>();
  const [progress, setProgress] = useState<Progress | undefined>();
  const { isBusy, work } = useAction();
  const queue = useRef<ListedRunView[]>([]);
  const stop = (): void => {
    queue.current = [];
  };
  // Leaving the page stops the action, because its report would be lost.
  useEffect(() => stop, []);

  const perform = async (batch: Batch): Promise<void> => {
    const done: ListedRunView[] = [];
    const failures: Progress['failures'][number][] = [];
    const report = (): void =>
      setProgress({ ...batch, succeeded: done.length, failures: [...failures] });
    const drain = async (): Promise<void> => {
      for (let run = queue.current.shift(); run; run = queue.current.shift()) {
        try {
          await client[batch.action](run.id);
          done.push(run);
        } catch (thrown) {
          failures.push({ run, reason: messageOf(thrown, NO_RESPONSE) });
        }
        report();
      }
    };
    setAsked(undefined);
    queue.current = [...batch.runs];
    report();
    await Promise.all(Array.from({ length: CONCURRENCY }, drain));
    onDone(done);
  };
  const actionButton = (action: Action) => {
    const runs = [...selection.values()].filter(ACTIONS[action].appliesTo);
    const ask = (): void => setAsked({ action, runs, skipped: selection.size - runs.length });
    return (
      <button type="button" disabled={isBusy || runs.length === 0} onClick={ask}>
        {ACTIONS[action].verb} {runs.length > 0 && whole(runs.length)} …
      </button>
    );
  };
  return (
    <div class="bulk">
      {progress && (
        <Report
          progress={progress}
          isBusy={isBusy}
          onStop={stop}
          onDismiss={() => setProgress(undefined)}
        />
      )}
      {selection.size > 0 && (
        <section class="card row" aria-label="Selection">
          <strong>{runCount(selection.size)} selected</strong>
          {children}
          <span class="end row">
            {actionButton('retry')}
            {actionButton('cancel')}
          </span>
        </section>
      )}
      {asked && (
        <Confirmation
          batch={asked}
          onConfirm={() => void work(() => perform(asked))}
          onBack={() => setAsked(undefined)}
        />
      )}
    </div>
  );
}
