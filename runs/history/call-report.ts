/** What a report says about a call that has not succeeded: its progress and its last error. */
import { isHandover } from '../../actors/index.ts';
import type { Json, KeyValue, SkeinError } from '../../contracts/index.ts';
import { type CallNote, newEventsIn, noteKeyOf } from './call-note.ts';
import { applyEvent, type RunRecord, type StepRecord } from './run-record.ts';

/** The state of a step that has one call and has not succeeded. */
export interface CallReport {
  /** What its tool last gave to `ctx.heartbeat`, in the form that `decodeValue` reads, and when that changed. */
  readonly progress?: { readonly value: Json; readonly atMs: number };
  /** Why the latest attempt of an open call has failed. */
  readonly lastError?: SkeinError;
}

export function reportCall({ state, called }: StepRecord): CallReport {
  if (state === 'succeeded' || called.size !== 1) return {};
  const { progress, error } = called.get(0) ?? {};
  return {
    ...(progress && { progress: { value: JSON.parse(progress.json), atMs: progress.atMs } }),
    ...(error && state === 'running' && !isHandover(error) && { lastError: error }),
  };
}

/** Brings a run's state up to date with the notes of its open calls. One that cannot be read is left out. */
export async function applyNotes(record: RunRecord, values: KeyValue): Promise<void> {
  const open = [...record.steps].filter(([, { state }]) => state === 'running');
  await Promise.all(
    open.map(async ([step, { called }]) => {
      const call = called.get(0);
      if (!call?.isNoted) return;
      const found = await values.get(...noteKeyOf(record.started, step));
      if (!found.ok || !found.value) return;
      for (const event of newEventsIn(found.value.value as unknown as CallNote, call))
        applyEvent(record, event, record.atMs);
    }),
  );
}
