/**
 * A lease on a key of the shared state. It is acquired by compare-and-set, renews itself, and
 * expires if renewal fails.
 *
 * While clocks stay within `driftRatio` and the store loses no acknowledged write, at most one
 * lease on a key is held at any moment, even through pauses, partitions and lost replies, and each
 * lease has a higher token than the previous one. The holder counts from before it sent its
 * request, and a successor has seen the entry unchanged for longer than that.
 *
 * A store that loses acknowledged writes reuses revisions, so tokens are no longer ordered. The
 * nonce still distinguishes them, and a `Fence` rejects what it cannot order. Mutual exclusion
 * still holds under `isStateForgetful` for callers that take over as `Activation` does: they wait
 * after every break in their watch, and act only once an unbroken watch has shown their own entry.
 * A node that was paused across a store crash therefore never acts on stale knowledge. A holder
 * whose entry was lost finds out at its next renewal.
 */
import {
  failure,
  type Json,
  type Ports,
  type Result,
  type SharedState,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import type { FencingToken } from './fence.ts';
import {
  holdMs,
  type LeaseRecord,
  type LeaseTerms,
  readRecord,
  renewEveryMs,
  renewRetryMs,
} from './lease-terms.ts';

export interface LeaseOptions {
  readonly state: SharedState;
  readonly ports: Ports;
  readonly key: string;
  /** The holder's name, which other nodes can read. */
  readonly holder: string;
  readonly terms: LeaseTerms;
}

const NONCE_BYTES = 12;
const NONE: TimerHandle = { cancel: () => undefined };

/**
 * Acquires a free key (`over` is undefined), or overwrites revision `over` of an expired lease.
 * `LeaseWatch` says when that is allowed. If the outcome of the write is unknown, the key is read
 * back. The lease counts from before the write was sent.
 *
 * Fails with LEASE_HELD (another node was first), LEASE_LOST (the reply came too late),
 * ARGUMENT_INVALID or STATE_UNAVAILABLE. In the last case the write may have happened; that lease
 * is not renewed and expires.
 */
export async function acquireLease(
  options: LeaseOptions,
  over: number | undefined,
): Promise<Result<Lease>> {
  const { state, ports, key, holder, terms } = options;
  const nonce = Buffer.from(ports.random.bytes(NONCE_BYTES)).toString('hex');
  const record: LeaseRecord = { holder, nonce, ttlMs: terms.ttlMs };
  const sentAtMs = ports.clock.monotonicMs();
  const value = record as unknown as Json;
  const written = await (over === undefined
    ? state.create(key, value)
    : state.update(key, value, over));
  const revision = written.ok ? written : await readBack(options, nonce, written);
  if (!revision.ok) return revision;
  const lease = new Lease(options, { record, revision: revision.value.revision, sentAtMs });
  if (lease.isHeld()) return success(lease);
  await lease.release();
  return failure('LEASE_LOST', {
    key,
    reason: 'the lease expired before the write was acknowledged',
  });
}

/** Resolves a write with an unknown outcome by reading the key. */
async function readBack(
  { state, key, terms }: LeaseOptions,
  nonce: string,
  written: Extract<Result<{ readonly revision: number }>, { ok: false }>,
): Promise<Result<{ readonly revision: number }>> {
  const { error } = written;
  if (error.code === 'JOURNAL_CONFLICT')
    return failure('LEASE_HELD', { key, reason: 'another node acquired it first' });
  const details = error.details as { readonly mayHaveHappened?: boolean };
  if (error.code !== 'STATE_UNAVAILABLE' || !details.mayHaveHappened) return written;
  const found = await state.get(key);
  if (!found.ok) return written;
  const isOurs = found.value && readRecord(found.value.value, terms).nonce === nonce;
  return isOurs ? success({ revision: found.value.revision }) : written;
}

/**
 * `held`: being renewed. `ending`: no longer renewed, but not yet expired. `over`: expired or
 * released.
 */
type Phase = 'held' | 'ending' | 'over';

/** Exclusive, time-limited ownership of a key, with a fencing token that later owners exceed. */
export class Lease {
  readonly key: string;
  readonly token: FencingToken;
  readonly #options: LeaseOptions;
  readonly #record: LeaseRecord;
  readonly #onLost: ((reason: string) => void)[] = [];
  #phase: Phase = 'held';
  #lostReason = '';
  #revision: number;
  #heldUntilMs: number;
  #end: TimerHandle = NONE;
  #renewal: TimerHandle = NONE;

  /** Use `acquireLease` to create a lease. */
  constructor(
    options: LeaseOptions,
    taken: { readonly record: LeaseRecord; readonly revision: number; readonly sentAtMs: number },
  ) {
    this.key = options.key;
    this.#options = options;
    this.#record = taken.record;
    this.#revision = taken.revision;
    this.token = { revision: taken.revision, nonce: taken.record.nonce };
    this.#heldUntilMs = taken.sentAtMs + holdMs(options.terms);
    this.#watchEnd();
    this.#renewIn(renewEveryMs(options.terms));
  }

  /**
   * Reads the clock on every call, because no timer has fired yet after a pause. Call it in the
   * same turn as the action that it guards.
   */
  isHeld(): boolean {
    return this.remainingMs() > 0;
  }

  /** Returns how long the lease is guaranteed without another renewal, or 0 if it is lost. */
  remainingMs(): number {
    if (this.#phase === 'over') return 0;
    return Math.max(0, this.#heldUntilMs - this.#options.ports.clock.monotonicMs());
  }

  /** Returns the fencing token if the lease is still held. Fails with LEASE_LOST. */
  check(): Result<FencingToken> {
    if (this.isHeld()) return success(this.token);
    return failure('LEASE_LOST', {
      key: this.key,
      reason: this.#lostReason || 'the lease expired',
    });
  }

  /**
   * Calls the listener once when the owner must stop: `stopMs` before expiry if renewal failed, or
   * immediately if the store shows another holder. It is not called after `release`.
   */
  onLost(listener: (reason: string) => void): void {
    if (this.#phase === 'held') this.#onLost.push(listener);
    else if (this.#lostReason) listener(this.#lostReason);
  }

  /** Renews immediately, to find out early whether the store still has the lease. */
  verify(): void {
    if (this.#phase === 'held') this.#renewIn(0);
  }

  /**
   * Ends the lease without releasing the key, so no other node can take it before it would have
   * expired.
   */
  abandon(): void {
    this.#stopRenewing('over');
  }

  /**
   * Releases the key after its owner has stopped, so that others can take it at once. If the store
   * is unavailable, the lease expires instead. The lease ends with this call, which resolves when
   * the store has replied.
   */
  async release(): Promise<void> {
    if (this.#phase === 'over') return;
    const { state, terms } = this.#options;
    // After expiry another node may hold the key, even under the same revision if writes were lost.
    // Only the nonce identifies the holder.
    const isOurs = this.isHeld();
    this.#stopRenewing('over');
    if (isOurs) {
      const released = await state.delete(this.key, this.#revision);
      if (released.ok || released.error.code !== 'JOURNAL_CONFLICT') return;
    }
    // A renewal whose reply was lost may have changed the revision.
    const found = await state.get(this.key);
    if (!found.ok || !found.value) return;
    const { nonce } = readRecord(found.value.value, terms);
    if (nonce === this.#record.nonce) await state.delete(this.key, found.value.revision);
  }

  async #renew(): Promise<void> {
    const { state, ports } = this.#options;
    // After a pause, the entry that a renewal would overwrite may belong to another node, as in
    // `release`.
    if (!this.isHeld()) return this.#lose('ending', 'the lease expired');
    const sentAtMs = ports.clock.monotonicMs();
    const written = await state.update(this.key, this.#record as unknown as Json, this.#revision);
    if (this.#phase !== 'held') return;
    if (written.ok) return this.#renewed(sentAtMs, written.value.revision);
    if (written.error.code !== 'JOURNAL_CONFLICT') return this.#retry();
    const found = await state.get(this.key);
    if (this.#phase !== 'held') return;
    if (!found.ok) return this.#retry();
    const isOurs =
      found.value &&
      readRecord(found.value.value, this.#options.terms).nonce === this.#record.nonce;
    if (!isOurs)
      return this.#lose('over', 'the lease entry is missing or belongs to another holder');
    // An earlier renewal succeeded after all. Its send time is unknown, so another renewal must
    // succeed.
    this.#revision = found.value.revision;
    this.#retry();
  }

  #renewed(sentAtMs: number, revision: number): void {
    this.#revision = revision;
    // An expired lease is never revived, because a caller may already have seen it as lost.
    if (!this.isHeld()) return this.#lose('over', 'the lease expired');
    this.#heldUntilMs = sentAtMs + holdMs(this.#options.terms);
    this.#watchEnd();
    const { random } = this.#options.ports;
    this.#renewIn(renewEveryMs(this.#options.terms) * (1 - random.next() / 10));
  }

  #retry(): void {
    this.#renewIn(renewRetryMs(this.#options.terms));
  }

  #renewIn(delayMs: number): void {
    this.#renewal.cancel();
    this.#renewal = this.#options.ports.timers.after(delayMs, () => void this.#renew());
  }

  #watchEnd(): void {
    const { ports, terms } = this.#options;
    this.#end.cancel();
    const delayMs = this.#heldUntilMs - terms.stopMs - ports.clock.monotonicMs();
    this.#end = ports.timers.after(delayMs, () =>
      this.#lose('ending', 'the lease was not renewed in time'),
    );
  }

  #lose(phase: 'ending' | 'over', reason: string): void {
    if (this.#phase !== 'held') return;
    this.#lostReason = reason;
    this.#stopRenewing(phase);
    for (const listener of this.#onLost.splice(0)) listener(reason);
  }

  #stopRenewing(phase: Phase): void {
    this.#phase = phase;
    this.#end.cancel();
    this.#renewal.cancel();
  }
}
