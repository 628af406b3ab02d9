/**
 * Writes the changes of one activation in order, one write at a time. Changes that arrive during a
 * write share the next one, because each replaces the whole record.
 */
import { type Result, success } from '../../contracts/index.ts';
import type { StateSnapshot } from './actor-record.ts';
import type { Reminder } from './reminders.ts';

/** An actor's data after a turn. */
export interface ActorData {
  readonly snapshot: StateSnapshot;
  readonly reminders: readonly Reminder[];
}

export interface CommitsParts {
  readonly write: (data: ActorData, before: ActorData) => Promise<Result<void>>;
  /** Called after each write. After a failure, `latest` is the durable data again. */
  readonly onWritten: (result: Result<void>) => void;
}

const DURABLE = Promise.resolve(success(undefined));

export class Commits {
  readonly #parts: CommitsParts;
  #durable: ActorData;
  #latest: ActorData;
  #writing: Promise<Result<void>> | undefined;
  #next: PromiseWithResolvers<Result<void>> | undefined;
  /** The most recent failure. A turn during which it changes has built on data that was rolled back. */
  failure: Result<never> | undefined;

  constructor(stored: ActorData, parts: CommitsParts) {
    this.#durable = stored;
    this.#latest = stored;
    this.#parts = parts;
  }

  /** The data after the last turn, which may not be durable yet. */
  get latest(): ActorData {
    return this.#latest;
  }

  get isWriting(): boolean {
    return this.#writing !== undefined;
  }

  /** Settles when `latest` is durable, or has been rolled back. */
  settled(): Promise<Result<void>> {
    return this.#next?.promise ?? this.#writing ?? DURABLE;
  }

  /** Makes `data` the latest, and settles like `settled`. Unchanged data is not written. */
  add(data: ActorData): Promise<Result<void>> {
    if (data.snapshot.text === this.#latest.snapshot.text) return this.settled();
    this.#latest = data;
    this.#next ??= Promise.withResolvers();
    const { promise } = this.#next;
    if (!this.#writing) void this.#flush();
    return promise;
  }

  async #flush(): Promise<void> {
    for (let group = this.#takeNext(); group; group = this.#takeNext()) {
      const data = this.#latest;
      this.#writing = group.promise;
      const written = await this.#parts.write(data, this.#durable);
      group.resolve(written);
      if (written.ok) this.#durable = data;
      else {
        this.#latest = this.#durable;
        this.failure = written;
        this.#takeNext()?.resolve(written);
      }
      this.#parts.onWritten(written);
    }
    this.#writing = undefined;
  }

  #takeNext(): PromiseWithResolvers<Result<void>> | undefined {
    const next = this.#next;
    this.#next = undefined;
    return next;
  }
}
