/** One actor's state, mailbox, reminders, recent turns and failures. */
import { useState } from 'preact/hooks';
import type { ActorDetailView, SkeinClient } from 'skein/client';
import { PauseButton, type RepairProps, StateEditor, WorkButtons } from './actor-repairs.tsx';
import { actorsLink, labelsIn } from './actors-page.tsx';
import { StaleNotice } from './components.tsx';
import { FailedTurns } from './failed-turns.tsx';
import { RecentTurns } from './recent-turns.tsx';
import { ago, countOf, json, span, useQuery } from './session.ts';
import { LAST_DAY } from './time-range.ts';

const EVERY_MS = 2_000;
const FOLLOW_MS = 500;

function Due({ at }: { at: string }) {
  const leftMs = Date.parse(at) - Date.now();
  return (
    <time dateTime={at} title={new Date(at).toLocaleString()}>
      {leftMs > 0 ? `in ${span(leftMs)}` : `${span(-leftMs)} ago`}
    </time>
  );
}

const Payload = ({ value }: { value: unknown }) =>
  value === null ? null : <pre>{json(value)}</pre>;

function Reminders(props: RepairProps) {
  const { reminders } = props.actor;
  return (
    <section class="card" aria-label="reminders">
      <h2>Reminders</h2>
      {reminders.length === 0 && <p class="dim">No reminders are pending.</p>}
      <ul class="plain lines">
        {reminders.map(({ name, dueAt, everyMs, failures, reason, retryAt, payload }) => (
          <li key={name}>
            <strong>{name}</strong> due <Due at={dueAt} />
            {everyMs !== null && `, every ${span(everyMs)}`}{' '}
            {failures > 0 && <span class="error">{countOf(failures, 'failure')}</span>}
            {retryAt && (
              <>
                , retry <Due at={retryAt} />
              </>
            )}
            {reason && <div class="error">{reason}</div>}
            <Payload value={payload} />
            {props.mayAct && failures > 0 && <WorkButtons {...props} id={{ reminder: name }} />}
          </li>
        ))}
      </ul>
    </section>
  );
}

function FailedMessages(props: RepairProps) {
  const { failedMessages } = props.actor;
  if (failedMessages.length === 0) return null;
  return (
    <section class="card problem" aria-label="failed messages">
      <h2>Failed durable messages</h2>
      <ul class="plain lines">
        {failedMessages.map(({ id, type, payload, failures, retryAt, reason }, at) => (
          <li key={id ?? at}>
            <strong>{type}</strong> {countOf(failures, 'failure')}, retry <Due at={retryAt} />
            <div class="error">{reason}</div>
            <Payload value={payload} />
            {props.mayAct && id && <WorkButtons {...props} id={{ message: id }} />}
          </li>
        ))}
      </ul>
    </section>
  );
}

function Mailbox({ queued, mailbox = [] }: Pick<ActorDetailView, 'queued' | 'mailbox'>) {
  return (
    <section class="card" aria-label="mailbox">
      <h2>Mailbox</h2>
      {queued === 0 ? (
        <p class="dim">No messages are waiting.</p>
      ) : (
        <p class="breaks">
          {countOf(queued, 'message')}
          {mailbox.length > 0 && `, oldest first: ${mailbox.join(', ')}`}
          {mailbox.length > 0 && queued > mailbox.length && ', …'}
        </p>
      )}
    </section>
  );
}

function Connections({ connections }: Pick<ActorDetailView, 'connections'>) {
  if (!connections) return null;
  return (
    <section class="card" aria-label="connections">
      <h2>{countOf(connections.length, 'connection')}</h2>
      <ul class="plain lines">
        {connections.map(({ id, identity, connectedAt }) => (
          <li key={id}>
            <strong class="verbatim">{id}</strong> opened {ago(connectedAt)}
            <Payload value={identity} />
          </li>
        ))}
      </ul>
    </section>
  );
}

export function ActorPage(props: {
  client: SkeinClient;
  kind: string;
  actorKey: string;
  mayAct: boolean;
}) {
  const { client, kind, actorKey, mayAct } = props;
  const [isFollowing, setFollowing] = useState(false);
  const query = useQuery(
    () => client.inspectActor(kind, actorKey),
    isFollowing ? FOLLOW_MS : EVERY_MS,
    [],
  );
  const actor = query.value;
  if (!actor) return <StaleNotice seen={query} />;
  const repair = { client, kind, actor, mayAct };
  return (
    <>
      <StaleNotice seen={query} />
      <section class="card" aria-label="actor">
        <h2 class="breaks">
          <a href={actorsLink()}>Actor types</a> / <a href={actorsLink(kind)}>{kind}</a> /{' '}
          <span class="verbatim">{actorKey}</span>
        </h2>
        <dl class="facts">
          <dt>Status</dt>
          <dd>
            {actor.paused ? (
              <>
                <span class="state paused">paused</span> by {actor.paused.by},{' '}
                {ago(actor.paused.at)}
              </>
            ) : actor.isActive ? (
              'active'
            ) : (
              'inactive'
            )}
          </dd>
          <dt>Node</dt>
          <dd>{actor.node}</dd>
          <dt>Queued messages</dt>
          <dd>{actor.queued}</dd>
          <dt>Storage</dt>
          <dd>{actor.storageBytes.toLocaleString()} bytes</dd>
          <dt>Latest event</dt>
          <dd>{actor.lastEvent || 'none'}</dd>
          {actor.summary && (
            <>
              <dt>Summary</dt>
              <dd class="breaks">{labelsIn(actor.summary).join(', ')}</dd>
            </>
          )}
        </dl>
        {mayAct && <PauseButton {...repair} />}
      </section>
      <FailedMessages {...repair} />
      <FailedTurns client={client} range={LAST_DAY} kind={kind} actorKey={actorKey} />
      <RecentTurns
        recent={actor.recentTurns ?? []}
        isFollowing={isFollowing}
        setFollowing={setFollowing}
      />
      <Mailbox {...actor} />
      <Connections {...actor} />
      <section class="card" aria-label="state">
        <h2>State{actor.stateVersion !== null && `, version ${actor.stateVersion}`}</h2>
        {actor.state === null && <p class="dim">This actor has stored no state.</p>}
        <Payload value={actor.state} />
        {mayAct && <StateEditor {...repair} />}
      </section>
      <Reminders {...repair} />
      {actor.isTruncated && (
        <p class="dim">
          Only the first 1,000 reminders, failed messages and connections are listed.
        </p>
      )}
    </>
  );
}
