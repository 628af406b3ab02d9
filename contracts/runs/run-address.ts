/**
 * Derives a run's ID from its key, and its partition from its ID. Both formulas are part of the stored format and
 * must never change. Applications load this module to find the owner of a run.
 */
import { hash } from 'node:crypto';
import type { RunId } from '../ids.ts';

/** Derives a run ID from a tenant and an idempotency key. */
export const runIdForKey = (tenant: string, key: string): RunId =>
  `run-${hash('sha256', `${tenant}\n${key}`).slice(0, 16)}` as RunId;

/** Returns the partition of a key, from 0 to `count - 1`: FNV-1a with the MurmurHash3 finaliser. */
export function partitionOf(key: string, count: number): number {
  let mixed = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) mixed = Math.imul(mixed ^ key.charCodeAt(at), 0x01000193);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return ((mixed ^ (mixed >>> 16)) >>> 0) % count;
}
