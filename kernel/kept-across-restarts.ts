/** The part of an actor's state that a restart must not discard. */
import type { ActorContext } from './actor-context.ts';

/** An actor has one context from its first start until it stops, so the context identifies it across restarts. */
const kept = new WeakMap<ActorContext, unknown>();

/**
 * Returns what `create` returned at the actor's first start. Call it once in `initial`, for state
 * that work in flight still refers to or that enforces a protection, such as a quarantine list. A
 * restart cannot repair this state, so keep it simple.
 */
export function keptAcrossRestarts<T>(ctx: ActorContext, create: () => T): T {
  if (!kept.has(ctx)) kept.set(ctx, create());
  return kept.get(ctx) as T;
}
