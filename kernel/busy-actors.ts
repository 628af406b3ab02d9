/** What the actors of a thread are doing: found out when somebody looks, at no cost before. */
import type { ActorSystem } from './actor-system.ts';

/** An actor that is at work, or has messages that wait. */
export interface BusyActor {
  readonly address: string;
  readonly kind: string;
  /** Messages in its mailbox. */
  readonly waiting: number;
  /** The message that it has not finished, and for how long; null between two of them. */
  readonly turn: { readonly type: string; readonly forMs: number } | null;
  /** Whose answers it waits for. */
  readonly asked: readonly string[];
}

/** Those with the longest mailboxes first, then those that have been at one message for longest. */
export function busyActors({ cells, asks }: ActorSystem, limit: number): readonly BusyActor[] {
  const asked = Map.groupBy(asks.list(), ({ from }) => from?.incarnation);
  return cells
    .list()
    .map((cell) => ({ cell, forMs: cell.turnForMs, waiting: cell.mailbox.length }))
    .filter(({ forMs, waiting }) => forMs !== null || waiting > 0)
    .sort((a, b) => b.waiting - a.waiting || (b.forMs ?? 0) - (a.forMs ?? 0))
    .slice(0, limit)
    .map(({ cell: { ref, definition, current }, forMs, waiting }) => ({
      address: ref.address,
      kind: definition?.kind ?? '',
      waiting,
      turn: forMs === null || !current ? null : { type: current.type, forMs },
      asked: (asked.get(ref.incarnation) ?? []).map(({ target }) => target.address),
    }));
}
