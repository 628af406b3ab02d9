/**
 * Follows a bucket: first the last write of each key, then new writes in stream order. Existing
 * keys are fetched one by one, and new writes arrive on the server's republish subject. A JetStream
 * consumer would do both, but a client that may create consumers can make the server send anything
 * to any subject, including a request to delete the bucket.
 *
 * The feed ends, and reports it, as soon as it may have missed a write: on a sequence gap, a server
 * timeout, a lost connection, or a bucket that was recreated or rolled back.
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
  /** A subject prefix that ends at a token boundary. */
  readonly prefix: string;
  readonly onMessage: (message: BucketMessage) => void;
  /** Called once all keys that existed at the start have been delivered. */
  readonly onCaughtUp: () => void;
  /** Called once when the feed ends, unless the caller stopped it. */
  readonly onEnd: (reason: string) => void;
}

export interface FeedOptions {
  readonly nats: Nats;
  readonly jsm: JetStreamManager;
  readonly bucket: Bucket;
  readonly timers: Timers;
}

/**
 * How often the bucket's last sequence is polled. A write seen by one poll must have arrived by the
 * next, or it was missed.
 */
const POLL_MS = 1_000;
/** How many messages are fetched concurrently. */
const READ_CONCURRENCY = 256;
/** How many messages of a snapshot are delivered before yielding to the event loop. */
const DELIVERY_BATCH_SIZE = 1_000;

/** Shares one subscription among all followers of a bucket on one connection. */
export class BucketFeed {
  readonly #options: FeedOptions;
  #live: Promise<LiveWrites> | undefined;

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  /**
   * Starts following once the server has confirmed the subscription, and returns a function that
   * stops. Rejects with the client or server error.
   */
  async follow(options: FollowOptions): Promise<() => void> {
    const live = await this.#liveWrites();
    const follower = new Follower(options, live.last);
    live.add(follower);
    void this.#readSnapshot(follower, options, live);
    return () => {
      follower.stop();
      live.remove(follower);
    };
  }

  async #liveWrites(): Promise<LiveWrites> {
    this.#live ??= LiveWrites.begin(this.#options, () => {
      this.#live = undefined;
    });
    const live = await this.#live;
    return live.hasEnded ? this.#liveWrites() : live;
  }

  /** Fetches the existing keys for a new follower. */
  async #readSnapshot(
    follower: Follower,
    { prefix }: FollowOptions,
    live: LiveWrites,
  ): Promise<void> {
    const { jsm, bucket, timers } = this.#options;
    try {
      const { state } = await jsm.streams.info(bucket.stream, { subjects_filter: `${prefix}>` });
      const found: BucketMessage[] = [];
      const subjects = Object.keys(state.subjects ?? {});
      for (let at = 0; at < subjects.length && !follower.hasEnded; at += READ_CONCURRENCY) {
        const requests = subjects.slice(at, at + READ_CONCURRENCY).map(async (subject) => {
          const stored = await jsm.streams.getMessage(bucket.stream, { last_by_subj: subject });
          if (stored) found.push(messageOf(stored));
        });
        await Promise.all(requests);
      }
      await follower.begin(found, state.last_seq, timers);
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

/** Merges the snapshot and the live writes, in order, for one follower. */
class Follower {
  readonly #options: FollowOptions;
  /** Writes up to this sequence come from the snapshot, and later ones from the subscription. */
  readonly #from: number;
  /** Live writes that arrived while the snapshot was being fetched. */
  #waiting: BucketMessage[] | undefined = [];
  #caughtUpAt = Number.POSITIVE_INFINITY;
  hasEnded = false;

  constructor(options: FollowOptions, from: number) {
    this.#options = options;
    this.#from = from;
  }

  receive(message: BucketMessage): void {
    if (this.hasEnded || !message.subject.startsWith(this.#options.prefix)) return;
    if (this.#waiting) this.#waiting.push(message);
    else this.#options.onMessage(message);
  }

  /** Delivers the snapshot. `last` is the bucket's last sequence when its keys were listed. */
  async begin(found: readonly BucketMessage[], last: number, timers: Timers): Promise<void> {
    const before = found.filter(({ seq }) => seq <= this.#from).sort((a, b) => a.seq - b.seq);
    for (const [at, message] of before.entries()) {
      if (at > 0 && at % DELIVERY_BATCH_SIZE === 0)
        await new Promise<void>((resolve) => timers.immediate(resolve));
      if (this.hasEnded) return;
      this.#options.onMessage(message);
    }
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    // A key written during the snapshot is delivered when its live write arrives.
    this.#caughtUpAt = found.reduce((most, { seq }) => Math.max(most, seq), last);
    for (const message of waiting) this.receive(message);
  }

  /** Records that all writes up to `seq` have arrived. */
  reached(seq: number): void {
    if (this.hasEnded || seq < this.#caughtUpAt) return;
    this.#caughtUpAt = Number.POSITIVE_INFINITY;
    this.#options.onCaughtUp();
  }

  stop(): void {
    this.hasEnded = true;
  }

  end(reason: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#options.onEnd(reason);
  }
}

/** The live writes of a bucket. It ends at the first gap. */
class LiveWrites {
  readonly #options: FeedOptions;
  readonly #onEnd: () => void;
  readonly #followers = new Set<Follower>();
  readonly #subscription: Subscription;
  readonly #removeLostListener: () => void;
  /** Writes that arrived before the bucket's last sequence was known. */
  #early: BucketMessage[] | undefined = [];
  #createdAt = '';
  /** The bucket's last sequence at the previous poll. */
  #due = 0;
  #pollTimer: TimerHandle | undefined;
  hasEnded = false;
  /** The sequence of the last write received. */
  last = 0;

  static async begin(options: FeedOptions, onEnd: () => void): Promise<LiveWrites> {
    const live = new LiveWrites(options, onEnd);
    try {
      // The flush confirms the subscription, so all later writes are received.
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
    this.#removeLostListener = nats.onLost(() => this.#end('the connection was lost'));
    this.#subscription = nats.connection.subscribe(`${bucket.changesPrefix}>`, {
      callback: (error, message) => {
        if (error) this.#end(reasonOf(error));
        else this.#receive(this.#changeIn(message));
      },
    });
  }

  add(follower: Follower): void {
    this.#followers.add(follower);
    if (this.hasEnded) follower.end('the connection was lost');
  }

  remove(follower: Follower): void {
    this.#followers.delete(follower);
    if (this.#followers.size === 0) this.#end('the feed has no followers');
  }

  async #start(): Promise<void> {
    const { created, state } = await this.#info();
    this.#createdAt = created;
    this.last = state.last_seq;
    this.#due = state.last_seq;
    const early = this.#early ?? [];
    this.#early = undefined;
    for (const message of early) this.#receive(message);
    this.#schedulePoll();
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

  /** Each server of a NATS cluster may republish the same write, so duplicates are dropped. */
  #receive(message: BucketMessage): void {
    if (this.hasEnded) return;
    if (this.#early) return void this.#early.push(message);
    if (message.seq <= this.last) return;
    if (message.seq !== this.last + 1) return this.#end('a write was missed');
    this.last = message.seq;
    for (const follower of [...this.#followers]) {
      follower.receive(message);
      follower.reached(this.last);
    }
  }

  #schedulePoll(): void {
    if (!this.hasEnded)
      this.#pollTimer = this.#options.timers.after(POLL_MS, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    const { nats } = this.#options;
    try {
      const { created, state } = await this.#info();
      if (created !== this.#createdAt) this.#end('the bucket was recreated');
      else if (state.last_seq < this.#due) this.#end('the bucket was rolled back');
      else if (this.last < this.#due) this.#end('a write was missed');
      this.#due = state.last_seq;
      this.#schedulePoll();
    } catch (thrown) {
      this.#end(nats.isConnected() ? reasonOf(thrown) : 'the connection was lost');
    }
  }

  #end(reason: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#pollTimer?.cancel();
    this.#removeLostListener();
    if (!this.#options.nats.connection.isClosed()) this.#subscription.unsubscribe();
    this.#onEnd();
    for (const follower of [...this.#followers]) follower.end(reason);
  }
}
