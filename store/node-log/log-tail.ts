/** Reads the end of a node's log, newest first, which spares most audit queries a copy of the whole log. */
import { AUDIT_STREAM, type LogStore, type RecordedEvent, valueIn } from '../../contracts/index.ts';
import { logOf, readBatch } from './batches.ts';

const FIRST_SPAN = 64;
/** A query that needs more than this is better served by the cache, which reads each record once. */
const RECORDS_MAX = 10_000;

/**
 * Yields pages of audit records, each before the previous one, until it has read very many.
 * @throws SkeinException with STATE_UNAVAILABLE
 */
export async function* auditTail(
  store: LogStore,
  node: string,
): AsyncGenerator<readonly RecordedEvent[]> {
  const log = logOf(node);
  let end = valueIn(await store.last(log))?.sequence ?? 0;
  // A log can only be read forwards, and its sequences have gaps of any size.
  for (let [span, records] = [FIRST_SPAN, 0]; end > 0; span *= 2) {
    const start = Math.max(0, end - span);
    const events: RecordedEvent[] = [];
    let record = valueIn(await store.next(log, start));
    for (
      ;
      record && record.sequence <= end;
      record = valueIn(await store.next(log, record.sequence))
    ) {
      if (++records > RECORDS_MAX) return;
      const batch = valueIn(await readBatch(store, node, record));
      events.push(...(batch?.events.filter(({ stream }) => stream === AUDIT_STREAM) ?? []));
    }
    yield events;
    end = start;
  }
}
