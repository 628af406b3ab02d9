/** Where the progress of each telemetry export is kept in the node's key-value store. */
import { type KeyValue, valueIn } from '../../contracts/index.ts';
import type { AuditCursor } from './audit-export.ts';

export const CURSOR_SPACE = 'telemetry';
export const AUDIT_CURSOR = 'audit records';

/**
 * Returns the sequence of the last audit record that the collector has received.
 * @throws SkeinException with a journal error
 */
export async function auditExportedTo(keyValue: KeyValue): Promise<number> {
  const entry = valueIn(await keyValue.get(CURSOR_SPACE, AUDIT_CURSOR));
  return (entry?.value as AuditCursor | undefined)?.sequence ?? 0;
}
