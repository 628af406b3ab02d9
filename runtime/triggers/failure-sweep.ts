/**
 * The actor that finds the failed runs whose event a crash has prevented. It exists only for a tenant that subscribes. It
 * publishes every failure once more, and the events actor drops those that it knows.
 */
import { splitActorKey } from '../../actors/index.ts';
import { defineVirtualActor, type VirtualContext } from '../../cluster/index.ts';
import { LIMITS, type RunPosition, type TenantId } from '../../contracts/index.ts';

/** A page of the runs that have failed in a period. */
export interface SweptPage {
  readonly endedSinceMs: number;
  readonly endedUntilMs: number;
  readonly after?: RunPosition;
}

/** Its functions reject if something is unavailable, and the reminder is then retried. */
export interface SweepParts {
  /** Publishes the failures of one page to a tenant, and returns the start of the next page, if there is one. */
  readonly publishPage: (tenant: TenantId, page: SweptPage) => Promise<RunPosition | undefined>;
  readonly isSubscribed: (tenant: TenantId) => Promise<boolean>;
}

interface SweepState {
  /** The failures before this time have been published. Null while the tenant does not subscribe. */
  doneUntilMs: number | null;
  subscribedAtMs: number;
  /** The next page of a period that is partly done. */
  page: SweptPage | null;
}

export const SWEEP_MS = 60_000;
/** A failure is swept only after this long, which covers a slow write and the skew of clocks. */
export const SWEEP_LAG_MS = 60_000;
/** A deploy subscribes before its version is stored. */
const DEPLOY_MS = 600_000;

async function sweep(state: SweepState, ctx: VirtualContext, parts: SweepParts): Promise<void> {
  const { tenant } = splitActorKey(ctx.key);
  const nowMs = Math.floor(ctx.clock.wallMs());
  const endedSinceMs = state.doneUntilMs ?? nowMs;
  const page = state.page ?? { endedSinceMs, endedUntilMs: nowMs - SWEEP_LAG_MS };
  if (page.endedUntilMs > endedSinceMs) {
    const after = await parts.publishPage(tenant, page);
    state.page = after ? { ...page, after } : null;
    if (after) return ctx.remind('sweep', { afterMs: 0 });
    state.doneUntilMs = page.endedUntilMs;
  }
  const isOver = nowMs - state.subscribedAtMs > DEPLOY_MS && !(await parts.isSubscribed(tenant));
  if (isOver) ctx.erase();
  else ctx.remind('sweep', { afterMs: SWEEP_MS });
}

/** Defines the actor. The kinds of tenants are lowercase, so none of them can have or reach this one. */
export const failureSweep = (parts: SweepParts) =>
  defineVirtualActor({
    kind: 'SkeinFailures',
    initial: (): SweepState => ({ doneUntilMs: null, subscribedAtMs: 0, page: null }),
    receive: {
      subscribe: (state, waiting: { readonly sinceMs: number } | null, ctx) => {
        state.subscribedAtMs = Math.floor(ctx.clock.wallMs());
        if (state.doneUntilMs !== null) return;
        // A run that starts to wait can still receive the failures since its own start.
        const earliestMs = state.subscribedAtMs - LIMITS.recentEventMs;
        state.doneUntilMs = Math.max(
          earliestMs,
          Math.floor(waiting?.sinceMs ?? state.subscribedAtMs),
        );
        ctx.remind('sweep', { afterMs: SWEEP_MS });
      },
    },
    reminders: { sweep: (state, _, ctx) => sweep(state, ctx, parts) },
  });
