/** An actor's latest turns, newest first. While the user follows them, they accumulate up to a limit. */
import { useEffect, useState } from 'preact/hooks';
import type { ActorDetailView } from 'skein/client';
import { turnsAfter } from '../../../contracts/actors/turn-views.ts';
import { TableHead } from './components.tsx';
import { CorrelationId } from './failed-turns.tsx';
import { countOf, span } from './session.ts';

const SHOWN = 20;
const FOLLOWED_MAX = 500;

type Turn = NonNullable<ActorDetailView['recentTurns']>[number];

interface Followed {
  readonly turns: readonly Turn[];
  readonly missed: number;
}

function TurnRow({ turn }: { turn: Turn }) {
  const { method, trigger, attempt, version, startedAt, elapsedMs, correlationId, error } = turn;
  return (
    <tr>
      <td>
        {method} {trigger !== 'call' && <span class="dim">{`${trigger}, attempt ${attempt}`}</span>}
      </td>
      <td data-name="Outcome" class={error ? 'error' : ''} title={error?.message}>
        {error?.code ?? 'succeeded'}
      </td>
      <td data-name="Started">
        <time dateTime={startedAt} title={startedAt}>
          {new Date(startedAt).toLocaleTimeString()}
        </time>
      </td>
      <td data-name="Duration">{span(elapsedMs)}</td>
      <td data-name="Version" class="dim">
        {version}
      </td>
      <td data-name="Correlation ID">
        <CorrelationId id={correlationId} />
      </td>
    </tr>
  );
}

export function RecentTurns(props: {
  recent: readonly Turn[];
  isFollowing: boolean;
  setFollowing: (isFollowing: boolean) => void;
}) {
  const { recent, isFollowing, setFollowing } = props;
  /** It stays on the page after following has stopped. */
  const [followed, setFollowed] = useState<Followed | undefined>();
  useEffect(() => {
    if (!isFollowing || !followed) return;
    const next = turnsAfter(followed.turns.at(-1), recent);
    const turns = [...followed.turns, ...next.turns].slice(0, FOLLOWED_MAX);
    setFollowed({ turns, missed: followed.missed + next.missed });
    if (turns.length === FOLLOWED_MAX) setFollowing(false);
  }, [recent]);
  const toggle = (): void => {
    if (!isFollowing) setFollowed({ turns: recent.slice(-SHOWN), missed: 0 });
    setFollowing(!isFollowing);
  };
  const turns = followed?.turns ?? recent.slice(-SHOWN);
  return (
    <section class="card scrolls" aria-label="recent turns">
      <div class="row">
        <h2>Recent turns</h2>
        {followed && (
          <span class="dim" role="status">
            {isFollowing ? 'Following' : 'Stopped'}: {turns.length} of up to {FOLLOWED_MAX} turns
            {followed.missed > 0 && `, ${countOf(followed.missed, 'turn')} missed`}
          </span>
        )}
        <button type="button" class="end" onClick={toggle}>
          {isFollowing ? 'Stop following' : 'Follow'}
        </button>
        {followed && !isFollowing && (
          <button type="button" onClick={() => setFollowed(undefined)}>
            Show the latest
          </button>
        )}
      </div>
      {turns.length === 0 ? (
        <p class="dim">Its node remembers no turn of this actor.</p>
      ) : (
        <table class="stacked">
          <TableHead
            columns={['Method', 'Outcome', 'Started', 'Duration', 'Version', 'Correlation ID']}
          />
          <tbody>
            {turns.toReversed().map((turn) => (
              <TurnRow key={`${turn.sequence} ${turn.startedAt}`} turn={turn} />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
