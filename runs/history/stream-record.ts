/** What a run must know to add to its stream: how long it is, and what each open call has contributed. */
import type { StreamSource } from '../../contracts/index.ts';
import type { RunEvent } from './events.ts';
import { isStreamEntry, lastSequenceOf, type StreamEntry } from './stream-events.ts';

/** The part of the stream that comes from the latest attempt of a call. */
interface Contribution {
  readonly attempt: number | undefined;
  /** The sequence of its first event. */
  readonly first: number;
  items: number;
  /** The first sequence of each write of items, and the number of items before it. */
  readonly writes: { readonly sequence: number; readonly after: number }[];
  /** The number of items that follow from the attempt's recorded host calls. */
  savedItems: number;
  /** The sequence of its first event after those. */
  firstUnsaved: number | undefined;
  /** The sequence at which a model's latest answer begins, unless an item has followed. */
  firstOfAnswer?: number | undefined;
}

export interface StreamRecord {
  /** The latest sequence. */
  last: number;
  /** The number of history events that hold the stream, and the size of their content. */
  entries: number;
  bytes: number;
  readonly calls: Map<string, Contribution>;
}

export const newStreamRecord = (): StreamRecord => ({
  last: 0,
  entries: 0,
  bytes: 0,
  calls: new Map(),
});

export const sourceKeyOf = ({ step, call }: StreamSource): string => `${step}/${call}`;

/** Returns the sequence of the item that follows the first `count` of an attempt, if there is one. */
export function sequenceAfter({ items, writes }: Contribution, count: number): number | undefined {
  const write = count < items ? writes.findLast(({ after }) => after <= count) : undefined;
  return write && write.sequence + count - write.after;
}

function bytesOf(entry: StreamEntry): number {
  if (entry.type !== 'stream.emitted') return 'text' in entry ? entry.text.length : 0;
  return 'value' in entry.items ? JSON.stringify(entry.items.value).length : entry.items.bytes;
}

function applyEntry(record: StreamRecord, entry: StreamEntry): void {
  record.last = lastSequenceOf(entry);
  record.entries++;
  record.bytes += bytesOf(entry);
  const { step, attempt, sequence = 0 } = entry;
  if (step === undefined) return;
  const key = sourceKeyOf(entry);
  const own: Contribution = record.calls.get(key) ?? {
    attempt,
    first: sequence,
    items: 0,
    writes: [],
    savedItems: 0,
    firstUnsaved: undefined,
  };
  record.calls.set(key, own);
  if (entry.type !== 'model.streamed') own.firstOfAnswer = undefined;
  else if (entry.at === 0) own.firstOfAnswer = sequence;
  if (entry.type === 'stream.emitted') {
    own.writes.push({ sequence, after: own.items });
    own.items += entry.count;
  }
  if (entry.type !== 'stream.abandoned') own.firstUnsaved ??= sequence;
  else if (entry.from === own.first) record.calls.delete(key);
  else if (entry.from === own.firstUnsaved)
    Object.assign(own, { items: own.savedItems, firstUnsaved: undefined });
}

/** Applies one event of any type. */
export function applyToStream(record: StreamRecord, event: RunEvent): void {
  if (isStreamEntry(event)) return applyEntry(record, event);
  switch (event.type) {
    case 'stream.continued':
      record.last = event.after;
      return;
    case 'attempt.started':
      record.calls.delete(sourceKeyOf(event));
      return;
    case 'attempt.checkpoint':
    case 'attempt.delayed':
    case 'step.waiting': {
      const own = event.tape && record.calls.get(sourceKeyOf(event));
      if (own) Object.assign(own, { savedItems: own.items, firstUnsaved: undefined });
      return;
    }
    default:
  }
}
