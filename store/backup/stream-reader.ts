/** Reads streams for a backup, and waits while NATS restarts or elects a leader. */
import {
  JetStreamApiCodes,
  JetStreamApiError,
  type JetStreamManager,
  jetstreamManager,
  type MsgRequest,
  type StoredMsg,
  type StreamInfo,
} from '@nats-io/jetstream';
import { delay, errors, type NatsConnection } from '@nats-io/transport-node';
import { type Clock, reasonOf } from '../../contracts/index.ts';
import { watchingElections } from '../jetstream/elections.ts';

/** The timeout of one request of a backup or a restore, which nobody is waiting for. */
export const BULK_TIMEOUT_MS = 30_000;
/** A stream without a leader never answers, so the timeout starts at this and grows. */
const FIRST_TIMEOUT_MS = 4_000;
const PATIENCE_MS = 120_000;
const RETRY_MS = 500;

/** Methods throw the error of the NATS client if it cannot pass, or once it has lasted two minutes. */
export class StreamReader {
  readonly #connection: NatsConnection;
  readonly #clock: Clock;
  readonly #onWait: (text: string) => void;
  /** The highest last sequence that each stream has reported. */
  readonly #ends = new Map<string, number>();

  /** `onWait` may throw to cancel. */
  constructor(connection: NatsConnection, clock: Clock, onWait: (text: string) => void) {
    this.#connection = watchingElections(connection);
    this.#clock = clock;
    this.#onWait = onWait;
  }

  /** Repeats a request that is safe to repeat. */
  async ask<T>(request: (jsm: JetStreamManager) => Promise<T>): Promise<T> {
    const untilMs = this.#clock.monotonicMs() + PATIENCE_MS;
    for (let timeout = FIRST_TIMEOUT_MS; ; await delay(RETRY_MS)) {
      try {
        return await request(
          await jetstreamManager(this.#connection, { timeout, checkAPI: false }),
        );
      } catch (thrown) {
        if (!this.#mayPass(thrown) || this.#clock.monotonicMs() > untilMs) throw thrown;
        if (thrown instanceof errors.TimeoutError) timeout = Math.min(2 * timeout, BULK_TIMEOUT_MS);
        this.#onWait(`waiting for NATS: ${reasonOf(thrown)}`);
      }
    }
  }

  /** Returns the state of a stream from a leader that has everything that was reported before. */
  info(stream: string, options?: { readonly subjects_filter: string }): Promise<StreamInfo> {
    return this.ask((jsm) => this.#leaderInfo(jsm, stream, options));
  }

  /** A server that is stopping or catching up denies messages that exist, so a denial is confirmed. */
  message(stream: string, query: MsgRequest): Promise<StoredMsg | null> {
    return this.ask(async (jsm) => {
      const found = await jsm.streams.getMessage(stream, query);
      if (found) return found;
      await this.#leaderInfo(jsm, stream);
      return jsm.streams.getMessage(stream, query);
    });
  }

  async #leaderInfo(
    jsm: JetStreamManager,
    stream: string,
    options?: { readonly subjects_filter: string },
  ): Promise<StreamInfo> {
    const end = this.#ends.get(stream) ?? 0;
    const info = await jsm.streams.info(stream, options && { ...options });
    if (info.cluster?.name && !info.cluster.leader)
      throw new Error(`stream ${stream} has no leader`);
    if (info.state.last_seq < end)
      throw new Error(`stream ${stream} lost messages while it was copied`);
    this.#ends.set(stream, Math.max(info.state.last_seq, this.#ends.get(stream) ?? 0));
    return info;
  }

  #mayPass(thrown: unknown): boolean {
    const { info } = this.#connection;
    if (this.#connection.isClosed() || (info && !info.jetstream && !info.cluster)) return false;
    if (/permissions violation|not enabled for account/i.test(reasonOf(thrown))) return false;
    if (!(thrown instanceof JetStreamApiError)) return true;
    // A server that is starting may not have loaded the stream yet.
    return thrown.status >= 500 || thrown.code === JetStreamApiCodes.StreamNotFound;
  }
}
