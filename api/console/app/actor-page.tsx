/** One actor's state, mailbox, reminders, recent turns and failures. */
import { useState } from 'preact/hooks';
import type { ActorDetailView, SkeinClient } from 'skein/client';
import { actorsLink } from './actors-page.tsx';
import { StaleNotice } from './components.tsx';
import { FailedTurns } from './failed-turns.tsx';
import { RecentTurns } from './recent-turns.tsx';
import { countOf, json, span, useQuery } from './session.ts';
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

function Reminders({ reminders }: Pick<ActorDetailView, 'reminders'>) {
  return (
    <section class="card" aria-label="reminders">
      <h2>Reminders</h2>
      {reminders.length === 0 && <p class="dim">No reminders are pending.</p>}
      <ul class="plain lines">
        {reminders.map(({ name, dueAt, everyMs, failures, reason, payload }) => (
          <li key={name}>
            <strong>{name}</strong> due <Due at={dueAt} />
            {everyMs !== null && `, every ${span(everyMs)}`}{' '}
            {failures > 0 && <span class="error">{countOf(failures, 'failure')}</span>}
            {reason && <div class="error">{reason}</div>}
            <Payload value={payload} />
          </li>
        ))}
      </ul>
    </section>
  );
}

function FailedMessages({ failedMessages }: Pick<ActorDetailView, 'failedMessages'>) {
  if (failedMessages.length === 0) return null;
  return (
    <section class="card problem" aria-label="failed messages">
      <h2>Failed durable messages</h2>
      <ul class="plain lines">
        {failedMessages.map(({ type, payload, failures, retryAt, reason }, at) => (
          <li key={at}>
            <strong>{type}</strong> {countOf(failures, 'failure')}, retry <Due at={retryAt} />
            <div class="error">{reason}</div>
            <Payload value={payload} />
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

export function ActorPage(props: { client: SkeinClient; kind: string; actorKey: string }) {
  const { client, kind, actorKey } = props;
  const [isFollowing, setFollowing] = useState(false);
  const query = useQuery(
    () => client.inspectActor(kind, actorKey),
    isFollowing ? FOLLOW_MS : EVERY_MS,
    [],
  );
  const actor = query.value;
  if (!actor) return <StaleNotice seen={query} />;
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
          <dd>{actor.isActive ? 'active' : 'inactive'}</dd>
          <dt>Node</dt>
          <dd>{actor.node}</dd>
          <dt>Queued messages</dt>
          <dd>{actor.queued}</dd>
          <dt>Storage</dt>
          <dd>{actor.storageBytes.toLocaleString()} bytes</dd>
          <dt>Latest event</dt>
          <dd>{actor.lastEvent || 'none'}</dd>
        </dl>
      </section>
      <FailedMessages failedMessages={actor.failedMessages} />
      <FailedTurns client={client} range={LAST_DAY} kind={kind} actorKey={actorKey} />
      <RecentTurns
        recent={actor.recentTurns ?? []}
        isFollowing={isFollowing}
        setFollowing={setFollowing}
      />
      <Mailbox {...actor} />
      <section class="card" aria-label="state">
        <h2>State{actor.stateVersion !== null && `, version ${actor.stateVersion}`}</h2>
        {actor.state === null && <p class="dim">This actor has stored no state.</p>}
        <Payload value={actor.state} />
      </section>
      <Reminders reminders={actor.reminders} />
      {actor.isTruncated && (
        <p class="dim">Only the first 1,000 reminders and failed messages are listed.</p>
      )}
    </>
  );
}
