/**
 * The singleton actor of a key. It increments a counter, on a timer and for clients, and persists
 * it in the fenced store.
 */
import type { Hold } from '../../cluster/index.ts';
import { MAIN_THREAD, type NodeId } from '../../contracts/index.ts';
import { type ActorContext, ActorRef, defineActor } from '../../kernel/index.ts';
import type { Fact } from '../facts/fact.ts';
import type { FencedStore, Stored, StoreUser } from './fenced-store.ts';

export interface OwnedKey {
  readonly user: StoreUser;
  readonly hold: Hold;
  readonly store: FencedStore;
  readonly stored: Stored;
  readonly emit: (fact: Fact) => void;
  readonly isQuiet: () => boolean;
  readonly ended: () => void;
}

export type AddReply = 'done' | 'not owner';

interface State {
  readonly owned: OwnedKey;
  count: number;
  readonly requests: Set<string>;
}

const TICK_MS = 400;

export const ownedKey = defineActor({
  kind: 'owned-key',
  initial: (owned: OwnedKey, ctx: ActorContext): State => {
    ctx.every('tick', TICK_MS, 'tick');
    return { owned, count: owned.stored.count, requests: new Set(owned.stored.requests) };
  },
  receive: {
    tick: async (state) => {
      if (!state.owned.isQuiet()) await add(state, '');
    },
    /** Applies each request once, however often it is retried. */
    add: async (state, request: string): Promise<AddReply> =>
      state.requests.has(request) ? 'done' : await add(state, request),
    leave: (_state, _none: undefined, ctx: ActorContext) => ctx.stop(),
  },
  signals: { stopped: (state) => state?.owned.ended() },
});

/**
 * Checks the lease in the same turn as the write. The fence rejects a write that is delayed in
 * transit.
 */
async function add(state: State, request: string): Promise<AddReply> {
  const { hold, store, user, emit } = state.owned;
  if (!hold.isHeld()) {
    emit({ kind: 'held back', copy: user.copy });
    return 'not owner';
  }
  const written = await store.write(user, state.count + 1, request);
  if (!written.ok) return 'not owner';
  state.count++;
  if (request !== '') state.requests.add(request);
  return 'done';
}

export const nameOf = (key: string): string => `owned-${key}`;

/** Returns a ref to whichever actor owns the key on that node when a message arrives, if any. */
export const ownerAt = (node: string, key: string): ActorRef =>
  new ActorRef(node as NodeId, MAIN_THREAD, `root/${nameOf(key)}`, 0);
