/**
 * Serves the calls that arrive on one connection, one after the other. A call that fails for the moment is repeated
 * here under its idempotency key, because the next call would overtake a repeat by the client.
 */
import {
  errorOf,
  type Failure,
  failure,
  mayBeProcessed,
  type Ports,
  type Result,
  type SkeinError,
  sleep,
} from '../../../contracts/index.ts';
import { rateDelayMs } from '../../../runs/index.ts';
import { backoffDelayMs } from '../../../transport/index.ts';
import type { CallAnswer, CallFrame } from '../../client/connections/protocol.ts';
import { problemOf } from '../responses.ts';

/** A message of the client. `release` frees its share of the tenant's limit for request bodies. */
export interface ReceivedFrame {
  readonly text: string;
  readonly release: () => void;
}

/** The socket of a connection, beyond what any subscriber has. */
export interface CallSocket {
  /** Starts to read the client's messages. `onFailure` gets the reason why no more can be read. */
  readonly listen: (
    onFrame: (frame: ReceivedFrame) => void,
    onFailure: (why: Failure) => void,
  ) => void;
  readonly setPaused: (isPaused: boolean) => void;
  readonly send: (json: string) => void;
  /** Closes the socket if its client has stopped answering, and otherwise asks it to answer. */
  readonly checkAlive: () => void;
  /** Whether the client has closed the socket on purpose. */
  readonly hasLeft: () => boolean;
}

/** One attempt of a call. */
export type CallAttempt = Omit<CallFrame, 'id' | 'timeoutMs'> & { readonly timeoutMs: number };

export interface ConnectionCallsParts {
  readonly socket: CallSocket;
  readonly ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly ask: (
    call: CallAttempt,
  ) => Promise<Result<unknown> & { readonly correlationId?: string }>;
  /** Resolves when the client has read what was sent to it, or the connection has ended. */
  readonly awaitReader: () => Promise<unknown>;
  /** Ends the connection. */
  readonly end: (why: Failure) => void;
}

const DEFAULT_TIMEOUT_MS = 10_000;
/** The socket is not read while this many calls wait. */
const WAITING_MAX = 16;
const BACKOFF = { minMs: 50, maxMs: 1_000, jitterRatio: 0.5 };

interface WaitingCall extends Pick<ReceivedFrame, 'release'> {
  readonly call: CallFrame;
  readonly receivedMs: number;
}

/** Of the quotas, only the rate frees itself. A call at another one would hold up the call that makes room. */
const passesSoon = (error: SkeinError): boolean =>
  error.code === 'QUOTA_EXCEEDED'
    ? rateDelayMs(error) !== undefined
    : error.retryable && error.code !== 'CONNECTION_CLOSED';

export class ConnectionCalls {
  readonly #parts: ConnectionCallsParts;
  readonly #waiting: WaitingCall[] = [];
  #working: Promise<void> | undefined;
  #isWorking = false;
  #isStopped = false;

  constructor(parts: ConnectionCallsParts) {
    this.#parts = parts;
  }

  /**
   * Takes no more calls, and resolves when none is running. The calls of a client that has left are still served. Any
   * other client sends them again on its next socket.
   */
  async finish(): Promise<void> {
    this.#isStopped = !this.#parts.socket.hasLeft();
    await this.#working;
  }

  add(call: CallFrame, release: () => void): void {
    const { socket, ports } = this.#parts;
    const length = this.#waiting.push({ call, release, receivedMs: ports.clock.monotonicMs() });
    if (length === WAITING_MAX) socket.setPaused(true);
    if (!this.#isWorking) this.#working = this.#work();
  }

  async #work(): Promise<void> {
    const { socket, awaitReader } = this.#parts;
    this.#isWorking = true;
    for (let next = this.#waiting.shift(); next; next = this.#waiting.shift()) {
      if (this.#waiting.length === WAITING_MAX - 1) socket.setPaused(false);
      const answer = this.#isStopped ? undefined : await this.#answer(next);
      next.release();
      if (!answer || this.#isStopped) continue;
      socket.send(JSON.stringify(answer));
      await awaitReader();
    }
    this.#isWorking = false;
  }

  /** Returns undefined if the connection has ended instead. */
  async #answer({ call, receivedMs }: WaitingCall): Promise<CallAnswer | undefined> {
    const result = await this.#call(call, receivedMs);
    if (result.ok) return { id: call.id, reply: result.value ?? null };
    if (result.error.code !== 'CONNECTION_CLOSED')
      return {
        id: call.id,
        problem: { ...problemOf(result.error), correlationId: result.correlationId },
      };
    this.#isStopped = true;
    this.#parts.end(result);
    return undefined;
  }

  /** A timeout that the client gives runs from the arrival of its call, and the default one from the first attempt. */
  async #call(
    { id: _, ...call }: CallFrame,
    receivedMs: number,
  ): ReturnType<ConnectionCallsParts['ask']> {
    const { ask, ports } = this.#parts;
    const { clock, timers, random } = ports;
    const endMs = call.timeoutMs
      ? receivedMs + call.timeoutMs
      : clock.monotonicMs() + DEFAULT_TIMEOUT_MS;
    let failed: Failure = failure('OVERLOADED', {
      reason: 'its time ran out behind earlier calls of its connection',
    });
    for (let failures = 1; ; failures++) {
      const timeoutMs = Math.floor(endMs - clock.monotonicMs());
      if (timeoutMs < 1 || this.#isStopped) return failed;
      const result = await ask({ ...call, timeoutMs }).catch(
        (thrown): Failure => ({ ok: false, error: errorOf(thrown) }),
      );
      if (result.ok || !passesSoon(result.error)) return result;
      // A later attempt that was not processed says nothing about an earlier one.
      if (failures === 1 || !mayBeProcessed(failed.error)) failed = result;
      await sleep(timers, backoffDelayMs(BACKOFF, failures, random));
    }
  }
}
