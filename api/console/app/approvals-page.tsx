/** What waits for people: the exact action, who asks, and until when. Whoever decides signs with their own key, which stays in the page. */
import { useEffect, useState } from 'preact/hooks';
import type { ApprovalOfCaller, SkeinClient } from 'skein/client';
import { Age, Problem } from './components.tsx';
import { ago, useSeen, useWork } from './session.ts';

/** So long a button has to stand there before it can be pressed. */
const STILL_MS = 500;

interface Signer {
  readonly by: string;
  readonly key: string;
}

function Approval({
  client,
  shown,
  signer,
  isStill,
}: {
  client: SkeinClient;
  shown: ApprovalOfCaller;
  signer: Signer | undefined;
  /** The list has not just moved under the pointer. */
  isStill: boolean;
}) {
  const { isBusy, problem, work } = useWork();
  const [reason, say] = useState('');
  const [isForGood, beForGood] = useState(false);
  const vote = (verdict: 'approve' | 'deny') => () =>
    work(async () => {
      const why = reason === '' ? {} : { reason };
      if (signer) await client.vote(shown, { ...signer, verdict, ...why });
    });
  // What would go on with it: nobody decides for a run that is over.
  const run = useSeen(() => client.get(shown.correlationId), 10_000, []).value;
  const isOver = run !== undefined && run.elapsedMs !== null;
  const isOpen = shown.state === 'waiting' && !isOver;
  return (
    <li class={`card ${isOpen ? 'note' : ''}`}>
      <div class="row">
        <strong>{shown.call}</strong>
        <span class="dim">
          by {shown.skill}, {shown.risk} risk, asked {ago(shown.requestedAt)}
        </span>
      </div>
      <p>
        for <a href={`#/runs/${shown.correlationId}`}>{run ? run.plan : 'its run'}</a>
        {run && `, begun ${ago(run.startedAt)}`}
        {isOver && ', which is over'}
      </p>
      <pre>{shown.arguments.map((each) => JSON.stringify(each, null, 2)).join('\n')}</pre>
      <p class="dim">
        {shown.approvedBy.length} of {shown.approversNeeded} have approved
        {shown.approvedBy.length > 0 && `: ${shown.approvedBy.join(', ')}`}
        {isOpen ? `; until ${new Date(shown.expiresAt).toLocaleTimeString()}` : `; ${shown.state}`}
        {shown.deniedBy && ` by ${shown.deniedBy}${shown.reason ? `: ${shown.reason}` : ''}`}
      </p>
      {isOpen && (
        <div class="row">
          <button
            type="button"
            class="main"
            disabled={isBusy || !signer || !isStill}
            onClick={vote('approve')}
          >
            approve this once
          </button>
          <button
            type="button"
            class="danger"
            disabled={isBusy || !signer || !isStill}
            onClick={vote('deny')}
          >
            deny
          </button>
          <button type="button" aria-expanded={isForGood} onClick={() => beForGood(!isForGood)}>
            from now on …
          </button>
          <input
            aria-label="reason"
            placeholder="reason"
            value={reason}
            onInput={(event) => say(event.currentTarget.value)}
          />
        </div>
      )}
      {isForGood && (
        <>
          <p>
            What passes without people is said in policy.cedar, which no key of this page may
            change. With this {shown.skill} may do it from now on, whatever it then says:
          </p>
          <pre>{shown.withoutPeople}</pre>
        </>
      )}
      {isOpen && !signer && <p class="dim">choose your name and key above to decide</p>}
      <Problem text={problem} />
    </li>
  );
}

export function WaitingPage({ client }: { client: SkeinClient }) {
  const seen = useSeen(() => client.approvals(), 2_000, []);
  const [by, name] = useState('');
  const [key, take] = useState('');
  const read = async (event: Event): Promise<void> => {
    const [file] = (event.currentTarget as HTMLInputElement).files ?? [];
    take(file ? await file.text() : '');
  };
  const signer = by && key ? { by, key } : undefined;
  // Whoever came first stays where they are: nobody presses what has just taken their place.
  const waiting = seen.value?.filter(({ state }) => state === 'waiting').reverse() ?? [];
  const first = waiting[0]?.id;
  const [still, stand] = useState<string | undefined>();
  useEffect(() => {
    const soon = setTimeout(() => stand(first), STILL_MS);
    return () => clearTimeout(soon);
  }, [first]);
  const decided = seen.value?.filter(({ state }) => state !== 'waiting') ?? [];
  const show = (shown: ApprovalOfCaller) => (
    <Approval
      key={shown.id}
      client={client}
      shown={shown}
      signer={signer}
      isStill={still === first}
    />
  );
  return (
    <>
      <section class="card">
        <h2>Who decides</h2>
        <div class="row">
          <input
            aria-label="your name in approvers.yaml"
            size={28}
            placeholder="your name in approvers.yaml"
            value={by}
            onInput={(event) => name(event.currentTarget.value.trim())}
          />
          <input type="file" aria-label="your key file" onChange={read} />
          <span class="dim">the key signs here, and is sent to nobody</span>
        </div>
      </section>
      <Age seen={seen} />
      {seen.value && waiting.length === 0 && <p class="card">nothing waits for you</p>}
      <ul class="plain">{waiting.map(show)}</ul>
      {decided.length > 0 && (
        <details>
          <summary>{decided.length} that were decided, or expired</summary>
          <ul class="plain">{decided.map(show)}</ul>
        </details>
      )}
    </>
  );
}
