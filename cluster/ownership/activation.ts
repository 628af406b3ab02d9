/**
 * The lifecycle of one key on one node. It waits until this node may take the key, acquires the
 * lease and activates. It deactivates when the lease is lost, a preferred node should take over, or
 * the claim ends. The next activation on this node cannot start until the previous one has stopped.
 *
 *     idle -> taking -> active -> stopping -> idle
 */
import {
  keepNewest,
  LIMITS,
  type Log,
  type Ports,
  reasonOf,
  type SharedState,
} from '../../contracts/index.ts';
import { type ClaimDelays, decideClaim, handOverAtMs } from './claim.ts';
import { acquireLease, type Lease } from './lease.ts';
import type { LeaseTerms } from './lease-terms.ts';
import type { LeaseStatus } from './lease-watch.ts';

/**
 * An activation's view of its lease. It must call `isHeld` or `check` in the turn in which it acts,
 * and send the token with each write.
 */
export type Hold = Pick<Lease, 'token' | 'isHeld' | 'remainingMs' | 'check' | 'onLost'>;

/**
 * Stops an activation and resolves when it no longer acts. Writes made while stopping must still
 * check `isHeld`.
 */
export type Deactivate = () => Promise<void>;

/**
 * Starts an activation, which must present its token to fenced resources before reading them. If it
 * throws or rejects, it is retried later.
 */
export type Activate = (key: string, hold: Hold) => Promise<Deactivate>;

export interface ActivationContext extends ClaimDelays {
  readonly state: SharedState;
  readonly ports: Ports;
  readonly log: Log;
  readonly node: string;
  readonly terms: LeaseTerms;
  readonly activate: Activate;
  readonly standing: (stateKey: string) => LeaseStatus;
  /** Returns the round of the watch behind `standing`, which changes when the watch breaks. */
  readonly round: () => number;
  /** Returns the nodes that may own the key, most preferred first. */
  readonly preference: (key: string) => readonly string[];
  /** Returns whether this node may own another key. */
  readonly hasCapacity: () => boolean;
  /**
   * Handovers that the target node has not taken up, by state key. The entries outlive their
   * claims.
   */
  readonly offers: Map<string, { readonly to: string; readonly times: number }>;
}

type Phase = 'idle' | 'taking' | 'active' | 'stopping';

/** The interval at which candidates are rechecked when nothing calls `consider`. */
const CHECK_EVERY_MS = 1_000;
const RETRY_MS = 500;
const FAILED_MS = 1_000;
const FAILED_DOUBLINGS_MAX = 5;

export class Activation {
  readonly key: string;
  readonly #stateKey: string;
  readonly #context: ActivationContext;
  #phase: Phase = 'idle';
  #isClosed = false;
  #idle: Promise<void> = Promise.resolve();
  #end: (reason: string) => void = () => undefined;
  #checkWatch: () => void = () => undefined;
  #verify: () => void = () => undefined;
  #timer = { cancel: () => {} };
  #notBeforeMs = 0;
  #failures = 0;
  #preferredSinceMs: number | undefined;

  constructor(key: string, stateKey: string, context: ActivationContext) {
    this.key = key;
    this.#stateKey = stateKey;
    this.#context = context;
  }

  get isIdle(): boolean {
    return this.#phase === 'idle';
  }

  /** Re-evaluates the key after its lease status, the candidates or the time have changed. */
  consider(): void {
    this.#checkWatch();
    if (this.#isClosed) return;
    this.#timer.cancel();
    const { clock, timers } = this.#context.ports;
    const nowMs = clock.monotonicMs();
    const untilMs =
      this.#phase === 'idle' ? this.#considerTaking(nowMs) : this.#considerYielding(nowMs);
    const delayMs = Math.max(1, Math.min(CHECK_EVERY_MS, untilMs - nowMs));
    this.#timer = timers.after(delayMs, () => this.consider());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Checks that the shared state still records this node as the owner. */
  verify(): void {
    this.#verify();
  }

  /** Claims the key again. An activation that is stopping finishes first. */
  reopen(): void {
    this.#isClosed = false;
    this.consider();
  }

  /** Stops the local activation and releases the lease. Resolves when both are done. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.cancel();
    this.#end('the claim ended');
    this.#checkWatch();
    await this.#idle;
  }

  #considerTaking(nowMs: number): number {
    const { node, patienceMs, standing, preference, hasCapacity } = this.#context;
    const found = standing(this.#stateKey);
    if (nowMs < this.#notBeforeMs) return this.#notBeforeMs;
    const rank = preference(this.key).indexOf(node);
    const move = decideClaim(found, { rank, nowMs, patienceMs });
    if (move.kind === 'wait') return move.untilMs;
    if (!hasCapacity()) return Infinity;
    this.#phase = 'taking';
    this.#idle = this.#take(move.over);
    return Infinity;
  }

  #considerYielding(nowMs: number): number {
    const { node, preference, handOverAfterMs, offers } = this.#context;
    const preferred = preference(this.key)[0];
    if (this.#phase !== 'active' || preferred === undefined || preferred === node) {
      this.#preferredSinceMs = undefined;
      return Infinity;
    }
    this.#preferredSinceMs ??= nowMs;
    const offer = offers.get(this.#stateKey);
    const failedHandovers = offer?.to === preferred ? offer.times : 0;
    const atMs = handOverAtMs(this.#preferredSinceMs, { handOverAfterMs, failedHandovers });
    if (nowMs < atMs) return atMs;
    keepNewest(
      offers,
      this.#stateKey,
      { to: preferred, times: failedHandovers + 1 },
      LIMITS.ownedKeys,
    );
    this.#preferredSinceMs = undefined;
    this.#end(`the key is being handed over to ${preferred}`);
    return Infinity;
  }

  /** Runs one ownership period, from acquiring the lease to releasing it. Never rejects. */
  async #take(over: number | undefined): Promise<void> {
    const { state, ports, node: holder, terms } = this.#context;
    const round = this.#context.round();
    const taken = await acquireLease({ state, ports, key: this.#stateKey, holder, terms }, over);
    if (!taken.ok) return this.#backOff(RETRY_MS);
    const lease = taken.value;
    if (terms.isStateForgetful && !(await this.#confirmByWatch(lease, round))) {
      lease.abandon();
      return this.#backOff(RETRY_MS);
    }
    // The node may have started to drain meanwhile.
    if (this.#isClosed || !this.#context.preference(this.key).includes(holder)) {
      await lease.release();
      return this.#backOff(0);
    }
    const wasActivated = await this.#run(lease);
    this.#phase = 'stopping';
    await lease.release();
    this.#failures = wasActivated ? 0 : this.#failures + 1;
    const doublings = Math.min(this.#failures - 1, FAILED_DOUBLINGS_MAX);
    this.#backOff(wasActivated ? 0 : FAILED_MS * 2 ** doublings);
  }

  /**
   * Waits until the watch that allowed the takeover shows this lease, and returns false if the
   * watch breaks first. A claim that ends meanwhile waits too: the lease can be released only after
   * this confirmation, and would otherwise have to expire.
   */
  async #confirmByWatch(lease: Lease, round: number): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    lease.onLost(() => resolve(false));
    this.#checkWatch = () => {
      if (this.#context.round() !== round) return resolve(false);
      const found = this.#context.standing(this.#stateKey);
      if (found.kind === 'held' && found.record.nonce === lease.token.nonce) resolve(true);
    };
    this.#checkWatch();
    const isConfirmed = await promise;
    this.#checkWatch = () => undefined;
    return isConfirmed && this.#context.round() === round;
  }

  /** Returns false if activation failed. */
  async #run(lease: Lease): Promise<boolean> {
    const { activate, log, node } = this.#context;
    const fields = { key: this.key, token: lease.token.revision, node };
    this.#phase = 'active';
    this.#preferredSinceMs = undefined;
    this.#verify = () => lease.verify();
    const ended = new Promise<string>((resolve) => {
      this.#end = resolve;
      lease.onLost(resolve);
    });
    try {
      const deactivate = await activate(this.key, lease);
      log.debug('key acquired', fields);
      const reason = await ended;
      this.#phase = 'stopping';
      log.debug('releasing key', { ...fields, reason });
      await deactivate().catch((thrown: unknown) =>
        log.warn('deactivation failed', { ...fields, reason: reasonOf(thrown) }),
      );
      return true;
    } catch (thrown) {
      log.warn('activation failed', { ...fields, reason: reasonOf(thrown) });
      return false;
    }
  }

  #backOff(forMs: number): void {
    this.#phase = 'idle';
    this.#end = () => undefined;
    this.#verify = () => undefined;
    this.#notBeforeMs = this.#context.ports.clock.monotonicMs() + forMs;
    this.consider();
  }
}
