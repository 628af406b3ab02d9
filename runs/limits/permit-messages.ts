/** What a node and the actor that counts the permits of one dependency tell each other. */
import type { CallKeys } from './dependency.ts';

export type Counts = Record<string, number>;

/** A number of waiting calls that the limits treat alike. */
export interface Want extends CallKeys {
  readonly tenant: string;
  readonly count: number;
}

/** A node reports all that it holds, and not what has changed, so a lost or repeated report does no harm. */
export interface PermitReport {
  /** Identifies one incarnation of the node. */
  readonly holder: string;
  readonly node: string;
  /** Grows after each report that was not answered, which may still arrive. */
  readonly generation: number;
  readonly isRemote: boolean;
  readonly concurrency?: number;
  readonly rate?: { readonly limit: number; readonly periodMs: number };
  /** The permits under the concurrency limit that have not been released. */
  readonly busy: Counts;
  /** The permits under the rate limit whose calls are not known to have started. */
  readonly pending: Counts;
  /** The permits that have left `pending` since the last report without being used. */
  readonly unused: Counts;
  /** The calls that have joined `busy` since the last report, and that another holder had sent. */
  readonly inherited: readonly { readonly holder: string; readonly busyKey: string }[];
  /** In the order of their turns. */
  readonly wants: readonly Want[];
}

export interface Refusal {
  readonly reason: 'concurrency' | 'rateLimit';
  /** The limit has no room before this time has passed, unless a permit is returned unused. */
  readonly retryInMs?: number;
}

export interface PermitAnswer {
  /** The index in `wants` of each call that may start, in the order of their turns. */
  readonly granted: readonly number[];
  /** For each want, why the rest of its calls must wait. */
  readonly refusals: readonly (Refusal | null)[];
  /** Other nodes hold or want permits, so room can appear at any time. */
  readonly isShared: boolean;
}

/** A node that holds or wants permits reports at least this often. */
export const REPORT_MS = 2_000;

/** Changes one count, and removes it at zero. */
export function addTo(counts: Counts, key: string, change: number): void {
  const count = (counts[key] ?? 0) + change;
  if (count > 0) counts[key] = count;
  else delete counts[key];
}
