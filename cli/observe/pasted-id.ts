/** Reads an ID as it is pasted from a log, a header or a tracing backend. */
import { readTraceHeaders, traceparentFields } from '../../contracts/index.ts';

/**
 * Removes whitespace, trailing punctuation and capitals from a generated ID, and takes the trace ID from a
 * `traceparent`. Any other text is returned as it is, because it may be a caller's ID.
 */
export function pastedId(text: string): string {
  const id = text
    .trim()
    .replace(/[\s.,;:)]+$/, '')
    .toLowerCase();
  const header = readTraceHeaders({ traceparent: id });
  if (header) return traceparentFields(header.traceparent).traceId;
  return /^(run-)?([0-9a-f]{16}){1,2}$/.test(id) ? id : text;
}

/** A backend shows a trace ID of 64 bits without its leading zeros, so it looks like a run ID without its prefix. */
export const asTraceId = (id: string): string | undefined =>
  /^[0-9a-f]{16}$/.test(id) ? id.padStart(32, '0') : undefined;
