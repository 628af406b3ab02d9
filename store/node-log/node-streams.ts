/** The journal streams that belong to a node rather than to a run, and are replicated in its log. */
import { AUDIT_STREAM } from '../../contracts/index.ts';

/**
 * - `records`: independent facts. They may always be written, and two histories can be merged.
 * - `state`: each event depends on the earlier ones, so none is written before the stream is restored.
 * - `immutable`: written once, and identified by its name.
 */
export type StreamKind = 'records' | 'state' | 'immutable';

/** The accounts feature writes the last four. Like event types, their names stay in the core. */
const KINDS: readonly (readonly [prefix: string, StreamKind])[] = [
  [AUDIT_STREAM, 'records'],
  ['approvals', 'state'],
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
