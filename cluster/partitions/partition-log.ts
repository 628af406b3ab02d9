/**
 * The log of one partition, as its owner reads and writes it. Every append names the sequence of
 * the record before it. A new owner first appends a claim, after which the appends of any earlier
 * owner fail. Safety therefore depends on neither leases nor clocks.
 */
import {
  failure,
  type LogRecord,
  type LogStore,
  type Ports,
  type Result,
  sleep,
  success,
} from '../../contracts/index.ts';
import { readRecords } from '../../store/index.ts';

/** The fields that every record has. */
interface Envelope {
  /** Lets a writer whose reply was lost recognise its own record. */
  readonly id: string;
  /** The sequence of the previous record. */
  readonly after: number;
}

/** A parsed record with its position and size. */
export interface ReadRecord<Body> {
  readonly sequence: number;
  readonly bytes: number;
  readonly body: Envelope & Partial<Body>;
}

const RETRY_MS = 250;
const ID_BYTES = 9;

const parse = <Body>({ bytes }: LogRecord): (Envelope & Partial<Body>) | undefined =>
  bytes && JSON.parse(Buffer.from(bytes).toString());

/** Leaves out the records that cannot be decrypted. */
export const parseRecords = <Body>(records: readonly LogRecord[]): readonly ReadRecord<Body>[] =>
  records.flatMap((record) => {
    const body = parse<Body>(record);
    return body ? { sequence: record.sequence, bytes: record.bytes?.byteLength ?? 0, body } : [];
  });

/**
 * Returns the first record after a sequence, without claiming the log. `body` is undefined if the
 * record cannot be decrypted. Fails with STATE_UNAVAILABLE.
 */
export async function readRecord<Body>(
  store: LogStore,
  log: number | string,
  after: number,
): Promise<Result<(Partial<ReadRecord<Body>> & Pick<LogRecord, 'sequence'>) | undefined>> {
  const next = await store.next(String(log), after);
  if (!next.ok || !next.value) return next.ok ? success(undefined) : next;
  const { sequence, bytes } = next.value;
  const body = parse<Body>(next.value);
  return success(body ? { sequence, bytes: bytes?.byteLength ?? 0, body } : { sequence });
}

export class PartitionLog {
  readonly #store: LogStore;
  readonly #partition: number;
  readonly #name: string;
  readonly #ports: Ports;
  readonly #writer: string;
  #written = 0;
  #sequence = 0;
  #isClosed = false;
  /** Set while the store may have lost records. It reuses their sequences, which then fence nothing. */
  #isDoubted = false;
  #turn: Promise<unknown> = Promise.resolve();
  /** Why the current append is being retried, if it is. */
  problem: string | undefined;

  constructor(store: LogStore, partition: number, ports: Ports, name = String(partition)) {
    this.#store = store;
    this.#partition = partition;
    this.#name = name;
    this.#ports = ports;
    this.#writer = Buffer.from(ports.random.bytes(ID_BYTES)).toString('base64url');
  }

  /**
   * Fences off earlier owners, and returns all records up to and including the claim. Fails with
   * PARTITION_MOVED or STATE_UNAVAILABLE.
   */
  async claim<Body>(node: string): Promise<Result<readonly ReadRecord<Body>[]>> {
    const last = await this.#store.last(this.#name);
    if (!last.ok) return last;
    const claimed = await this.claimAfter(
      last.value?.sequence ?? 0,
      `"claim":${JSON.stringify(node)}`,
    );
    if (!claimed.ok) return claimed;
    if (!last.value) return success([]);
    const read = await readRecords(this.#store, { log: this.#name, after: 0, upTo: claimed.value });
    if (!read.ok) return read;
    // A stream leader that has just been elected may not have the claim yet.
    if (read.value.at(-1)?.sequence !== claimed.value) return this.#moved();
    return success(parseRecords<Body>(read.value));
  }

  /** Appends this owner's first record, provided that the log still ends at `sequence`. Fails like `append`. */
  claimAfter(sequence: number, members: string): Promise<Result<number>> {
    this.#sequence = sequence;
    return this.append(members);
  }

  /** The sequence of the last record that this owner wrote. */
  get sequence(): number {
    return this.#sequence;
  }

  /**
   * Appends a record, given as the members of a JSON object, and returns its sequence. It is retried
   * for as long as the store is unavailable or full. Fails with PARTITION_MOVED if the log was closed
   * or has another writer; the record may have been appended nevertheless.
   */
  append(members: string): Promise<Result<number>> {
    return this.#inTurn(() => this.#append(members));
  }

  /** Returns whether the log still ends with this owner's last record. Fails with STATE_UNAVAILABLE. */
  isCurrent(): Promise<Result<boolean>> {
    return this.#inTurn(async () => {
      const last = await this.#store.last(this.#name);
      if (!last.ok) return last;
      const id = last.value && parse(last.value)?.id;
      return success(id === `${this.#writer}.${this.#written}`);
    });
  }

  /** Deletes the records up to and including a sequence. */
  trim(upTo: number): Promise<Result<void>> {
    return this.#store.trim(this.#name, upTo + 1);
  }

  /** Makes the next append check that the log still ends with this owner's last record. */
  distrust(): void {
    this.#isDoubted = true;
  }

  /** Makes pending and later appends fail. */
  close(): void {
    this.#isClosed = true;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done;
    return done;
  }

  async #append(members: string): Promise<Result<number>> {
    const id = `${this.#writer}.${++this.#written}`;
    const after = this.#sequence;
    const bytes = Buffer.from(`{"id":"${id}","after":${after},${members}}`);
    while (!this.#isClosed) {
      let appended = this.#isDoubted ? await this.#checkEnd(id) : undefined;
      appended ??= await this.#store.append(this.#name, bytes, after);
      if (!appended.ok && appended.error.code === 'JOURNAL_CONFLICT')
        appended = await this.#afterConflict(id, appended);
      if (appended.ok) {
        this.problem = undefined;
        this.#sequence = appended.value;
        return appended;
      }
      if (appended.error.code === 'PARTITION_MOVED') break;
      this.problem = appended.error.message;
      this.#isDoubted = true;
      await sleep(this.#ports.timers, RETRY_MS);
    }
    this.#isClosed = true;
    return this.#moved();
  }

  /** Returns the result of an append if the log's last record decides it, and undefined if it may be sent. */
  async #checkEnd(id: string): Promise<Result<number> | undefined> {
    this.#isDoubted = false;
    // A claim may follow any record.
    if (this.#written === 1) return undefined;
    const last = await this.#store.last(this.#name);
    if (!last.ok) return last;
    const found = last.value && parse(last.value)?.id;
    if (last.value && found === id) return success(last.value.sequence);
    return found === `${this.#writer}.${this.#written - 1}` ? undefined : this.#moved();
  }

  /** The conflicting record may be an earlier try of the same append, whose reply was lost. */
  async #afterConflict(id: string, conflict: Result<number>): Promise<Result<number>> {
    const last = await this.#store.last(this.#name);
    if (!last.ok) return last;
    const found = last.value && parse(last.value)?.id;
    if (last.value && found === id) return success(last.value.sequence);
    // A leader that has just been elected may not serve the conflicting record yet.
    return (last.value?.sequence ?? 0) === this.#sequence ? conflict : this.#moved();
  }

  #moved(): Result<never> {
    return failure('PARTITION_MOVED', { partition: this.#partition });
  }
}
