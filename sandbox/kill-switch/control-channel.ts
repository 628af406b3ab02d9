/**
 * Distributes halt orders through the cluster's shared state, where `order.<id>` holds the record
 * of each order. A node watches these keys and merges its own records into them. Until its first
 * read, and whenever the watch has been down for longer than the lease, it must assume that it has
 * missed an order, so it halts itself until it has caught up.
 */

import {
  type Clock,
  type Json,
  type Log,
  type Result,
  type SharedState,
  type StateChange,
  sleep,
  success,
  type TimerHandle,
  type Timers,
  within,
} from '../../contracts/index.ts';
import {
  FORMAT_ORDERS,
  type HaltOrder,
  type HaltRecord,
  LEASE,
  readHaltRecord,
  type TrustsKey,
  verifyHaltRecord,
} from './halt-order.ts';
import type { KillSwitch } from './kill-switch.ts';
import { mergeInto } from './merge-into-state.ts';

export interface ControlChannelOptions {
  readonly killSwitch: Pick<
    KillSwitch,
    'lease' | 'transientOrdersChanged' | 'records' | 'take' | 'onChange' | 'reissue'
  >;
  readonly openState: () => Promise<Result<SharedState>>;
  readonly trusts: TrustsKey;
  /** With 0, the node keeps running indefinitely without the channel. */
  readonly leaseMs: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

/** The default time for which a node keeps running while it cannot receive halt orders. */
export const CONTROL_LEASE_MS = 60_000;
/** How long node start-up waits for the cluster's halt orders. */
const FIRST_READ_MS = 60_000;
const ISSUER_WAIT_MS = 5_000;
const RETRY_MS = 1_000;
const LOG_INTERVAL_MS = 1_000;
/**
 * The interval for republishing active orders, so that new nodes see them, and for rechecking
 * unverified ones.
 */
const REPUBLISH_MS = 5_000;
/** The most orders kept from nodes that are not, or not yet, members. */
const UNVERIFIED_MAX = 1_000;
const PREFIX = 'order.';

/** Receives the cluster's halt orders, and halts the node when it can no longer receive them. */
export class ControlChannel {
  readonly #options: ControlChannelOptions;
  readonly #caughtUp = Promise.withResolvers<void>();
  #state: SharedState | undefined;
  #isFresh = false;
  #hasRead = false;
  /** The monotonic time at which the watch was lost. */
  #lostMs: number;
  #lostWallMs: number;
  #deadline: TimerHandle | undefined;
  #republishTimer: TimerHandle | undefined;
  #isHalting = false;
  #isClosed = false;
  #rejectedCount = 0;
  /**
   * Orders that failed verification on arrival. Their issuer may have joined the member list since.
   */
  readonly #unverified = new Map<string, HaltRecord>();
  /** The IDs of the orders that this incarnation has verified in the shared state, without seeing any release since. */
  readonly #witnessed = new Set<string>();
  /** The IDs of unverified orders that have already been logged. */
  readonly #loggedIds = new Set<string>();
  #loggedAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: ControlChannelOptions) {
    this.#options = options;
    this.#lostMs = options.clock.monotonicMs();
    this.#lostWallMs = options.clock.wallMs();
    if (options.leaseMs > 0) options.killSwitch.lease(() => this.#leaseOrder());
    options.killSwitch.onChange((record) => {
      if (record) void this.publish(record);
    });
    void this.#open();
    this.#scheduleRepublish();
  }

  /** Whether the watch is live, so that a new order would be received. */
  get isFresh(): boolean {
    return this.#isFresh;
  }

  /**
   * Settles when the cluster's orders have been read, or after a minute. In that case the lease, if
   * any, halts the node.
   */
  async firstRead(): Promise<void> {
    const { timers, leaseMs, log } = this.#options;
    await within(timers, FIRST_READ_MS, this.#caughtUp.promise);
    if (this.#hasRead) return this.#awaitIssuers();
    log.error('cluster halt orders could not be read', { leaseMs });
    this.#applyLease();
  }

  /**
   * After an outage of JetStream, the orders can arrive before the member list. A record that would halt or release the node therefore
   * delays its start. The delay is bounded, because the issuer may have been removed.
   */
  async #awaitIssuers(): Promise<void> {
    const { killSwitch, timers } = this.#options;
    const active = new Set(killSwitch.records().flatMap(({ id, release }) => (release ? [] : id)));
    const hasEffect = ({ id, release }: HaltRecord): boolean =>
      release ? active.has(id) : !active.has(id);
    if (!this.#unverified.values().some(hasEffect)) return;
    await sleep(timers, ISSUER_WAIT_MS);
    this.#recheckUnverified();
  }

  /** Fails with STATE_UNAVAILABLE. The record is then published when the channel recovers. */
  async publish(record: HaltRecord): Promise<Result<void>> {
    if (!isShared(record) || !this.#state) return success(undefined);
    const { trusts } = this.#options;
    return mergeInto(this.#state, `${PREFIX}${record.id}`, this.#verifiable(record), trusts);
  }

  /**
   * New nodes would reject an order whose issuer has been removed, so this node reissues it. An order that it knows only from its disk
   * may have been released long ago, or come from another cluster.
   */
  #verifiable(record: HaltRecord): HaltRecord {
    const { killSwitch, trusts } = this.#options;
    const { id, order, release } = record;
    if (!order?.signed || release || !this.#witnessed.has(id)) return record;
    const { key, node } = order.signed;
    return trusts(key, node) ? record : { ...record, order: killSwitch.reissue(order) };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#deadline?.cancel();
    this.#republishTimer?.cancel();
    await this.#state?.close();
  }

  /** The last logged reason why the channel could not be opened. */
  #lastOpenError: string | undefined;

  async #open(): Promise<void> {
    const { openState, timers, log } = this.#options;
    const state = await openState();
    const watched = state.ok
      ? state.value.watch(PREFIX, (change) => this.#onChange(change))
      : undefined;
    if (state.ok && watched?.ok) {
      this.#state = state.value;
      if (this.#isClosed) await state.value.close();
      return;
    }
    if (this.#isClosed) return;
    const error = !state.ok ? state.error : watched && !watched.ok ? watched.error : undefined;
    if (error?.message !== this.#lastOpenError)
      log.warn('control channel cannot be opened; retrying', { error });
    this.#lastOpenError = error?.message;
    timers.after(RETRY_MS, () => void this.#open());
  }

  /**
   * Republishes active orders periodically, because any writer of the shared state can delete them.
   */
  #scheduleRepublish(): void {
    const { timers, killSwitch } = this.#options;
    this.#republishTimer = timers.after(REPUBLISH_MS, () => {
      const active = killSwitch.records().filter(({ release }) => !release);
      if (this.#isFresh) for (const record of active) void this.publish(record);
      this.#recheckUnverified();
      this.#scheduleRepublish();
    });
  }

  #onChange(change: StateChange): void {
    const { clock, killSwitch } = this.#options;
    switch (change.kind) {
      case 'begin':
      case 'deleted':
        return;
      case 'entry':
        return this.#read(change.key, change.value);
      case 'caught-up':
        this.#isFresh = true;
        this.#hasRead = true;
        this.#applyLease();
        this.#caughtUp.resolve();
        // This publishes orders issued during the outage and restores any that the shared state has
        // lost.
        for (const record of killSwitch.records()) void this.publish(record);
        return;
      case 'lost':
        if (this.#isFresh) {
          this.#lostMs = clock.monotonicMs();
          this.#lostWallMs = clock.wallMs();
        }
        this.#isFresh = false;
        this.#applyLease();
    }
  }

  #read(key: string, value: Json): void {
    const { trusts } = this.#options;
    const record = readHaltRecord(value);
    if (typeof record === 'string') return this.#logRejected(key.slice(0, 100), record);
    if (FORMAT_ORDERS.includes(record.id)) return;
    if (record.release) this.#witnessed.delete(record.id);
    const reason = verifyHaltRecord(record, trusts);
    if (reason === undefined) return this.#accept(record);
    // The member list may lag briefly, so the order is checked again later.
    if (this.#unverified.size < UNVERIFIED_MAX) this.#unverified.set(record.id, record);
    else this.#logRejected(key.slice(0, 100), reason);
  }

  #accept(record: HaltRecord): void {
    const { id, release } = record;
    if (!release) this.#witnessed.add(id);
    // An unverified release is kept, because its issuer may yet turn out to be a member.
    if (release || !this.#unverified.get(id)?.release) {
      this.#unverified.delete(id);
      this.#loggedIds.delete(id);
    }
    void this.#options.killSwitch.take(record);
  }

  #recheckUnverified(): void {
    const { trusts } = this.#options;
    for (const [id, record] of this.#unverified) {
      const reason = verifyHaltRecord(record, trusts);
      if (reason === undefined) this.#accept(record);
      else if (!this.#loggedIds.has(id)) {
        this.#loggedIds.add(id);
        this.#logRejected(id, reason);
      }
    }
  }

  /**
   * Logs at most one line per second, with a count, because any writer of the shared state can
   * flood it with orders.
   */
  #logRejected(key: string, reason: string | undefined): void {
    const { clock, log } = this.#options;
    this.#rejectedCount++;
    if (clock.monotonicMs() - this.#loggedAtMs < LOG_INTERVAL_MS) return;
    this.#loggedAtMs = clock.monotonicMs();
    log.error('untrusted halt order rejected', { key, reason, orders: this.#rejectedCount });
  }

  #leaseOrder(): HaltOrder | undefined {
    const { clock, leaseMs } = this.#options;
    if (this.#isFresh) return undefined;
    if (this.#hasRead && clock.monotonicMs() - this.#lostMs < leaseMs) return undefined;
    if (!this.#hasRead) return unreadOrder(this.#lostWallMs);
    const reason = `the node has had no contact with the cluster for ${leaseMs / 1_000} s`;
    return ownOrder(reason, this.#lostWallMs);
  }

  /** Applies the lease's current state and schedules a check for its expiry. */
  #applyLease(): void {
    const { timers, clock, leaseMs, killSwitch } = this.#options;
    this.#deadline?.cancel();
    if (leaseMs === 0 || this.#isClosed) return;
    const isHalting = this.#leaseOrder() !== undefined;
    if (isHalting !== this.#isHalting) {
      this.#isHalting = isHalting;
      killSwitch.transientOrdersChanged();
    }
    if (this.#isFresh || isHalting) return;
    const leftMs = Math.max(1, this.#lostMs + leaseMs - clock.monotonicMs());
    this.#deadline = timers.after(leftMs, () => this.#applyLease());
  }
}

/** Creates the order that halts a node until it has read the cluster's orders. */
export const unreadOrder = (atMs: number): HaltOrder =>
  ownOrder('the halt orders of the cluster have not been read yet', atMs);

const ownOrder = (reason: string, atMs: number): HaltOrder => ({
  id: LEASE,
  scope: { kind: 'all' },
  reach: 'local',
  reason,
  by: 'the node itself',
  atMs: Math.floor(atMs),
  signed: null,
});

const isShared = ({ order, release }: HaltRecord): boolean =>
  order ? order.reach === 'cluster' && order.signed !== null : release?.signed !== null;
