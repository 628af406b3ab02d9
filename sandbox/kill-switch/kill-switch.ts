/**
 * A node's kill switch. An order takes effect immediately. It is acknowledged once it is on disk
 * and everything it covers has stopped. Repeating an order returns the same acknowledgement.
 */

import { hash } from 'node:crypto';
import {
  type Clock,
  canonicalJson,
  checkIdempotencyKey,
  failure,
  type Json,
  keyReused,
  type Log,
  type Random,
  type Result,
  type SkeinError,
  sleep,
  success,
  type Timers,
} from '../../contracts/index.ts';
import type { NodeKey } from '../../transport/index.ts';
import {
  activeOrders,
  expiredRecordIds,
  type HaltCheck,
  type HaltRecords,
  haltedError,
  orderCovering,
  withRecord,
} from './active-orders.ts';
import { describeScope } from './describe-scope.ts';
import { type HaltReceipt, type Stopped, signReceipt } from './halt-acknowledgement.ts';
import { HaltFolder } from './halt-folder.ts';
import {
  checkScope,
  DAMAGED,
  type HaltOrder,
  type HaltRecord,
  type HaltScope,
  isFormatOrder,
  signOrder,
  signRelease,
} from './halt-order.ts';

export interface KillSwitchOptions {
  readonly key: NodeKey;
  /** If undefined, orders are not persisted. */
  readonly dataDir: string | undefined;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  /** Appends to the node's audit stream. */
  readonly audit: (event: { readonly type: string; readonly body: Json }) => void;
  /** Stops all halted work on every thread. Fails if any thread does not confirm. */
  readonly stop: () => Promise<Result<Stopped>>;
}

/** An operator's request for a halt order. */
export interface HaltRequest extends Pick<HaltOrder, 'scope' | 'reach' | 'reason' | 'by'> {
  /** Defaults to a new ID. Supplying one lets the same order be sent to several nodes. */
  readonly id?: string;
  /**
   * Issues at most one order for this key, which replaces `id`. A repeat returns that order, and does
   * not halt again if it has been released. Another scope, reach or reason fails with
   * IDEMPOTENCY_KEY_REUSED.
   */
  readonly idempotencyKey?: string;
}

/**
 * How many released orders are retained. Replaying an older order halts the node again, which fails
 * safe.
 */
const RELEASED_KEPT = 200;
/** The maximum number of active orders. */
const ACTIVE_MAX = 200;
const POLL_MS = 250;
const RETRY_MS = 100;

const effectOf = ({ scope, reach, reason }: HaltRequest): string =>
  canonicalJson({ scope, reach, reason });

/** Holds a node's halt orders and enforces them. */
export class KillSwitch {
  readonly #options: KillSwitchOptions;
  readonly #folder: HaltFolder | undefined;
  readonly #receipts = new Map<string, Promise<HaltReceipt>>();
  readonly #listeners = new Set<(record: HaltRecord | undefined) => void>();
  #records: HaltRecords = new Map();
  #damage: readonly HaltOrder[] = [];
  #leaseOrder: () => HaltOrder | undefined = () => undefined;
  #isClosed = false;

  /** Loads the persisted orders, which `judge` enforces from then on. */
  constructor(options: KillSwitchOptions) {
    this.#options = options;
    this.#folder = options.dataDir === undefined ? undefined : new HaltFolder(options.dataDir);
    const content = this.#folder?.read();
    for (const record of content?.records ?? []) this.#records = withRecord(this.#records, record);
    this.#damage = content?.damage ?? [];
    for (const { id, reason } of this.standing())
      options.log.warn('node starting under a halt order', { order: id, reason });
  }

  /** Returns HALTED if an active order covers the subject. Callers check on every use. */
  readonly judge: HaltCheck = (subject) => {
    const order = orderCovering(this.standing(), subject, this.#options.key.id);
    return order && haltedError(order);
  };

  /** Returns all active orders, including transient ones. */
  standing(): readonly HaltOrder[] {
    const passing = this.#leaseOrder();
    return [...(passing ? [passing] : []), ...this.#damage, ...activeOrders(this.#records)];
  }

  /**
   * Returns the transient orders, which no operator issued and which last only as long as their
   * cause.
   */
  passing(): readonly HaltOrder[] {
    const passing = this.#leaseOrder();
    return [...(passing ? [passing] : []), ...this.#damage];
  }

  records(): readonly HaltRecord[] {
    return [...this.#records.values()];
  }

  /**
   * Subscribes to new records. The listener receives undefined when a transient order starts or
   * ends.
   */
  onChange(listener: (record: HaltRecord | undefined) => void): void {
    this.#listeners.add(listener);
  }

  /**
   * Polls the folder until `close`, because the CLI writes orders there when the node does not
   * respond.
   */
  watchFolder(): void {
    const poll = (): void => {
      if (this.#isClosed) return;
      const content = this.#folder?.changed();
      for (const record of content?.records ?? []) {
        if (withRecord(this.#records, record) !== this.#records) void this.take(record);
      }
      if (content && content.damage.length !== this.#damage.length) {
        this.#damage = content.damage;
        this.transientOrdersChanged();
      }
      this.#options.timers.after(POLL_MS, poll);
    };
    if (this.#folder) this.#options.timers.after(POLL_MS, poll);
  }

  /** Registers the source of the lease order, which is active whenever `order` returns one. */
  lease(order: () => HaltOrder | undefined): void {
    this.#leaseOrder = order;
  }

  /** Applies a change in the transient orders, without operator action. */
  transientOrdersChanged(): void {
    const [order] = this.passing();
    const { log } = this.#options;
    if (order) log.error('node halted itself', { order: order.id, reason: order.reason });
    else log.warn('self-imposed halt lifted');
    this.#audit('halt.passing', { standing: order?.id ?? null, reason: order?.reason ?? null });
    this.#notify(undefined);
    void this.#options.stop();
  }

  /**
   * Creates an order signed by this node, or returns the record of a repeated key. Fails with
   * OVERLOADED, ARGUMENT_INVALID or IDEMPOTENCY_KEY_REUSED.
   */
  order({ idempotencyKey: key, ...request }: HaltRequest): Result<HaltRecord> {
    const scope = checkScope(request.scope);
    if (!scope.ok) {
      const expected = "{ kind: 'all' }, or the kind node, skill or tenant with a name";
      return failure('ARGUMENT_INVALID', {
        argument: 'scope',
        found: scope.mismatch.found,
        expected,
      });
    }
    if (key === undefined) return this.#newOrder(request);
    const invalid = checkIdempotencyKey(key);
    if (invalid) return invalid;
    // Every node derives the same ID, so orders that race on several nodes merge into one.
    const id = `h-${hash('sha256', `halt ${key}`).slice(0, 16)}`;
    const known = this.#records.get(id);
    if (!known?.order) return this.#newOrder({ ...request, id });
    return effectOf(known.order) === effectOf(request) ? success(known) : keyReused(key);
  }

  #newOrder(request: HaltRequest): Result<HaltRecord> {
    if (activeOrders(this.#records).length >= ACTIVE_MAX)
      return failure('OVERLOADED', { reason: `${ACTIVE_MAX} halt orders are already active` });
    const order = signOrder({ ...this.#head(), ...request }, this.#options.key);
    return success({ id: order.id, order, release: null });
  }

  /** Returns a copy of an order, signed by this node. It is dated later, so a node that has the original keeps that. */
  reissue({ signed: _, ...order }: HaltOrder): HaltOrder {
    const { clock, key } = this.#options;
    const atMs = Math.max(order.atMs + 1, Math.floor(clock.wallMs()));
    return signOrder({ ...order, atMs }, key);
  }

  /**
   * Creates a release signed by this node. Fails with ARGUMENT_INVALID if no such order is active
   * here.
   */
  release(
    id: string,
    statement: Pick<HaltOrder, 'reason' | 'by'>,
  ): Result<HaltRecord | { readonly setAside: string }> {
    if (isFormatOrder(id)) {
      const expected = 'an order of an operator. This one ends when the node is upgraded';
      return failure('ARGUMENT_INVALID', { argument: 'order', found: id.slice(0, 100), expected });
    }
    if (id.startsWith(DAMAGED) && this.#folder?.quarantine(id)) {
      this.#damage = this.#folder.read().damage;
      this.transientOrdersChanged();
      return success({ setAside: id });
    }
    const known = this.#records.get(id);
    if (known?.order && !known.release) {
      const head = { ...this.#head(), id, reason: statement.reason, by: statement.by };
      return success({ ...known, release: signRelease(head, this.#options.key) });
    }
    const expected = `one of ${activeOrders(this.#records)
      .map((order) => order.id)
      .join(', ')}`;
    return failure('ARGUMENT_INVALID', {
      argument: 'order',
      found: id.slice(0, 100),
      expected:
        expected === 'one of ' ? 'an active halt order, but there is none to release' : expected,
    });
  }

  /**
   * Applies a verified record, which takes effect before this returns, and resolves with the
   * acknowledgement once it is enforced and on disk. The promise stays pending while a thread does
   * not stop or the write fails.
   */
  take(record: HaltRecord): Promise<HaltReceipt> {
    const arrivedMs = this.#options.clock.monotonicMs();
    const before = this.#records;
    this.#records = withRecord(before, record);
    const merged = this.#records.get(record.id) as HaltRecord;
    const act = merged.release ? 'release' : 'halt';
    const known = this.#receipts.get(`${act} ${record.id}`);
    if (known && this.#records === before) return known;
    if (this.#records !== before) this.#note(merged, act);
    const receipt = this.#apply(merged, act, arrivedMs);
    this.#receipts.set(`${act} ${record.id}`, receipt);
    return receipt;
  }

  close(): void {
    this.#isClosed = true;
  }

  #head() {
    const { random, clock } = this.#options;
    const id = `h-${Buffer.from(random.bytes(8)).toString('hex')}`;
    return { id, atMs: Math.floor(clock.wallMs()) };
  }

  #note(record: HaltRecord, act: 'halt' | 'release'): void {
    const { order, release } = record;
    const statement = act === 'halt' ? order : release;
    const scope = order ? describeScope(order.scope) : 'unknown';
    const { id, reason, by } = statement ?? { ...record, reason: '', by: '' };
    this.#options.log.warn(act === 'halt' ? 'halt ordered by an operator' : 'halt order released', {
      order: id,
      scope,
      reason,
      by,
    });
    this.#audit(act === 'halt' ? 'halt.ordered' : 'halt.released', record, order?.scope);
    this.#notify(record);
  }

  async #apply(
    record: HaltRecord,
    act: 'halt' | 'release',
    arrivedMs: number,
  ): Promise<HaltReceipt> {
    const { clock, key } = this.#options;
    const stopping = this.#stop();
    // Yield first, so that threads receive the order before the synchronous disk write blocks this
    // one.
    await this.#pause();
    const kept = this.#persist(record);
    const [stopped] = await Promise.all([stopping, kept]);
    const receipt = signReceipt(
      {
        order: record.id,
        act,
        atMs: Math.floor(clock.wallMs()),
        elapsedMs: Math.round((clock.monotonicMs() - arrivedMs) * 10) / 10,
        stopped,
      },
      key,
    );
    this.#audit('halt.confirmed', receipt, record.order?.scope);
    return receipt;
  }

  /**
   * Retries until all threads confirm. A dead thread is restarted, and a hung one is terminated by
   * its supervisor.
   */
  async #stop(): Promise<Stopped> {
    for (;;) {
      const stopped = await this.#options.stop();
      if (stopped.ok) return stopped.value;
      this.#warn('thread has not confirmed the halt', stopped.error);
      await this.#retryDelay(RETRY_MS);
    }
  }

  async #persist(record: HaltRecord): Promise<void> {
    for (;;) {
      const kept = this.#folder ? this.#folder.keep(record) : success(undefined);
      if (kept.ok) break;
      this.#warn('halt order could not be persisted', kept.error);
      await this.#retryDelay(POLL_MS);
    }
    for (const id of expiredRecordIds(this.#records, RELEASED_KEPT)) {
      const records = new Map(this.#records);
      records.delete(id);
      this.#records = records;
      this.#receipts.delete(`halt ${id}`);
      this.#receipts.delete(`release ${id}`);
      this.#folder?.forget(id);
    }
  }

  #warn(message: string, { code, message: reason }: SkeinError): void {
    if (!this.#isClosed) this.#options.log.error(message, { code, reason });
  }

  #audit(type: string, facts: object, scope?: HaltScope): void {
    const tenant = scope?.kind === 'tenant' && { tenant: scope.name };
    this.#options.audit({ type, body: { ...facts, ...tenant } as Json });
  }

  #notify(record: HaltRecord | undefined): void {
    for (const listener of this.#listeners) listener(record);
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#options.timers.immediate(resolve));
  }

  async #retryDelay(delayMs: number): Promise<void> {
    if (this.#isClosed) await new Promise(() => undefined);
    await sleep(this.#options.timers, delayMs);
  }
}
