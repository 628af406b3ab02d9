/** Records in the audit log what operators do to the node itself. */

import { AUDIT_STREAM, type Journal, type Json, type Log } from '../../contracts/index.ts';
import { storableAuditEvent } from '../../sandbox/index.ts';

/** One entry of the audit log. */
export interface AuditEvent {
  readonly type: string;
  readonly body: Json;
}

/** Every record names its tenant. That of a change for all tenants is `*`. */
const withTenant = ({ type, body }: AuditEvent): AuditEvent => ({
  type,
  body: { tenant: '*', ...(body as object) },
});

/** Returns a writer that never rejects. An entry that the journal refuses is logged as an error. */
export const auditTo =
  (journal: Journal, log: Log) =>
  (event: AuditEvent): Promise<void> =>
    journal.append(AUDIT_STREAM, [storableAuditEvent(withTenant(event))]).then((appended) => {
      if (appended.ok) return;
      const { code, message: reason } = appended.error;
      log.error('failed to write an audit event', { type: event.type, code, reason });
    });
