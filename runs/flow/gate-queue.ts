/**
 * The runs that wait at a gate or hold one of its places, in the storage of the gate's actor. Every
 * operation touches only a few rows, however long the queue is.
 *
 *     queue/PRIORITY/TIME/ID  the ID of a waiting run    run/ID            its queue row, or null if it holds a place
 *     admitted/ID             a run that holds a place   claim/ID          facts of its latest claim
 *     notice/ID               what a run must be told    blocked/ID/CHILD  a waiting run that this one awaits
 */
import type { VirtualContext } from '../../cluster/index.ts';
import type { RunId } from '../../contracts/index.ts';
import type { Arrival, Claim } from './gate-messages.ts';

export type Rows = NonNullable<VirtualContext['storage']>;

export interface QueueCounts {
  waiting: number;
  admitted: number;
}

type StoredClaim = Pick<Claim, 'retries' | 'ancestors'>;

const PRIORITY_OFFSET = 2 ** 31;

export const padded = (value: number): string => String(value).padStart(16, '0');

/** Returns the run that the key of a row ends with. */
export const runIn = (row: string): RunId => row.slice(row.lastIndexOf('/') + 1) as RunId;

/** Returns a text that sorts runs in the order of acceptance. */
export const positionOf = ({ acceptedAtMs, run }: Arrival): string =>
  `${padded(Math.round(acceptedAtMs * 1_000))}/${run}`;

export class GateQueue {
  readonly #counts: QueueCounts;
  readonly #rows: Rows;

  constructor(counts: QueueCounts, rows: Rows) {
    this.#counts = counts;
    this.#rows = rows;
  }

  holdsPlace(run: RunId): boolean {
    return this.#rowOf(run) === null;
  }

  isWaiting(run: RunId): boolean {
    return typeof this.#rowOf(run) === 'string';
  }

  retriesOf(run: RunId): number {
    return this.#claimOf(run).retries;
  }

  /** Returns the first waiting runs. */
  first(limit: number): readonly RunId[] {
    return this.#rows.range({ prefix: 'queue/', limit }).map(([, run]) => run as RunId);
  }

  /** Queues a run. One that is waiting keeps its position, unless its priority has changed. */
  add(claim: Claim): void {
    const { run, gate, retries, ancestors } = claim;
    const prefix = `queue/${padded(PRIORITY_OFFSET - gate.priority)}/`;
    const before = this.#rowOf(run);
    const row = before?.startsWith(prefix) ? before : prefix + positionOf(claim);
    this.remove(run);
    this.#rows.put(row, run);
    this.#rows.put(`run/${run}`, row);
    this.#rows.put(`claim/${run}`, { retries, ancestors });
    for (const ancestor of ancestors) this.#rows.put(`blocked/${ancestor}/${run}`, true);
    this.#counts.waiting++;
  }

  /** Gives a run a place, which it holds until it is removed. */
  hold({ run, retries }: Claim): void {
    this.remove(run);
    this.#rows.put(`run/${run}`, null);
    this.#rows.put(`admitted/${run}`, true);
    this.#rows.put(`claim/${run}`, { retries, ancestors: [] });
    this.#counts.admitted++;
  }

  remove(run: RunId): void {
    this.#rows.delete(`notice/${run}`);
    const row = this.#rowOf(run);
    if (row === undefined) return;
    this.#counts[row === null ? 'admitted' : 'waiting']--;
    for (const ancestor of this.#claimOf(run).ancestors)
      this.#rows.delete(`blocked/${ancestor}/${run}`);
    for (const key of [`run/${run}`, `claim/${run}`, row ?? `admitted/${run}`])
      this.#rows.delete(key);
  }

  /** If every run that holds a place awaits a waiting run, returns one of the waiting runs. */
  blockerOfAll(): RunId | undefined {
    let blocker: RunId | undefined;
    for (let holder = this.#next('admitted/'); holder; holder = this.#next('admitted/', holder)) {
      blocker = this.#next(`blocked/${holder}/`);
      if (!blocker) break;
    }
    return blocker;
  }

  #next(prefix: string, after = ''): RunId | undefined {
    const [entry] = this.#rows.range({ prefix, start: `${prefix}${after}!`, limit: 1 });
    return entry && runIn(entry[0]);
  }

  #rowOf(run: RunId): string | null | undefined {
    return this.#rows.get(`run/${run}`) as string | null | undefined;
  }

  /** The runs that were queued in data format 4 have no such row. */
  #claimOf(run: RunId): StoredClaim {
    const stored = this.#rows.get(`claim/${run}`) as StoredClaim | undefined;
    return stored ?? { retries: 0, ancestors: [] };
  }
}
