/** The controls that repair a stuck actor. */
import { useState } from 'preact/hooks';
import type { ActorDetailView, FailingWorkId, SkeinClient } from 'skein/client';
import { ConfirmButton, Problem } from './components.tsx';
import { focused, json, jsonOf, useAction } from './session.ts';

export interface RepairProps {
  readonly client: SkeinClient;
  readonly kind: string;
  readonly actor: ActorDetailView;
  readonly mayAct: boolean;
}

export function PauseButton({ client, kind, actor: { key, paused } }: RepairProps) {
  const { isBusy, problem, work } = useAction();
  const toggle = () => client.actorRepairs[paused ? 'resume' : 'pause'](kind, key);
  return (
    <>
      <div class="row repair">
        <button type="button" disabled={isBusy} onClick={() => void work(toggle)}>
          {paused ? 'Resume' : 'Pause'}
        </button>
        <span class="dim">
          While it is paused, its reminders and durable messages wait, and calls fail.
        </span>
      </div>
      <Problem text={problem} />
    </>
  );
}

export function WorkButtons({ client, kind, actor, id }: RepairProps & { id: FailingWorkId }) {
  const { isBusy, problem, work } = useAction();
  return (
    <>
      <div class="row repair">
        <button
          type="button"
          disabled={isBusy || actor.paused !== undefined}
          onClick={() => void work(() => client.actorRepairs.retry(kind, actor.key, id))}
        >
          Retry now
        </button>
        <ConfirmButton
          what="Discard"
          sure={id.reminder ? 'Discard this firing' : 'Discard this message'}
          isBusy={isBusy}
          act={() => void work(() => client.actorRepairs.discard(kind, actor.key, id))}
        />
      </div>
      <Problem text={problem} />
    </>
  );
}

export function StateEditor({ client, kind, actor }: RepairProps) {
  const [text, setText] = useState<string>();
  const { isBusy, problem, submit } = useAction();
  if (text === undefined)
    return (
      <button type="button" onClick={() => setText(json(actor.state ?? {}))}>
        Replace state …
      </button>
    );
  const replace = async (): Promise<void> => {
    // The node refuses a value that is not an object.
    await client.actorRepairs.replaceState(kind, actor.key, jsonOf('state', text) as object);
    setText(undefined);
  };
  return (
    <form onSubmit={submit(replace)}>
      <label>
        New state, in the shape of the deployed code
        <textarea
          ref={focused}
          rows={10}
          spellcheck={false}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      {!actor.paused && (
        <p class="dim">
          The actor is not paused, so this also overwrites what it changes meanwhile.
        </p>
      )}
      <div class="row repair">
        <button type="submit" class="danger" disabled={isBusy}>
          Replace the state
        </button>
        <button type="button" onClick={() => setText(undefined)}>
          Back
        </button>
      </div>
      <Problem text={problem} />
    </form>
  );
}
