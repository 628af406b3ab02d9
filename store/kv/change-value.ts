/** Changes a value of the key-value store by compare-and-set. */
import { type Json, type KeyValue, valueIn } from '../../contracts/index.ts';
import type { SpaceKey } from './key-value-rules.ts';

const WRITES_MAX = 50;

/**
 * Stores what `change` returns, unless that is the stored value. `change` is called again if another writer
 * came first. Rejects with a `SkeinException` if the store fails.
 */
export async function changeValue<T>(
  values: KeyValue,
  { space, key }: SpaceKey,
  change: (stored?: T) => T | Promise<T>,
  lifetimeMsOf?: (value: T) => number | undefined,
): Promise<T> {
  for (let writes = 1; ; writes++) {
    const entry = valueIn(await values.get(space, key));
    const before = JSON.stringify(entry?.value);
    const value = await change(entry && JSON.parse(before));
    if (JSON.stringify(value) === before) return value;
    const written = await values.put(space, key, value as Json, {
      expectedRevision: entry?.revision ?? 0,
      expiresInMs: lifetimeMsOf?.(value),
    });
    if (written.ok) return value;
    if (written.error.code !== 'JOURNAL_CONFLICT' || writes === WRITES_MAX) valueIn(written);
  }
}
