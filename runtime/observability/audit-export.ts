/** Presents the audit log as log records, for export over OTLP. */
import { AUDIT_STREAM, type Journal, type NodeId, valueIn } from '../../contracts/index.ts';
import type { LogLine } from '../../telemetry/index.ts';

/** The position of the last exported record. */
export interface AuditCursor {
  readonly sequence: number;
}

const PAGE = 512;
/** Collectors refuse requests over 4 MiB by default, and one record can have 1 MiB. */
const BATCH_BYTES = 1024 * 1024;

/**
 * Returns the records after a cursor, or undefined if there are none.
 * @throws SkeinException with a journal error
 */
export async function auditRecordsAfter(
  journal: Pick<Journal, 'read'>,
  node: NodeId,
  { sequence }: AuditCursor,
): Promise<{ readonly items: readonly LogLine[]; readonly place: AuditCursor } | undefined> {
  const page = await journal.read(AUDIT_STREAM, { afterStreamSequence: sequence, limit: PAGE });
  const items: LogLine[] = [];
  let [last, bytes] = [sequence, 0];
  for (const { streamSequence, atMs, type, body, hash } of valueIn(page)) {
    if (bytes > BATCH_BYTES) break;
    const text = JSON.stringify(body);
    bytes += Buffer.byteLength(text);
    last = streamSequence;
    const attributes = {
      'skein.audit.sequence': streamSequence,
      'skein.audit.hash': hash,
      'skein.audit.body': text,
    };
    const time = new Date(atMs).toISOString();
    items.push({ level: 'info', time, message: type, node, thread: 'main', ...attributes });
  }
  return items.length === 0 ? undefined : { items, place: { sequence: last } };
}
