/** Connects the matcher to the storage, the outbox and the reminder of a tenant's events actor. */
import { splitActorKey } from '../../../actors/index.ts';
import { RUNS_KIND, type VirtualContext } from '../../../cluster/index.ts';
import { type Failure, failure, invariant, LIMITS } from '../../../contracts/index.ts';
import { DeliveryLog } from '../delivery-log.ts';
import type { TriggerParts } from '../triggered-start.ts';
import { bytesOfWaits, EventMatcher, emptyMatcher, type MatcherState } from './event-matcher.ts';
import type { WaitNotice } from './messages.ts';

/** The part of the events actor's state that waits need. */
export interface StateWithWaits {
  /** What the events whose runs have not started have reserved. */
  readonly bytes: number;
  /** It is missing until the upgrade from release 454d930a is finalised. */
  waits?: MatcherState;
  /** When the reminder `upkeep` is due. */
  upkeepAtMs?: number | null;
}

/** Returns the bytes that count against `tenantTriggerBytes`. */
export const reservedBytes = ({ bytes, waits }: StateWithWaits): number =>
  bytes + (waits ? bytesOfWaits(waits) : 0);

/** A tenant can stay at a limit for days, and a run that kept asking could not be suspended, so its wait fails. */
function refuseWait(state: StateWithWaits, tenant: string, bytes: number): Failure | undefined {
  const exceeded = (limit: number, unit: string): Failure =>
    failure('TRIGGER_LIMIT_EXCEEDED', { tenant, limit, unit });
  if ((state.waits?.waitCount ?? 0) >= LIMITS.tenantEventWaits)
    return exceeded(LIMITS.tenantEventWaits, 'waits for events');
  return reservedBytes(state) + bytes > LIMITS.tenantTriggerBytes
    ? exceeded(LIMITS.tenantTriggerBytes, 'bytes of waiting events')
    : undefined;
}

/** Uses the matcher in a turn, and then sets the reminder `upkeep` for what it has left to do. */
export function withMatcher<T>(
  state: StateWithWaits,
  ctx: VirtualContext,
  { admitBytes }: Pick<TriggerParts, 'admitBytes'>,
  use: (matcher: EventMatcher) => T,
): T {
  const { storage, send, clock } = ctx;
  invariant(storage && send, 'a turn has storage and an outbox');
  const { tenant } = splitActorKey(ctx.key);
  const nowMs = clock.wallMs();
  state.waits ??= emptyMatcher();
  const matcher = new EventMatcher(state.waits, {
    storage,
    nowMs,
    notify: (release, traceparent) => {
      const notice: WaitNotice = {
        ...release,
        ...(traceparent && { traceparent }),
        isWaitNotice: true,
        sender: { tenant },
      };
      // Each run has a queue of its own, so one whose partition is unavailable holds up no other.
      send({ kind: RUNS_KIND, key: release.run }, 'notice', notice);
    },
    admit: (bytes) => refuseWait(state, tenant, bytes) ?? admitBytes(tenant, bytes),
    onLateMatch: ({ droppedBy = '', name, id }) =>
      new DeliveryLog(ctx, droppedBy).markAccepted({ name, id }),
  });
  const result = use(matcher);
  const { upkeepAtMs = null } = matcher;
  if (upkeepAtMs === state.upkeepAtMs) return result;
  state.upkeepAtMs = upkeepAtMs;
  if (upkeepAtMs === null) ctx.cancelReminder('upkeep');
  else ctx.remind('upkeep', { afterMs: Math.max(0, Math.ceil(upkeepAtMs - nowMs)) });
  return result;
}
