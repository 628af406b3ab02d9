/** Presents the stored record of a package's actor as its author knows it. */
import type { ActorInspection, Json } from '../../contracts/index.ts';
import type { DurableActorMessage } from './envelope.ts';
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
      const {
        type,
        disconnected,
        payload = (disconnected as Json | undefined) ?? null,
      } = Object(failed.payload) as Partial<DurableActorMessage>;
      return failed.type === 'message' && typeof type === 'string'
        ? { ...failed, type, payload }
        : failed;
    }),
  };
}
