/**
 * Deduplicates and rate-limits audit records. The first of a series of identical decisions is
 * written immediately, and repeats within a second become one record with a count. Distinct denials
 * are capped per second and the rest are only counted, so a flood produces a bounded number of
 * records. Calls of many actors share records that list them. This module performs no I/O.
 */

import { type DecisionRecord, recordOf } from './audit-record.ts';
import type { AuditFact } from './policy-context.ts';

export interface AuditBatch {
  readonly records: readonly DecisionRecord[];
  /** The number of denials that have no record of their own. */
  readonly more: number;
}

/** The window in which identical decisions are aggregated. */
export const WINDOW_MS = 1_000;
/** The most distinct denials recorded per window. */
const DENIALS_MAX = 100;
/** The number of targets of one decision that get a record of their own in a window. */
const SINGLE_TARGETS = 10;
/** Keeps a list of the longest targets within the size of a journal event. */
const LISTED_TARGETS_MAX = 250;

/** The calls of one listable decision in a window. */
interface Listing {
  readonly fact: AuditFact;
  singles: number;
  readonly counts: Map<string, number>;
}

/** Aggregates identical decisions within a time window. */
export class AuditWindow {
  readonly #repeated = new Map<string, DecisionRecord & { count: number }>();
  readonly #listings = new Map<string, Listing>();
  #startMs = Number.NEGATIVE_INFINITY;
  #denials = 0;
  #more = 0;
  /** The number of records so far that were the first of their decision and target. */
  firstRecords = 0;

  /** Returns the records to write now. `flush` returns the rest. */
  add(fact: AuditFact, nowMs: number): AuditBatch {
    const isDenial = !fact.decision.allowed || fact.code !== undefined;
    if (!isDenial && !fact.isEffect) return NOTHING;
    const ended = nowMs - this.#startMs >= WINDOW_MS ? this.flush() : NOTHING;
    if (this.#denials === 0 && this.#repeated.size === 0) this.#startMs = nowMs;
    const { decision, code = '', approval = '', carrier = '' } = fact;
    const key = `${decision.id} ${code} ${isDenial ? '' : fact.correlationId} ${approval} ${carrier}`;
    const known = this.#repeated.get(key);
    if (known) {
      known.count++;
      return ended;
    }
    if (isDenial && ++this.#denials > DENIALS_MAX) {
      this.#more++;
      return ended;
    }
    const listing = !isDenial && fact.isListable ? this.#listingOf(fact) : undefined;
    if (listing && ++listing.singles > SINGLE_TARGETS) {
      const { counts } = listing;
      counts.set(fact.correlationId, (counts.get(fact.correlationId) ?? 0) + 1);
      return counts.size < LISTED_TARGETS_MAX ? ended : { records: [takeList(listing)], more: 0 };
    }
    this.firstRecords++;
    const record = recordOf(fact);
    this.#repeated.set(key, { ...record, count: 0 });
    return { ...ended, records: [...ended.records, record] };
  }

  get isEmpty(): boolean {
    return this.#repeated.size === 0 && this.#more === 0;
  }

  /** Ends the window and returns its aggregated records. */
  flush(): AuditBatch {
    const records = [...this.#repeated.values()].filter(({ count }) => count > 0);
    const lists = [...this.#listings.values()].filter(({ counts }) => counts.size > 0);
    const batch = { records: [...records, ...lists.map(takeList)], more: this.#more };
    this.#repeated.clear();
    this.#listings.clear();
    this.#denials = 0;
    this.#more = 0;
    return batch;
  }

  #listingOf(fact: AuditFact): Listing {
    return this.#listings.getOrInsertComputed(fact.decision.id, () => ({
      fact,
      singles: 0,
      counts: new Map(),
    }));
  }
}

function takeList({ fact, counts }: Listing): DecisionRecord {
  const targets = Object.fromEntries(counts);
  const count = counts.values().reduce((sum, each) => sum + each, 0);
  counts.clear();
  return { ...recordOf(fact), correlationId: '', count, targets };
}

const NOTHING: AuditBatch = { records: [], more: 0 };
