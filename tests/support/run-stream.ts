/** Reads a run's stream from its history. */

import { valueIn } from '../../contracts/index.ts';
import { readRun } from '../../runs/history/load-run.ts';
import { isStreamEntry, streamEventsOf } from '../../runs/history/stream-events.ts';
import { loadValue } from '../../store/index.ts';

export async function recordedStream(journal, runId) {
  const pages = [];
  for (const { type, body } of valueIn(await readRun(journal, runId))) {
    const entry = { type, ...body };
    if (!isStreamEntry(entry)) continue;
    const items = entry.items && valueIn(await loadValue(entry.items, journal));
    pages.push(streamEventsOf(entry, 0, items));
  }
  return pages.flat();
}

/** Returns the payloads, with `<3` for a marker that abandons the events from sequence 3. */
export const outline = (events) =>
  events.map(({ type, payload }) => (type === 'abandoned' ? `<${payload.from}` : payload));
