/**
 * Books on a journal. Orders that come together are judged one after the other and written in one append, and nobody hears an answer before that is
 * on the disk. The journal is the record: the tables are committed after it, and catch up with it or are made anew when they are opened.
 */
import {
  type Clock,
  failure,
  type Journal,
  type Json,
  type Result,
  reasonOf,
  SkeinException,
  success,
  type Timers,
  valueIn,
} from '../../../contracts/index.ts';
import { unavailable } from '../../../store/index.ts';
import type { Order } from './orders.ts';
import { Books, type Entry } from './postings.ts';
import { Tables, TablesDamaged } from './tables.ts';

export interface LedgerParts {
  /** The node whose books they are. */
  readonly keeper: string;
  readonly journal: Pick<Journal, 'append' | 'read'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly timers: Pick<Timers, 'immediate'>;
  /** For the tables; default: they are in memory. */
  readonly file?: string | undefined;
}

/** What an account has, and its last entries, oldest first. */
export interface AccountStatement {
  readonly balance: string;
  readonly entries: readonly Entry[];
}

interface Waiting {
  readonly isOrder: boolean;
  readonly work: (books: Books) => Result<unknown>;
  readonly resolve: (answer: Result<unknown>) => void;
}

const STREAM = 'ledger';
/** So many hold up the thread for some 10 ms, or 50 where each has a signature. */
const AT_ONCE = 250;
const WAITING_MAX = 100_000;

/** The accounts of a node. No method rejects; each may fail as the journal does. */
export class Ledger {
  readonly #parts: LedgerParts;
  readonly #waiting: Waiting[] = [];
  #books: Books | undefined;
  #working: Promise<void> | undefined;
  #isClosed = false;

  constructor(parts: LedgerParts) {
    this.#parts = parts;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Answers as `Books.book`. After a failure of the journal nobody knows whether it was booked: to order it again is safe. */
  book(order: Order): Promise<Result<Entry | null>> {
    return this.#inTurn(true, (books) => books.book(order, Math.floor(this.#parts.clock.wallMs())));
  }

  /** Looks at the books as they are on the disk. */
  read<T>(look: (books: Books) => T): Promise<Result<T>> {
    return this.#inTurn(false, (books) => success(look(books)));
  }

  /** Those after a number, in order. */
  async entries(after: number, limit = AT_ONCE): Promise<Result<readonly Entry[]>> {
    const page = await this.#parts.journal.read(STREAM, { afterStreamSequence: after, limit });
    return page.ok ? success(page.value.map(({ body }) => body as unknown as Entry)) : page;
  }

  /** `as`: the tenant who asks, for whom no account exists but its own. Failure: ACCOUNT_NOT_FOUND. */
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

  /** Gives back what is held for jobs whose time is over at `atMs`. */
  async releaseDue(atMs: number): Promise<void> {
    const open = await this.read(({ tables }) => tables.all('open'));
    const due = (open.ok ? open.value : []).filter(([, { untilMs }]) => untilMs < atMs);
    const note = 'its keeper ended, or its time was over, before it was settled';
    await Promise.all(due.map(([job]) => this.book({ kind: 'release', job, note })));
  }

  /** Answers whoever waits, and nobody after them. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#working;
    this.#drop();
  }

  #inTurn<T>(isOrder: boolean, work: (books: Books) => Result<T>): Promise<Result<T>> {
    return new Promise((resolve) => {
      if (this.#isClosed) return resolve(unavailable('it is closed'));
      if (this.#waiting.length >= WAITING_MAX)
        return resolve(unavailable(`${WAITING_MAX} orders wait for the books`));
      this.#waiting.push({ isOrder, work, resolve: resolve as Waiting['resolve'] });
      this.#working ??= this.#work();
    });
  }

  async #work(): Promise<void> {
    while (this.#waiting.length > 0) {
      await this.#pause();
      const batch = this.#waiting.splice(0, AT_ONCE);
      try {
        await this.#answer(batch).catch((thrown) => {
          if (!(thrown instanceof TablesDamaged)) throw thrown;
          this.#drop();
          return this.#answer(batch);
        });
      } catch (thrown) {
        // Only the journal knows what is booked now.
        this.#drop();
        const isTyped = thrown instanceof SkeinException;
        for (const { resolve } of batch)
          resolve(isTyped ? { ok: false, error: thrown.error } : unavailable(reasonOf(thrown)));
      }
    }
    this.#working = undefined;
  }

  async #answer(batch: readonly Waiting[]): Promise<void> {
    const books = this.#books ?? (await this.#open());
    for (const { isOrder, work, resolve } of batch) if (!isOrder) resolve(work(books));
    const expectedStreamSequence = books.head.count;
    const orders = batch.filter(({ isOrder }) => isOrder);
    const judged = orders.map(({ work, resolve }) => ({ answer: work(books), resolve }));
    const events = judged.flatMap(({ answer }) =>
      answer.ok && answer.value ? { type: 'booked', body: answer.value as Json } : [],
    );
    if (events.length > 0)
      valueIn(await this.#parts.journal.append(STREAM, events, { expectedStreamSequence }));
    for (const { answer, resolve } of judged) resolve(answer);
    books.tables.commit();
  }

  async #open(): Promise<Books> {
    const books = new Books(this.#parts.keeper, new Tables(this.#parts.file));
    this.#books = books;
    const { count, hash } = books.head;
    const isOfJournal = count === 0 || valueIn(await this.entries(count - 1, 1))[0]?.hash === hash;
    if (!isOfJournal) books.tables.clear();
    for (;;) {
      const entries = valueIn(await this.entries(books.head.count));
      if (entries.length === 0) return books;
      for (const entry of entries) {
        const reason = books.replay(entry);
        if (reason) valueIn(failure('BOOKS_REFUSED', { file: 'the journal', reason }));
      }
      books.tables.commit();
      await this.#pause();
    }
  }

  #drop(): void {
    this.#books?.tables.close();
    this.#books = undefined;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => void this.#parts.timers.immediate(resolve));
  }
}
