/**
 * A ledger stored in a journal. Concurrent orders are validated in sequence and written in one
 * append, and no caller gets a reply before that append is durable. The journal is the source of
 * truth: the tables are committed after it, and catch up or are rebuilt when they are opened.
 */
import {
  type Clock,
  failure,
  type Journal,
  type Json,
  type Replication,
  type Result,
  reasonOf,
  SkeinException,
  success,
  type Timers,
  valueIn,
} from '../../../contracts/index.ts';
import { unavailable } from '../../../store/index.ts';
import type { Order } from './orders.ts';
import { type Entry, LedgerState } from './postings.ts';
import { Tables, TablesDamaged } from './tables.ts';

export interface LedgerParts {
  /** The node that owns the ledger. */
  readonly keeper: string;
  readonly journal: Pick<Journal, 'append' | 'read'>;
  /** Undefined outside a cluster. */
  readonly replication?: Replication | undefined;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly timers: Pick<Timers, 'immediate'>;
  /** The database file for the tables. By default they are in memory. */
  readonly file?: string | undefined;
}

/** An account's balance and its latest entries, oldest first. */
export interface AccountStatement {
  readonly balance: string;
  readonly entries: readonly Entry[];
}

interface QueuedRequest {
  readonly isOrder: boolean;
  readonly work: (state: LedgerState) => Result<unknown>;
  readonly resolve: (answer: Result<unknown>) => void;
}

export const LEDGER_STREAM = 'ledger';
/**
 * A batch of this size blocks the thread for about 10 ms, or 50 ms if every order has a signature.
 */
const BATCH_SIZE = 250;
const WAITING_MAX = 100_000;
const CONFIRM_MS = 5_000;

/** The ledger of a node. No method rejects; each may fail as the journal does. */
export class Ledger {
  readonly #parts: LedgerParts;
  readonly #waiting: QueuedRequest[] = [];
  #state: LedgerState | undefined;
  #working: Promise<void> | undefined;
  #restores = 0;
  #isClosed = false;

  constructor(parts: LedgerParts) {
    this.#parts = parts;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Posts an order, with the results of `LedgerState.book`. After a journal failure it is unknown
   * whether the order was posted. After CLUSTER_UNAVAILABLE it is posted, but not replicated yet. A
   * retry is safe in both cases.
   */
  book(order: Order): Promise<Result<Entry | null>> {
    const { replication } = this.#parts;
    if (!replication) return this.#post(order);
    return this.#post(order).then(async (booked) => {
      // A repeated order waits too, because the first attempt may be what is not replicated.
      const confirmed = booked.ok ? await replication.confirm({ timeoutMs: CONFIRM_MS }) : booked;
      return confirmed.ok ? booked : confirmed;
    });
  }

  /** Posts an order without waiting for its replication. */
  #post(order: Order): Promise<Result<Entry | null>> {
    return this.#enqueue(true, (state) =>
      state.book(order, Math.floor(this.#parts.clock.wallMs())),
    );
  }

  /** Reads the durable state of the ledger. */
  read<T>(query: (state: LedgerState) => T): Promise<Result<T>> {
    return this.#enqueue(false, (state) => success(query(state)));
  }

  /** Returns the entries whose number is greater than `after`, in order. */
  async entries(after: number, limit = BATCH_SIZE): Promise<Result<readonly Entry[]>> {
    const page = await this.#parts.journal.read(LEDGER_STREAM, {
      afterStreamSequence: after,
      limit,
    });
    return page.ok ? success(page.value.map(({ body }) => body as unknown as Entry)) : page;
  }

  /**
   * `as` is the requesting tenant, which can see only its own account. Fails with
   * ACCOUNT_NOT_FOUND.
   */
  async statement(account: string, as?: string): Promise<Result<AccountStatement>> {
    const found = await this.read(({ tables }) => tables.get('account', account));
    if (!found.ok) return found;
    const isForeign = as !== undefined && account !== `tenant:${as}`;
    if (!found.value || isForeign) return failure('ACCOUNT_NOT_FOUND', { account });
    const entries: Entry[] = [];
    for (const number of found.value.recent) {
      const entry = await this.entries(number - 1, 1);
      if (!entry.ok) return entry;
      entries.push(...entry.value);
    }
    return success({ balance: found.value.balance, entries });
  }

  /** Releases the holds that have expired at `atMs`. */
  async releaseDue(atMs: number): Promise<void> {
    const open = await this.read(({ tables }) => tables.all('open'));
    const due = (open.ok ? open.value : []).filter(([, { untilMs }]) => untilMs < atMs);
    const note = 'the ledger owner stopped, or the hold expired, before the job was settled';
    await Promise.all(due.map(([job]) => this.#post({ kind: 'release', job, note })));
  }

  /** Completes the queued requests and rejects later ones. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#working;
    this.#drop();
  }

  #enqueue<T>(isOrder: boolean, work: (state: LedgerState) => Result<T>): Promise<Result<T>> {
    return new Promise((resolve) => {
      if (this.#isClosed) return resolve(unavailable('the ledger is closed'));
      if (this.#waiting.length >= WAITING_MAX)
        return resolve(unavailable(`${WAITING_MAX} orders are already queued for the ledger`));
      this.#waiting.push({ isOrder, work, resolve: resolve as QueuedRequest['resolve'] });
      this.#working ??= this.#work();
    });
  }

  async #work(): Promise<void> {
    while (this.#waiting.length > 0) {
      await this.#pause();
      const batch = this.#waiting.splice(0, BATCH_SIZE);
      try {
        await this.#processBatch(batch).catch((thrown) => {
          if (!(thrown instanceof TablesDamaged)) throw thrown;
          this.#drop();
          return this.#processBatch(batch);
        });
      } catch (thrown) {
        // The tables may disagree with the journal now, so they are reopened on the next request.
        this.#drop();
        const isTyped = thrown instanceof SkeinException;
        for (const { resolve } of batch)
          resolve(isTyped ? { ok: false, error: thrown.error } : unavailable(reasonOf(thrown)));
      }
    }
    this.#working = undefined;
  }

  async #processBatch(batch: readonly QueuedRequest[]): Promise<void> {
    const restores = this.#parts.replication?.restores ?? 0;
    if (restores !== this.#restores) this.#drop();
    this.#restores = restores;
    const state = this.#state ?? (await this.#open());
    for (const { isOrder, work, resolve } of batch) if (!isOrder) resolve(work(state));
    const expectedStreamSequence = state.head.count;
    const orders = batch.filter(({ isOrder }) => isOrder);
    const judged = orders.map(({ work, resolve }) => ({ answer: work(state), resolve }));
    const events = judged.flatMap(({ answer }) =>
      answer.ok && answer.value ? { type: 'booked', body: answer.value as Json } : [],
    );
    if (events.length > 0)
      valueIn(await this.#parts.journal.append(LEDGER_STREAM, events, { expectedStreamSequence }));
    for (const { answer, resolve } of judged) resolve(answer);
    state.tables.commit();
  }

  async #open(): Promise<LedgerState> {
    const state = new LedgerState(this.#parts.keeper, new Tables(this.#parts.file));
    this.#state = state;
    const { count, hash } = state.head;
    const matchesJournal =
      count === 0 || valueIn(await this.entries(count - 1, 1))[0]?.hash === hash;
    if (!matchesJournal) state.tables.clear();
    for (;;) {
      const entries = valueIn(await this.entries(state.head.count));
      if (entries.length === 0) return state;
      for (const entry of entries) {
        const reason = state.replay(entry);
        if (reason) valueIn(failure('BOOKS_REFUSED', { file: 'the journal', reason }));
      }
      state.tables.commit();
      await this.#pause();
    }
  }

  #drop(): void {
    this.#state?.tables.close();
    this.#state = undefined;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => void this.#parts.timers.immediate(resolve));
  }
}
