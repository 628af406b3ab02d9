/**
 * The approvals page. An approver signs each decision with their own key, which never leaves the
 * browser.
 */
import { useEffect, useState } from 'preact/hooks';
import type { ApprovalOfCaller, SkeinClient } from 'skein/client';
import { Problem, StaleNotice } from './components.tsx';
import { ago, useAction, useQuery } from './session.ts';

/**
 * The buttons are disabled for this long after the list moves, to prevent a click on the wrong
 * request.
 */
const SETTLE_MS = 500;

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
  /** The list has not moved recently. */
  isStill: boolean;
}) {
  const { isBusy, problem, work } = useAction();
  const [reason, setReason] = useState('');
  const [showsRule, setShowsRule] = useState(false);
  const vote = (verdict: 'approve' | 'deny') => () =>
    work(async () => {
      const why = reason === '' ? {} : { reason };
      if (signer) await client.vote(shown, { ...signer, verdict, ...why });
    });
  // A request cannot be decided once its run has finished.
  const run = useQuery(() => client.get(shown.correlationId), 10_000, []).value;
  const isFinished = run !== undefined && run.elapsedMs !== null;
  const isOpen = shown.state === 'waiting' && !isFinished;
  return (
    <li class={`card ${isOpen ? 'note' : ''}`}>
      <div class="row">
        <strong>{shown.call}</strong>
        <span class="dim">
          by {shown.skill}, {shown.risk} risk, requested {ago(shown.requestedAt)}
        </span>
      </div>
      <p>
        {/* The request of an actor has a trace, but no run. */}
        for{' '}
        <a href={`#/${run ? 'runs' : 'traces'}/${shown.correlationId}`}>
          {run ? run.plan : 'this request'}
        </a>
        {run && `, started ${ago(run.startedAt)}`}
        {isFinished && ', which has finished'}
      </p>
      <pre>{shown.arguments.map((each) => JSON.stringify(each, null, 2)).join('\n')}</pre>
      <p class="dim">
        {shown.approvedBy.length} of {shown.approversNeeded} approvals
        {shown.approvedBy.length > 0 && `: ${shown.approvedBy.join(', ')}`}
        {isOpen
          ? `; expires at ${new Date(shown.expiresAt).toLocaleTimeString()}`
          : `; ${shown.state}`}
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
            Approve once
          </button>
          <button
            type="button"
            class="danger"
            disabled={isBusy || !signer || !isStill}
            onClick={vote('deny')}
          >
            Deny
          </button>
          {shown.call !== 'guard.check' && (
            <button
              type="button"
              aria-expanded={showsRule}
              onClick={() => setShowsRule(!showsRule)}
            >
              Always allow …
            </button>
          )}
          <input
            aria-label="reason"
            placeholder="reason"
            value={reason}
            onInput={(event) => setReason(event.currentTarget.value)}
          />
        </div>
      )}
      {showsRule && (
        <>
          <p>
            Only policy.cedar can allow an action without approval, and the console cannot change
            that file. The following rule lets {shown.skill} make this call from now on, with any
            arguments:
          </p>
          <pre>{shown.withoutPeople}</pre>
        </>
      )}
      {isOpen && !signer && (
        <p class="dim">Enter your name and choose your key file above to decide.</p>
      )}
      <Problem text={problem} />
    </li>
  );
}

export function ApprovalsPage({ client }: { client: SkeinClient }) {
  const query = useQuery(() => client.approvals(), 2_000, []);
  const [by, name] = useState('');
  const [key, setKey] = useState('');
  const read = async (event: Event): Promise<void> => {
    const [file] = (event.currentTarget as HTMLInputElement).files ?? [];
    setKey(file ? await file.text() : '');
  };
  const signer = by && key ? { by, key } : undefined;
  // The oldest request comes first, so a new one never moves a button under the pointer.
  const waiting = query.value?.filter(({ state }) => state === 'waiting').reverse() ?? [];
  const first = waiting[0]?.id;
  const [still, setStill] = useState<string | undefined>();
  useEffect(() => {
    const soon = setTimeout(() => setStill(first), SETTLE_MS);
    return () => clearTimeout(soon);
  }, [first]);
  const decided = query.value?.filter(({ state }) => state !== 'waiting') ?? [];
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
        <h2>Approver</h2>
        <div class="row">
          <input
            aria-label="Your name in approvers.yaml"
            size={28}
            placeholder="Your name in approvers.yaml"
            value={by}
            onInput={(event) => name(event.currentTarget.value.trim())}
          />
          <input type="file" aria-label="Your key file" onChange={read} />
          <span class="dim">The key signs in this browser and is never sent.</span>
        </div>
      </section>
      <StaleNotice seen={query} />
      {query.value && waiting.length === 0 && <p class="card">No approvals are pending.</p>}
      <ul class="plain">{waiting.map(show)}</ul>
      {decided.length > 0 && (
        <details>
          <summary>{decided.length} decided or expired</summary>
          <ul class="plain">{decided.map(show)}</ul>
        </details>
      )}
    </>
  );
}
