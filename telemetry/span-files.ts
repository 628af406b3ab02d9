/**
 * Stores the spans of actor turns and of requests, which have no event history to be stored with. Each takes
 * one line, in files like those of the log, so they are bounded, expired and erased as log lines are.
 */
import { join } from 'node:path';
import type { Clock } from '../contracts/index.ts';
import { LOG_FOLDER, logFiles } from './log-files.ts';
import { readLogs } from './log-search.ts';
import type { SpanRecord } from './span-record.ts';

/** The folder in a node's data directory. */
export const SPAN_FOLDER = join(LOG_FOLDER, 'spans');
/** The most turns and requests that one search returns from a node. */
export const TURNS_FOUND_MAX = 500;

/** Returns a function that stores a turn or a request with the spans below it. It never throws. */
export function spanFiles(
  dataDir: string,
  clock: Clock,
): (root: SpanRecord, below: readonly SpanRecord[]) => void {
  const files = logFiles(join(dataDir, SPAN_FOLDER), clock);
  return (root, below) => {
    const line = {
      level: 'info',
      time: new Date(clock.wallMs()).toISOString(),
      correlationId: root.traceId,
      tenant: root.attributes['skein.tenant'],
      spans: [root, ...below],
    };
    files.write(`${JSON.stringify(line)}\n`);
  };
}

/** Returns the stored spans whose correlation ID starts with `start`, or equals `id`. */
export async function readSpanFiles(
  dataDir: string,
  {
    id,
    start = id,
    sinceMs = 0,
  }: { readonly id: string; readonly start?: string; readonly sinceMs?: number },
): Promise<readonly SpanRecord[]> {
  const lines = await readLogs(join(dataDir, SPAN_FOLDER), {
    of: [start],
    sinceMs,
    limit: TURNS_FOUND_MAX,
  });
  return lines
    .filter(({ correlationId = '' }) => correlationId === id || correlationId.startsWith(start))
    .flatMap((line) => ('spans' in line ? (line.spans as readonly SpanRecord[]) : []));
}
