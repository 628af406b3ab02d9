/**
 * Merges a halt record into the shared state by compare-and-set, so concurrent writers lose
 * nothing.
 */

import { type Json, type Result, type SharedState, success } from '../../contracts/index.ts';
import { isSame, mergeRecords } from './active-orders.ts';
import { type HaltRecord, readHaltRecord, type TrustsKey, verifyHaltRecord } from './halt-order.ts';

/** Each conflict means that another writer succeeded, so every round makes progress. */
const ROUNDS_MAX = 100;

/** Fails with STATE_UNAVAILABLE, or with JOURNAL_CONFLICT after 100 conflicts. */
export async function mergeInto(
  state: SharedState,
  key: string,
  record: HaltRecord,
  trusts: TrustsKey,
): Promise<Result<void>> {
  for (let round = 1; ; round++) {
    const found = await state.get(key);
    if (!found.ok) return found;
    const stored = found.value && readHaltRecord(found.value.value);
    // A stored value that is unreadable or untrusted is overwritten.
    const isTrusted =
      stored !== undefined &&
      typeof stored !== 'string' &&
      stored.id === record.id &&
      verifyHaltRecord(stored, trusts) === undefined;
    const merged = isTrusted ? mergeRecords(stored, record) : record;
    if (isTrusted && isSame(stored, merged)) return success(undefined);
    const revision = found.value?.revision;
    const value = merged as unknown as Json;
    const written =
      revision === undefined
        ? await state.create(key, value)
        : await state.update(key, value, revision);
    if (written.ok) return success(undefined);
    if (written.error.code !== 'JOURNAL_CONFLICT' || round >= ROUNDS_MAX) return written;
  }
}
