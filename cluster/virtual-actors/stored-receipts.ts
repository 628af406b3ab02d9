/**
 * The receipts of an actor: small values that recognise a repeated message. Each is a row that is
 * deleted when it is due, unless it is among the latest numbered ones. It then gets an index row, by
 * which the turn that displaces it finds it. A turn thus writes only its receipt and the count.
 */
import { type Json, LIMITS } from '../../contracts/index.ts';
import type { Row } from '../../store/index.ts';
import { FIELD, sortable, withPrefix } from './storage/fields.ts';
import { hasOwnData, type RowView, readField } from './storage/row-view.ts';

/** A receipt that a turn has added. A transient one expires soon, and displaces no other. */
export interface NewReceipt {
  readonly id: string;
  readonly value: Json;
  readonly isTransient: boolean;
  /** It is stored even if its turn throws and is retried. */
  readonly isOfFailure?: true;
}

interface TurnEnd {
  readonly nowMs: number;
  readonly isErased: boolean;
  readonly receiptsMs?: number | undefined;
}

/** A transient receipt has the number 0. A retained one has outlived its time, and has no expiry. */
type StoredReceipt = readonly [value: Json, number: number, expiresAtMs: number | null];
/** The value of the field `receiptCount`. It expires after the actor has been erased. */
type Count = readonly [count: number, expiresAtMs?: number];

/** Receipts that expire within one step are deleted in one write. */
const STEP_MS = 1_000;
const expiryAfter = (nowMs: number, keepMs: number): number =>
  Math.ceil((nowMs + keepMs) / STEP_MS) * STEP_MS;

const countIn = (view: RowView): Count => readField<Count>(view, FIELD.receiptCount) ?? [0];
const indexField = (number: number): string => FIELD.retainedReceipt + sortable(number);

export const receiptIn = (view: RowView, id: string): Json | undefined =>
  readField<StoredReceipt>(view, FIELD.receipt + id)?.[0];

/** Returns the rows that store a turn's receipts, and delete the retained ones that they displace. */
export function receiptRows(
  key: string,
  view: RowView,
  receipts: readonly NewReceipt[],
  { nowMs, isErased, receiptsMs = LIMITS.actorReceiptsMs }: TurnEnd,
): readonly Row[] {
  const isCounted = isErased || receipts.some(({ isTransient }) => !isTransient);
  let [count] = isCounted ? countIn(view) : [0];
  const rows: Row[] = [];
  for (const { id, value, isTransient } of receipts) {
    const number = isTransient ? 0 : ++count;
    const keepMs = isTransient ? LIMITS.actorTransientReceiptsMs : receiptsMs;
    const expiresAtMs = expiryAfter(nowMs, keepMs);
    rows.push([key, FIELD.receipt + id, JSON.stringify([value, number, expiresAtMs]), expiresAtMs]);
    if (number <= LIMITS.actorReceipts) continue;
    const index = indexField(number - LIMITS.actorReceipts);
    const displaced = readField<string>(view, index);
    if (displaced !== undefined) rows.push([key, index, null], [key, displaced, null]);
  }
  if (count === 0) return rows;
  if (!isErased) return [...rows, [key, FIELD.receiptCount, JSON.stringify([count])]];
  // The extra step makes the count expire after every receipt that it has numbered.
  const expiresAtMs = expiryAfter(nowMs, receiptsMs) + STEP_MS;
  return [...rows, [key, FIELD.receiptCount, JSON.stringify([count, expiresAtMs]), expiresAtMs]];
}

export const isReceiptField = (field: string): boolean =>
  field === FIELD.receiptCount || field.startsWith(FIELD.receipt);

/** Returns the rows that delete or retain a due receipt, or delete what an erased actor has left. */
export function expiredReceiptRows(
  key: string,
  view: RowView,
  field: string,
  nowMs: number,
): readonly Row[] {
  if (field === FIELD.receiptCount) return expiredCountRows(key, view, nowMs);
  const [value, number = 0, expiresAtMs = null] = readField<StoredReceipt>(view, field) ?? [];
  if (expiresAtMs === null || expiresAtMs > nowMs) return [];
  const [count] = number === 0 ? [0] : countIn(view);
  const isLatest = number > 0 && number <= count && number > count - LIMITS.actorReceipts;
  if (!isLatest) return [[key, field, null]];
  return [
    [key, field, JSON.stringify([value, number, null])],
    [key, indexField(number), JSON.stringify(field)],
  ];
}

function expiredCountRows(key: string, view: RowView, nowMs: number): readonly Row[] {
  const [count, expiresAtMs] = countIn(view);
  if (expiresAtMs === undefined || expiresAtMs > nowMs) return [];
  if (hasOwnData(view)) return [[key, FIELD.receiptCount, JSON.stringify([count])]];
  const rows: Row[] = [[key, FIELD.receiptCount, null]];
  for (const [index, field] of view.range(withPrefix(FIELD.retainedReceipt)))
    rows.push([key, index, null], [key, JSON.parse(field), null]);
  return rows;
}
