/**
 * Follows a bucket: the last write of each key first, then what comes, in the order of the stream. The server says each write on a subject of
 * NATS too; what was there before is asked for key by key. JetStream's consumers would do both, but whoever may make one may have the server
 * send anything anywhere, orders to delete the bucket included.
 *
 * It ends, and says so, as soon as anything may have been missed: a gap in the numbers, a server that does not answer, a connection that is
 * gone, a bucket that is another one or went back.
 */
import type { JetStreamManager, StoredMsg } from '@nats-io/jetstream';
import type { Msg, Subscription } from '@nats-io/transport-node';
import { reasonOf, type TimerHandle, type Timers } from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import type { Bucket } from './bucket.ts';

export interface BucketMessage {
  readonly seq: number;
  readonly subject: string;
  readonly data: Uint8Array;
  readonly headers: { readonly get: (name: string) => string } | undefined;
}

export interface FollowOptions {
  /** Of subjects: a prefix that ends with a whole part. */
  readonly prefix: string;
  readonly onMessage: (message: BucketMessage) => void;
  /** All that was there at the beginning has come. */
  readonly onCaughtUp: () => void;
  /** Nothing more comes; called once, but not after it was stopped. */
  readonly onEnd: (reason: string) => void;
}

export interface FeedOptions {
  readonly nats: Nats;
  readonly jsm: JetStreamManager;
  readonly bucket: Bucket;
  readonly timers: Timers;
}

/** Between looks at how far the bucket is. What was written by one look has come by the next, or was missed. */
const LOOK_MS = 1_000;
/** Messages that are asked for at once. */
const READ_AT_ONCE = 256;

/** Serves all who follow one bucket over one connection. */
export class BucketFeed {
  readonly #options: FeedOptions;
  #live: Promise<LiveWrites> | undefined;

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  /** Begins once the server has agreed. Rejects with what client or server said. @returns a function that stops it */
  async follow(options: FollowOptions): Promise<() => void> {
    const live = await this.#begun();
    const follower = new Follower(options, live.last);
    live.add(follower);
    void this.#readFor(follower, options, live);
    return () => {
      follower.stop();
      live.remove(follower);
    };
  }

  async #begun(): Promise<LiveWrites> {
    this.#live ??= LiveWrites.begin(this.#options, () => {
      this.#live = undefined;
    });
    const live = await this.#live;
    return live.isOver ? this.#begun() : live;
  }

  /** All that the bucket has. */
  async #readFor(follower: Follower, { prefix }: FollowOptions, live: LiveWrites): Promise<void> {
    const { jsm, bucket } = this.#options;
    try {
      const { state } = await jsm.streams.info(bucket.stream, { subjects_filter: `${prefix}>` });
      const found: BucketMessage[] = [];
      const subjects = Object.keys(state.subjects ?? {});
      for (let at = 0; at < subjects.length && !follower.isOver; at += READ_AT_ONCE) {
        const asked = subjects.slice(at, at + READ_AT_ONCE).map(async (subject) => {
          const stored = await jsm.streams.getMessage(bucket.stream, { last_by_subj: subject });
          if (stored) found.push(messageOf(stored));
        });
        await Promise.all(asked);
      }
      follower.begin(found, state.last_seq);
      follower.reached(live.last);
    } catch (thrown) {
      live.remove(follower);
      follower.end(reasonOf(thrown));
    }
  }
}

const messageOf = ({ seq, subject, data, header: headers }: StoredMsg): BucketMessage => ({
  seq,
  subject,
  data,
  headers,
});

/** What one who follows is told, and when. */
class Follower {
  readonly #options: FollowOptions;
  /** Writes up to this one are read; those after it are heard. */
  readonly #from: number;
  /** Heard while the others were read. */
  #waiting: BucketMessage[] | undefined = [];
  #caughtUpAt = Number.POSITIVE_INFINITY;
  isOver = false;

  constructor(options: FollowOptions, from: number) {
    this.#options = options;
    this.#from = from;
  }

  hear(message: BucketMessage): void {
    if (this.isOver || !message.subject.startsWith(this.#options.prefix)) return;
    if (this.#waiting) this.#waiting.push(message);
    else this.#options.onMessage(message);
  }

  /** `last`: of the bucket when it was looked at. */
  begin(found: readonly BucketMessage[], last: number): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    // A key that was written meanwhile is told when that write is heard.
    this.#caughtUpAt = found.reduce((most, { seq }) => Math.max(most, seq), last);
    const before = found.filter(({ seq }) => seq <= this.#from);
    for (const message of [...before.sort((a, b) => a.seq - b.seq), ...waiting]) this.hear(message);
  }

  /** All writes up to this one were heard. */
  reached(seq: number): void {
    if (this.isOver || seq < this.#caughtUpAt) return;
    this.#caughtUpAt = Number.POSITIVE_INFINITY;
    this.#options.onCaughtUp();
  }

  stop(): void {
    this.isOver = true;
  }

  end(reason: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#options.onEnd(reason);
  }
}

/** The writes of a bucket as they come, as long as none is missing. */
class LiveWrites {
  readonly #options: FeedOptions;
  readonly #onEnd: () => void;
  readonly #followers = new Set<Follower>();
  readonly #subscription: Subscription;
  readonly #forgetLost: () => void;
  /** Heard before it was known where the bucket stands. */
  #early: BucketMessage[] | undefined = [];
  #madeAt = '';
  /** As of the look before. */
  #due = 0;
  #looker: TimerHandle | undefined;
  isOver = false;
  /** The number of the last write that was heard. */
  last = 0;

  static async begin(options: FeedOptions, onEnd: () => void): Promise<LiveWrites> {
    const live = new LiveWrites(options, onEnd);
    try {
      // What is written from here on is heard.
      await options.nats.connection.flush();
      await live.#start();
      return live;
    } catch (thrown) {
      live.#end(reasonOf(thrown));
      throw thrown;
    }
  }

  private constructor(options: FeedOptions, onEnd: () => void) {
    const { nats, bucket } = options;
    this.#options = options;
    this.#onEnd = onEnd;
    this.#forgetLost = nats.onLost(() => this.#end('the connection is gone'));
    this.#subscription = nats.connection.subscribe(`${bucket.changesPrefix}>`, {
      callback: (error, message) => {
        if (error) this.#end(reasonOf(error));
        else this.#take(this.#changeIn(message));
      },
    });
  }

  add(follower: Follower): void {
    this.#followers.add(follower);
    if (this.isOver) follower.end('the connection is gone');
  }

  remove(follower: Follower): void {
    this.#followers.delete(follower);
    if (this.#followers.size === 0) this.#end('nobody follows');
  }

  async #start(): Promise<void> {
    const { created, state } = await this.#info();
    this.#madeAt = created;
    this.last = state.last_seq;
    this.#due = state.last_seq;
    const early = this.#early ?? [];
    this.#early = undefined;
    for (const message of early) this.#take(message);
    this.#lookLater();
  }

  #info() {
    const { jsm, bucket } = this.#options;
    return jsm.streams.info(bucket.stream);
  }

  #changeIn({ subject, data, headers }: Msg): BucketMessage {
    const { bucket } = this.#options;
    const key = subject.slice(bucket.changesPrefix.length);
    const seq = Number(headers?.get('Nats-Sequence'));
    return { seq, subject: `${bucket.subjectPrefix}${key}`, data, headers };
  }

  /** Each server of several may say the same write. */
  #take(message: BucketMessage): void {
    if (this.isOver) return;
    if (this.#early) return void this.#early.push(message);
    if (message.seq <= this.last) return;
    if (message.seq !== this.last + 1) return this.#end('something was missed');
    this.last = message.seq;
    for (const follower of [...this.#followers]) {
      follower.hear(message);
      follower.reached(this.last);
    }
  }

  #lookLater(): void {
    if (!this.isOver) this.#looker = this.#options.timers.after(LOOK_MS, () => void this.#look());
  }

  async #look(): Promise<void> {
    const { nats } = this.#options;
    try {
      const { created, state } = await this.#info();
      if (created !== this.#madeAt) this.#end('the bucket was made again');
      else if (state.last_seq < this.#due) this.#end('the bucket went back');
      else if (this.last < this.#due) this.#end('something was missed');
      this.#due = state.last_seq;
      this.#lookLater();
    } catch (thrown) {
      this.#end(nats.isConnected() ? reasonOf(thrown) : 'the connection is gone');
    }
  }

  #end(reason: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#looker?.cancel();
    this.#forgetLost();
    if (!this.#options.nats.connection.isClosed()) this.#subscription.unsubscribe();
    this.#onEnd();
    for (const follower of [...this.#followers]) follower.end(reason);
  }
}
