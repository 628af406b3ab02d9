/**
 * The single source of a node's current policy. Threads fetch it from here, and each busy thread
 * keeps a long poll open so that it learns of changes immediately.
 */

import { type ActorContext, defineActor } from '../../kernel/index.ts';
import type { PolicySource } from './policy-source.ts';

/** A policy and its generation. It is plain data, because it crosses threads. */
export type PolicyInForce = { readonly generation: number } & PolicyKind;
/** What governs a node: grants, a policy file, or nothing. */
export type PolicyKind =
  /** A run may do whatever it was granted. */
  | { readonly kind: 'grants' }
  /** The operator's file decides, within the grants. The set includes the built-in permits. */
  | { readonly kind: 'file'; readonly set: PolicySource }
  /** No policy is available, so nothing is allowed. During an outage, requests are delayed instead of denied. */
  | { readonly kind: 'denied'; readonly reason: string; readonly isOutage?: true };

interface PolicyState {
  inForce: PolicyInForce;
  waiting: ((inForce: PolicyInForce) => void)[];
}

/**
 * Each thread has one long poll. Beyond this limit, the oldest is answered with the current policy.
 */
const WAITING_MAX = 64;

/** Serves the current policy to all threads. */
export const policyActor = defineActor({
  kind: 'policy',
  // The owner holds the loaded policy, so a restart begins with the current one and never with an earlier generation.
  initial: (current: () => PolicyInForce): PolicyState => ({ inForce: current(), waiting: [] }),
  receive: {
    inForce: ({ inForce }): PolicyInForce => inForce,
    /** Replies once a policy newer than `generation` is in force. */
    after: (state, generation: number, ctx: ActorContext) => {
      const { promise, resolve } = Promise.withResolvers<PolicyInForce>();
      if (state.inForce.generation > generation) resolve(state.inForce);
      else state.waiting.push(resolve);
      if (state.waiting.length > WAITING_MAX) state.waiting.shift()?.(state.inForce);
      return ctx.replyLater(promise);
    },
    install: (state, next: PolicyInForce): void => {
      if (next.generation <= state.inForce.generation) return;
      state.inForce = next;
      answerWaiting(state);
    },
  },
  signals: {
    /**
     * Ends the long polls so that threads ask the new incarnation. Otherwise they would miss
     * changes until their polls timed out.
     */
    restarting: (state) => answerWaiting(state),
  },
});

function answerWaiting({ waiting, inForce }: PolicyState): void {
  for (const resolve of waiting.splice(0)) resolve(inForce);
}
