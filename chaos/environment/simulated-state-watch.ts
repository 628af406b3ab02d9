/**
 * A watch on the simulated shared state. Like the real one, it detects missed updates and
 * resubscribes.
 */
import type { StateChange } from '../../contracts/index.ts';
import { changeOf } from '../../store/index.ts';
import {
  type ConnectionListener,
  emptyLane,
  type Member,
  type SimulatedStateServer,
} from './simulated-state-server.ts';

/** Missed heartbeats or a sequence gap reveal a broken watch within this time. */
const NOTICE_MS = 3_000;
const RETRY_MS = 250;

export function simulatedWatch(
  server: SimulatedStateServer,
  member: Member,
  prefix: string,
  onChange: (change: StateChange) => void,
): () => void {
  const { timers } = server.time;
  const lane = emptyLane();
  const lag = emptyLane();
  let attempt = 0;
  let isOver = false;
  let isAccepted = false;
  let hasBegun = false;
  let endAtServer = (): void => undefined;

  const later = (delayMs: number, ownAttempt: number, then: () => void): void => {
    timers.after(delayMs, () =>
      member.life.act(() => {
        if (!isOver && ownAttempt === attempt) then();
      }),
    );
  };
  const resubscribe = (reason: string): void => {
    endAtServer();
    if (hasBegun) onChange({ kind: 'lost', reason });
    hasBegun = false;
    attempt++;
    later(RETRY_MS, attempt, subscribe);
  };
  const broken = (noticeMs: number, reason: string): void => {
    endAtServer();
    later(noticeMs, attempt, () => resubscribe(reason));
  };
  const subscribe = (): void => {
    const ownAttempt = attempt;
    isAccepted = false;
    if (server.isDown) return resubscribe('the server is away');
    server.toServer(member, (start) => {
      if (isOver || ownAttempt !== attempt) return;
      isAccepted = true;
      begin(ownAttempt, start);
    });
    later(server.faults.timeoutMs, ownAttempt, () => {
      if (!isAccepted) resubscribe('the server did not answer');
    });
  };
  const begin = (ownAttempt: number, start: number): void => {
    let hasGap = false;
    const deliver = (change: StateChange): void => {
      const arrive = (): void => {
        if (isOver || ownAttempt !== attempt || hasGap) return;
        hasBegun = true;
        onChange(change);
      };
      server.toMember(member, { start, lane }, arrive, () => {
        hasGap = true;
        if (ownAttempt === attempt) broken(NOTICE_MS, 'something was missed');
      });
    };
    endAtServer = server.bucket.onWrite((write) => {
      if (!write.key.startsWith(prefix)) return;
      server.afterLag(lag, () => {
        if (ownAttempt === attempt && server.bucket.isLast(write)) deliver(changeOf(write));
      });
    });
    deliver({ kind: 'begin' });
    for (const entry of server.bucket.entries(prefix)) deliver({ kind: 'entry', ...entry });
    deliver({ kind: 'caught-up' });
  };

  const listener: ConnectionListener = {
    member: member.name,
    broken: (by) => broken(by === 'server' ? 0 : NOTICE_MS, 'the connection is gone'),
  };
  const stop = (): void => {
    isOver = true;
    endAtServer();
    server.listeners.delete(listener);
  };
  server.listeners.add(listener);
  member.life.onDeath(stop);
  later(0, attempt, subscribe);
  return stop;
}
