/** Inspects what the actors of a thread are doing. It costs nothing until it is called. */

import type { ActorSystem } from './actor-system.ts';
import { displayAddress } from './display-address.ts';

/** An actor that is handling a message or has messages waiting. */
export interface BusyActor {
  readonly address: string;
  readonly kind: string;
  /** The number of messages in its mailbox. */
  readonly waiting: number;
  /** The message being handled and its elapsed time, or null between turns. */
  readonly turn: { readonly type: string; readonly forMs: number } | null;
  /** The addresses of the actors whose replies it is waiting for. */
  readonly asked: readonly string[];
}

/** Lists busy actors, ordered by mailbox length and then by the duration of the current turn. */
export function busyActors({ cells, asks }: ActorSystem, limit: number): readonly BusyActor[] {
  const asked = Map.groupBy(asks.list(), ({ from }) => from?.incarnation);
  return cells
    .list()
    .map((cell) => ({ cell, forMs: cell.turnForMs, waiting: cell.mailbox.length }))
    .filter(({ forMs, waiting }) => forMs !== null || waiting > 0)
    .sort((a, b) => b.waiting - a.waiting || (b.forMs ?? 0) - (a.forMs ?? 0))
    .slice(0, limit)
    .map(({ cell: { ref, definition, current }, forMs, waiting }) => ({
      address: displayAddress(ref),
      kind: definition?.kind ?? '',
      waiting,
      turn: forMs === null || !current ? null : { type: current.type, forMs },
      asked: (asked.get(ref.incarnation) ?? []).map(({ target }) => displayAddress(target)),
    }));
}
