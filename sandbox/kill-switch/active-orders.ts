/**
 * Determines which halt orders are active. A record only grows: its order and its release are each
 * chosen by a total order from all values seen. Merging is therefore commutative, associative and
 * idempotent, and replicas converge (a join-semilattice: Shapiro et al., "Conflict-free Replicated
 * Data Types", 2011). A release ends its order permanently.
 */

import { canonicalJson, type SkeinError, skeinError } from '../../contracts/index.ts';
import { describeScope } from './describe-scope.ts';
import { type HaltOrder, type HaltRecord, isFormatOrder } from './halt-order.ts';

/** Orders and their releases by ID. */
export type HaltRecords = ReadonlyMap<string, HaltRecord>;

/** The work that is about to run. Without a skill or tenant, it stands for the whole node. */
export interface HaltSubject {
  readonly skill?: string;
  readonly tenant?: string;
}

/** Returns HALTED if the subject may not run now, otherwise undefined. */
export type HaltCheck = (subject: HaltSubject) => SkeinError | undefined;

/** Merges two records that have the same ID. */
export function mergeRecords(a: HaltRecord, b: HaltRecord): HaltRecord {
  return { id: a.id, order: chosen(a.order, b.order), release: chosen(a.release, b.release) };
}

/** Adds a record. Returns `known` itself if the record contains nothing new. */
export function withRecord(known: HaltRecords, record: HaltRecord): HaltRecords {
  const before = known.get(record.id);
  const after = before ? mergeRecords(before, record) : record;
  if (before && isSame(before, after)) return known;
  return new Map(known).set(record.id, after);
}

/** Whether two halt records are equal. */
export const isSame = (a: HaltRecord, b: HaltRecord): boolean =>
  a.order === b.order && a.release === b.release ? true : canonicalJson(a) === canonicalJson(b);

/** Picks the earlier value, breaking ties by canonical JSON. */
function chosen<T extends { readonly atMs: number }>(a: T | null, b: T | null): T | null {
  if (!a || !b || a === b) return a ?? b;
  if (a.atMs !== b.atMs) return a.atMs < b.atMs ? a : b;
  const [textA, textB] = [a, b].map((each) => canonicalJson(each));
  return (textA as string) <= (textB as string) ? a : b;
}

/** Returns the orders that have no release, oldest first. */
export const activeOrders = (records: HaltRecords): readonly HaltOrder[] =>
  [...records.values()]
    .flatMap(({ order, release }) => (order && !release ? [order] : []))
    .sort((a, b) => a.atMs - b.atMs || (a.id < b.id ? -1 : 1));

/** `n-` and 8 characters: an ID of data format 1, which is a prefix of the ID that the same key has today. */
const SHORT_NODE_ID = /^n-[a-z2-7]{8}$/;

/** Whether `name` is the ID of `node`, or the short ID under which stored orders may know it. */
export const namesNode = (name: string, node: string): boolean =>
  name === node || (SHORT_NODE_ID.test(name) && node.startsWith(name));

/** Returns the oldest order that forbids `subject` to run on `node`. */
export const orderCovering = (
  standing: readonly HaltOrder[],
  { skill, tenant }: HaltSubject,
  node: string,
): HaltOrder | undefined =>
  standing.find(({ scope }) => {
    switch (scope.kind) {
      case 'all':
        return true;
      case 'node':
        return namesNode(scope.name, node);
      case 'skill':
        return scope.name === skill;
      case 'tenant':
        return scope.name === tenant;
    }
    return false;
  });

/** Creates the HALTED error for an order. If only this node's release is too old, a client should try another node. */
export function haltedError({ id, scope, reason, by, atMs }: HaltOrder): SkeinError {
  const error = skeinError('HALTED', { order: id, scope: describeScope(scope), reason, by, atMs });
  return isFormatOrder(id) ? { ...error, retryable: true } : error;
}

/**
 * Returns the IDs of released records beyond the newest `keep`. Deleting one fails safe: a replayed
 * order halts the node again.
 */
export const expiredRecordIds = (records: HaltRecords, keep: number): readonly string[] => {
  const released = [...records.values()].filter(({ release }) => release);
  const byAge = released.sort((a, b) => (a.release?.atMs ?? 0) - (b.release?.atMs ?? 0));
  return byAge.slice(0, Math.max(0, byAge.length - keep)).map(({ id }) => id);
};
