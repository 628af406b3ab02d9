/** The journal streams that belong to a node rather than to a run, and are replicated in its log. */
import { APPROVAL_STREAM, AUDIT_STREAM, type RecordedEvent } from '../../contracts/index.ts';

/**
 * - `records`: independent facts. They may always be written, and two histories can be merged.
 * - `state`: each event depends on the earlier ones, so none is written before the stream is restored.
 * - `immutable`: written once, and identified by its name.
 */
export type StreamKind = 'records' | 'state' | 'immutable';

/** The retention of bills, in days. */
export const BILL_DAYS = 45;

/** The accounts feature writes the last four. Like event types, their names stay in the core. */
const KINDS: readonly (readonly [prefix: string, StreamKind])[] = [
  [AUDIT_STREAM, 'records'],
  [APPROVAL_STREAM, 'state'],
  ['ledger', 'state'],
  ['bills/', 'records'],
  ['dispute/', 'immutable'],
  ['evidence/', 'immutable'],
];

/** Its events only mark a position in the journal, which bounds the scan after a restart. */
export const CHECKPOINT_STREAM = 'node-log';

export const NODE_STREAM_PREFIXES: readonly string[] = [
  ...KINDS.map(([prefix]) => prefix),
  CHECKPOINT_STREAM,
];

/** Returns undefined for a stream that is not replicated in the node's log. */
export const kindOf = (stream: string): StreamKind | undefined =>
  KINDS.find(([prefix]) => stream.startsWith(prefix))?.[1];

/**
 * A node appends to the log of its `node` section. A log can only be trimmed from its start, so the
 * events that may outlast audit records first move to the logs of the other sections.
 */
export const SECTIONS = ['node', 'approvals', 'bills', 'accounts'] as const;
export type Section = (typeof SECTIONS)[number];

/** Returns the section in which the events of a stream stay until they expire. */
export function sectionOf(stream: string): Section {
  if (stream === AUDIT_STREAM) return 'node';
  if (stream === APPROVAL_STREAM) return 'approvals';
  return stream.startsWith('bills/') ? 'bills' : 'accounts';
}

/** Returns when an event's retention period starts, which is infinite for one that never expires. */
export function closedAtMs({ stream, atMs, body }: RecordedEvent): number {
  switch (sectionOf(stream)) {
    case 'node':
      return atMs;
    case 'approvals':
      return (body as { readonly expiresAtMs?: number } | null)?.expiresAtMs ?? atMs;
    case 'bills':
      return atMs + BILL_DAYS * 86_400_000;
    case 'accounts':
      return Number.POSITIVE_INFINITY;
  }
}
