/** Connects the matcher to the storage, the outbox and the reminder of a tenant's events actor. */
import { splitActorKey } from '../../../actors/index.ts';
import { RUNS_KIND, type VirtualContext } from '../../../cluster/index.ts';
import { invariant, LIMITS, tenantOverload } from '../../../contracts/index.ts';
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
  const limit = LIMITS.tenantTriggerBytes;
  state.waits ??= emptyMatcher();
  const matcher = new EventMatcher(state.waits, {
    storage,
    nowMs,
    notify: (release) => {
      const notice: WaitNotice = { ...release, isWaitNotice: true, sender: { tenant } };
      // Each run has a queue of its own, so one whose partition is unavailable holds up no other.
      send({ kind: RUNS_KIND, key: release.run }, 'notice', notice);
    },
    admit: (bytes) =>
      reservedBytes(state) + bytes > limit
        ? tenantOverload(tenant, limit, 'bytes of waiting events')
        : admitBytes(tenant, bytes),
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
