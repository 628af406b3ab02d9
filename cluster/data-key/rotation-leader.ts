/**
 * Takes a rotation through its stages. One member does that, and another takes over when it falls silent. The lease only
 * saves work, because the streams stay whole however many members rewrite them.
 */
import {
  type Json,
  type Log,
  type Ports,
  reasonOf,
  type SharedState,
  valueIn,
} from '../../contracts/index.ts';
import type { ReencryptionProgress } from '../../store/index.ts';
import { compareAndSet } from '../join/cluster-record.ts';
import type { KeyRecord, KeyRecords } from './key-record.ts';

const LEASE_KEY = 'cluster.data-key-rotation';
const LEASE_MS = 10_000;
/** Within this time every running member has read the record, and its earlier writes have arrived. */
const SETTLE_MS = 5_000;
/** A guest first has to ask its inviter for the key. */
const ANNOUNCEMENT_MS = 7_000;

/** The lease of the leader, which it renews with its progress. */
export interface RotationProgress extends Partial<ReencryptionProgress> {
  /** The leader's public key. */
  readonly by: string;
  readonly number: number;
  readonly atMs: number;
  /** Why the last attempt failed. The leader keeps trying. */
  readonly problem?: string | undefined;
}

/** @throws SkeinException when JetStream fails */
export const readRotationProgress = async (
  state: SharedState,
): Promise<Partial<RotationProgress>> => Object(valueIn(await state.get(LEASE_KEY))?.value);

export interface RotationLeaderParts {
  readonly state: SharedState;
  readonly records: KeyRecords;
  readonly self: string;
  /** A nats-server that Skein starts lets only its owner delete single records of a log. */
  readonly ownsServer: boolean;
  readonly reencrypt: (
    number: number,
    signal: AbortSignal,
    onProgress: (progress: ReencryptionProgress) => void,
  ) => Promise<void>;
  readonly clock: Ports['clock'];
  readonly log: Log;
}

/** Tells for how long this process has seen the same revision. */
class Age {
  #revision: number | undefined = -1;
  #sinceMs = 0;

  of(revision: number | undefined, nowMs: number): number {
    if (revision !== this.#revision) [this.#revision, this.#sinceMs] = [revision, nowMs];
    return nowMs - this.#sinceMs;
  }
}

export class RotationLeader {
  readonly #parts: RotationLeaderParts;
  readonly #recordAge = new Age();
  readonly #leaseAge = new Age();
  #attempt: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;
  #progress: ReencryptionProgress | undefined;
  #problem: string | undefined;

  constructor(parts: RotationLeaderParts) {
    this.#parts = parts;
  }

  /**
   * Is called every few seconds with the record of an unfinished rotation. If the record changes during an attempt, another
   * follows, because a member changes it when it has been writing with an earlier key.
   * @throws SkeinException when JetStream fails
   */
  async step(record: KeyRecord, revision: number | undefined): Promise<void> {
    const { records, clock, log } = this.#parts;
    const ageMs = this.#recordAge.of(revision, clock.monotonicMs());
    if (!(await this.#lead(record))) return void this.stop();
    if (ageMs < (record.stage === 'announced' ? ANNOUNCEMENT_MS : SETTLE_MS)) return;
    if (record.stage === 'announced') {
      if (await records.write({ ...record, stage: 'active' }, revision))
        log.info('the cluster writes with a new data key', { key: record.number });
    } else if (!this.#attempt) {
      const stop = new AbortController();
      this.#attempt = { stop, ended: this.#finish(record, revision, stop.signal) };
    }
  }

  /** Resolves when this member has stopped rewriting. */
  async stop(): Promise<void> {
    this.#attempt?.stop.abort();
    await this.#attempt?.ended;
  }

  async #lead({ number }: KeyRecord): Promise<boolean> {
    const { state, self, ownsServer, clock } = this.#parts;
    const entry = valueIn(await state.get(LEASE_KEY));
    const held: Partial<RotationProgress> = Object(entry?.value);
    const isExpired = this.#leaseAge.of(entry?.revision, clock.monotonicMs()) >= LEASE_MS;
    if (held.by !== self && held.number === number && !isExpired && !ownsServer) return false;
    const problem = this.#problem === undefined ? {} : { problem: this.#problem };
    const lease = { by: self, number, atMs: clock.wallMs(), ...this.#progress, ...problem };
    return compareAndSet(state, LEASE_KEY, lease as Json, entry?.revision);
  }

  async #finish(
    record: KeyRecord,
    revision: number | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { records, reencrypt, log } = this.#parts;
    let problem: string | undefined;
    try {
      await reencrypt(record.number, signal, (progress) => {
        this.#progress = progress;
      });
      if (await records.write({ ...record, stage: 'finished' }, revision))
        log.info('all stored messages have the new data key', { key: record.number });
    } catch (thrown) {
      if (!signal.aborted) problem = reasonOf(thrown);
    }
    if (problem !== undefined && problem !== this.#problem)
      log.warn('the rotation of the data key was interrupted; will retry', { reason: problem });
    [this.#attempt, this.#progress, this.#problem] = [undefined, undefined, problem];
  }
}
