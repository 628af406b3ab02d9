/** Compares one stream with the last message that a node has seen of it. */
import type { JetStreamManager } from '@nats-io/jetstream';
import { findStream } from '../jetstream/streams.ts';
import type { Mark } from './stream-marks.ts';

/** What a stream must contain. */
export interface Expectation {
  /** The sequence that the stream must have reached, or 0. */
  readonly sequence: number;
  /** A message to compare, because other writers may have refilled a stream that was rolled back. */
  readonly witness: Mark | undefined;
}

export type Finding =
  | {
      readonly kind: 'intact';
      readonly mark: Mark | undefined;
      readonly maxBytes: number | undefined;
    }
  /** The server does not know the stream, but may still have its files. */
  | { readonly kind: 'absent'; readonly sequence: number }
  | { readonly kind: 'lost'; readonly what: string }
  | { readonly kind: 'unanswered' };

/** Never rejects. */
export async function inspectStream(
  jsm: JetStreamManager,
  stream: string,
  { sequence, witness }: Expectation,
): Promise<Finding> {
  try {
    const info = await findStream(jsm, stream);
    // Without a leader, any replica may answer with an outdated state.
    if (info?.cluster?.name && !info.cluster.leader) return { kind: 'unanswered' };
    if (!info && sequence > 0) return { kind: 'absent', sequence };
    const last = info?.state.last_seq ?? 0;
    if (last === 0 && sequence > 0) return { kind: 'lost', what: `${stream} is missing or empty` };
    if (last < sequence)
      return { kind: 'lost', what: `${stream} was rolled back from ${sequence} to ${last}` };
    if (witness?.storedAtMs !== undefined) {
      const message = await jsm.streams.getMessage(stream, { seq: witness.sequence });
      if (message && Date.parse(message.timestamp) > witness.storedAtMs)
        return { kind: 'lost', what: `${stream} was rolled back to before ${witness.sequence}` };
    }
    // A server that has restarted may not know the time of a last message that was deleted.
    const storedAtMs = Date.parse(info?.state.last_ts ?? '');
    const mark = storedAtMs > 0 ? { sequence: last, storedAtMs } : { sequence: last };
    return { kind: 'intact', mark: last > 0 ? mark : undefined, maxBytes: info?.config.max_bytes };
  } catch {
    return { kind: 'unanswered' };
  }
}
