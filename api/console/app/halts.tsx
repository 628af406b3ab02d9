/** The kill switch, and the banner of active halts. */
import { useState } from 'preact/hooks';
import type { HaltView, SkeinClient } from 'skein/client';
import { Problem } from './components.tsx';
import { ago, focused, useAction, useQuery } from './session.ts';

/** The kill switch, which is available on every page. */
export function HaltAll({ client }: { client: SkeinClient }) {
  const [isOpen, setIsOpen] = useState(false);
  const [reason, setReason] = useState('');
  const [missing, setMissing] = useState<string | undefined>();
  const { isBusy, problem, submit } = useAction();
  if (!isOpen)
    return (
      <button type="button" class="danger" onClick={() => setIsOpen(true)}>
        Halt …
      </button>
    );
  const halt = async (): Promise<void> => {
    const { failed } = await client.haltAll(reason);
    setMissing(failed.length > 0 ? `${failed.join(', ')} did not acknowledge the halt` : undefined);
    setIsOpen(failed.length > 0);
  };
  return (
    <form class="row" onSubmit={submit(halt)}>
      <input
        ref={focused}
        required
        aria-label="Reason for the halt"
        size={26}
        placeholder="Reason for the halt"
        value={reason}
        onInput={(event) => setReason(event.currentTarget.value)}
      />
      <button type="submit" class="danger" disabled={isBusy}>
        Halt all nodes
      </button>
      <button type="button" onClick={() => setIsOpen(false)}>
        Back
      </button>
      <Problem text={problem ?? missing} />
    </form>
  );
}

function Halt({ client, halt, mayAct }: { client: SkeinClient; halt: HaltView; mayAct: boolean }) {
  const { isBusy, problem, work } = useAction();
  const release = () => work(() => client.release(halt.id, 'released in the console'));
  return (
    <li class="card problem">
      <div class="row">
        <strong>{halt.scope === 'all' ? 'All work is halted' : `${halt.scope} is halted`}</strong>
        <span class="dim">
          by {halt.by}, {ago(halt.at)}: {halt.reason}
        </span>
        {mayAct && (
          <button type="button" class="end" disabled={isBusy} onClick={release}>
            Release
          </button>
        )}
      </div>
      <Problem text={problem} />
    </li>
  );
}

/** A banner on every page, so that nobody mistakes a halt for an outage. */
export function Halts({ client, mayAct }: { client: SkeinClient; mayAct: boolean }) {
  const { halts = [], away = [] } = useQuery(() => client.halts(), 5_000, []).value ?? {};
  if (halts.length === 0 && away.length === 0) return null;
  return (
    <>
      {away.length > 0 && (
        <p class="card note" role="status">
          {away.join(', ')} {away.length === 1 ? 'does' : 'do'} not respond. Data that only{' '}
          {away.length === 1 ? 'this node holds' : 'these nodes hold'} is missing here.
        </p>
      )}
      <ul class="plain">
        {halts.map((halt) => (
          <Halt key={halt.id} client={client} halt={halt} mayAct={mayAct} />
        ))}
      </ul>
    </>
  );
}
