/** Presents the stored record of a package's actor as its author knows it. */
import type { ActorInspection } from '../../contracts/index.ts';
import type { DurableActorMessage } from './durable-actor-type.ts';
import type { StoredActorState } from './turn-request.ts';

/** Unwraps the state and the failed messages, and leaves out the idempotency receipts. */
export function inspectionOfDurableActor({
  state: record,
  stateVersion: _ofRecord,
  ...stored
}: ActorInspection): ActorInspection {
  const { data = null, stateVersion, isErased } = Object(record) as Partial<StoredActorState>;
  return {
    ...stored,
    ...(data === null ? {} : { state: data }),
    ...(stateVersion === undefined ? {} : { stateVersion }),
    // The only reminder of an erased actor expires its receipts.
    reminders: isErased ? [] : stored.reminders,
    failedMessages: stored.failedMessages.map((failed) => {
      const { type, payload = null } = Object(failed.payload) as Partial<DurableActorMessage>;
      return failed.type === 'message' && typeof type === 'string'
        ? { ...failed, type, payload }
        : failed;
    }),
  };
}
