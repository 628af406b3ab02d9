/** A worker's end of the protocol: it connects, answers orders, and reconnects until it is stopped. */
import {
  type ByteStream,
  type Failure,
  failure,
  LIMITS,
  type Ports,
  type Result,
  type SkeinError,
  sleep,
  success,
} from '../../../contracts/index.ts';
import { backoffDelayMs, keyText, type NodeKey } from '../../../transport/index.ts';
import { MessageStream } from '../message-stream.ts';
import {
  HANDSHAKE,
  HANDSHAKE_BYTES,
  type Hello,
  PROTOCOL_VERSION,
  readAdmission,
  readChallenge,
  readStatement,
  type Statement,
  signedBytesOf,
} from '../protocol.ts';

export interface WorkerOptions extends Pick<Hello, 'slots' | 'labels' | 'version'> {
  /** Opens a connection to the cluster. The worker ends on a failure that is not retryable. */
  readonly connect: () => Promise<Result<ByteStream>>;
  readonly onConnected?: (hub: string) => void;
  /** Called soon after connecting, and whenever the worker's earnings or stake have changed. */
  readonly onStatement?: (statement: Statement) => void;
  /** Called before each wait for the next attempt. */
  readonly onDisconnected?: (error: SkeinError, retryInMs: number) => void;
}

export interface WorkerParts {
  readonly ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly key: NodeKey;
  /** Returns the reply to an order. Never rejects. */
  readonly answer: (order: string) => Promise<string>;
}

/** The wide jitter spreads the workers of a restarted gateway. */
const RECONNECT = { minMs: 250, maxMs: 8_000, jitterRatio: 1 };
/** A connection that has lasted this long resets the backoff. */
const STABLE_MS = 10_000;
/** Nodes reject a signature that is dated 30 s ahead. */
const CLOCK_AHEAD_MS = 20_000;

export class WorkerClient {
  readonly #parts: WorkerParts;
  readonly #options: WorkerOptions;
  readonly #stopped = Promise.withResolvers<undefined>();
  #isStopped = false;
  #messages: MessageStream | undefined;

  constructor(parts: WorkerParts, options: WorkerOptions) {
    this.#parts = parts;
    this.#options = options;
  }

  /** Resolves after `stop`, or with the error for which the cluster has refused the worker for good. */
  async run(): Promise<Result<void>> {
    const { clock, timers, random } = this.#parts.ports;
    const unlessStopped = <T>(work: Promise<T>) => Promise.race([work, this.#stopped.promise]);
    for (let attempt = 1; !this.#isStopped; attempt++) {
      const startedMs = clock.monotonicMs();
      const ended = await unlessStopped(this.#connect());
      if (!ended || this.#isStopped) break;
      if (!ended.error.retryable) return ended;
      if (clock.monotonicMs() - startedMs >= STABLE_MS) attempt = 1;
      const retryInMs = backoffDelayMs(RECONNECT, attempt, random);
      this.#options.onDisconnected?.(ended.error, retryInMs);
      await unlessStopped(sleep(timers, retryInMs));
    }
    return success(undefined);
  }

  /** Disconnects. The cluster gives the unfinished calls to other workers. */
  stop(): void {
    this.#isStopped = true;
    this.#stopped.resolve(undefined);
    this.#messages?.close('the worker was stopped');
  }

  /** Serves one connection, and returns why it has ended. */
  async #connect(): Promise<Failure> {
    const stream = await this.#options.connect();
    if (!stream.ok) return stream;
    const { promise: ended, resolve: end } = Promise.withResolvers<Failure>();
    let phase: 'challenge' | 'admission' | 'orders' = 'challenge';
    let active = 0;
    const shakeHands = (text: string): Failure | undefined => {
      const isFirst = phase === 'challenge';
      phase = isFirst ? 'admission' : 'orders';
      return isFirst ? this.#greet(text, messages) : this.#admitted(text);
    };
    const serve = async (id: number, order: string): Promise<void> => {
      active++;
      const reply = await this.#parts.answer(order);
      active--;
      messages.send(id, reply);
    };
    const messages: MessageStream = new MessageStream(stream.value, this.#parts.ports.timers, {
      limitOf: (id) => {
        if (id === HANDSHAKE) return HANDSHAKE_BYTES;
        return phase === 'orders' && active < this.#options.slots ? LIMITS.transferBytes : 0;
      },
      onMessage: (id, text) => {
        if (id !== HANDSHAKE) return void serve(id, text);
        const failed = phase === 'orders' ? this.#received(text) : shakeHands(text);
        if (!failed) return;
        end(failed);
        messages.close(failed.error.message);
      },
      onClose: (reason) => end(away(reason)),
    });
    this.#messages = messages;
    if (this.#isStopped) this.stop();
    return ended;
  }

  #greet(text: string, messages: MessageStream): Failure | undefined {
    const { key, ports } = this.#parts;
    const { slots, labels, version, onStatement } = this.#options;
    const wantsStatements = onStatement !== undefined;
    const challenge = readChallenge(text);
    if (typeof challenge === 'string') return away(`the challenge is invalid (${challenge})`);
    const aheadMs = ports.clock.wallMs() - challenge.nowMs;
    if (aheadMs > CLOCK_AHEAD_MS)
      return away(
        `this machine's clock is ${Math.round(aheadMs / 1_000)} s ahead of the cluster's`,
      );
    const signature = Buffer.from(key.sign(signedBytesOf(challenge.challenge))).toString(
      'base64url',
    );
    const identity = {
      protocol: PROTOCOL_VERSION,
      key: keyText(key.publicKey),
      signature,
    } as const;
    messages.send(
      HANDSHAKE,
      JSON.stringify({ ...identity, slots, labels, version, wantsStatements } satisfies Hello),
    );
    return undefined;
  }

  #received(text: string): Failure | undefined {
    const statement = readStatement(text);
    if (typeof statement === 'string') return away(`a statement is invalid (${statement})`);
    return void this.#options.onStatement?.(statement);
  }

  #admitted(text: string): Failure | undefined {
    const admission = readAdmission(text);
    if (typeof admission === 'string') return away(`the admission is invalid (${admission})`);
    const { hub, refusal } = admission;
    if (!refusal) return void this.#options.onConnected?.(hub);
    return refusal.isFinal ? failure('WORKER_REFUSED', refusal) : away(refusal.reason);
  }
}

const away = (reason: string): Failure => failure('NODE_AWAY', { reason });
