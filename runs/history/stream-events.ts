/** The events of a run's history that hold its stream. */
import type { ModelStreamed } from '../../actors/index.ts';
import type { Json, RunId, StreamEvent, StreamSource } from '../../contracts/index.ts';
import type { StoredValue } from '../../store/index.ts';

/** A history event that adds to the stream. `sequence` is that of the first stream event in it. */
export type StreamEntry = { readonly atMs?: number } & (
  | ({
      readonly type: 'stream.emitted';
      readonly sequence: number;
      readonly count: number;
      /** An array of `count` values. */
      readonly items: StoredValue;
      /** For a workflow's own code: the position of the input at which it emitted these, and no others. */
      readonly input?: number;
    } & StreamSource)
  | ModelStreamed
  /** The events of this source from the sequence `from` are void. */
  | ({
      readonly type: 'stream.abandoned';
      readonly sequence: number;
      readonly from: number;
    } & StreamSource)
);

/** The stream of a continuation goes on after the last sequence of the `previous` run. */
export interface StreamContinued {
  readonly type: 'stream.continued';
  readonly after: number;
  readonly previous: RunId;
}

export const isStreamEntry = (event: { readonly type: string }): event is StreamEntry =>
  event.type === 'stream.emitted' ||
  event.type === 'model.streamed' ||
  event.type === 'stream.abandoned';

export const lastSequenceOf = (entry: StreamEntry): number =>
  entry.type === 'stream.emitted' ? entry.sequence + entry.count - 1 : (entry.sequence ?? 0);

/** Returns what readers get for an entry. `items` are the loaded values of a `stream.emitted`. */
export function streamEventsOf(
  entry: StreamEntry,
  atMs: number,
  items: readonly Json[] = [],
): StreamEvent[] {
  const { sequence = 0, step, call, attempt } = entry;
  const facts = step === undefined ? { atMs } : { atMs, step, call, attempt };
  if (entry.type === 'model.streamed')
    return [{ sequence, type: 'text', payload: entry.text, ...facts }];
  if (entry.type === 'stream.abandoned')
    return [{ sequence, type: 'abandoned', payload: { from: entry.from }, ...facts }];
  return items.map((payload, at) => ({ sequence: sequence + at, type: 'item', payload, ...facts }));
}
