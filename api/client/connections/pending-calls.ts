/**
 * The calls of one connection that have no answer yet. The gateway serves them in order. Each has an idempotency key, so
 * after a lost socket they are all sent again, in that order.
 */
import type { ActorCallOptions } from '../../../contracts/authoring/actor/index.ts';
import { DEFAULT_TIMEOUT_MS, GENERATED_KEY, noReply, readTimeout } from '../actor-calls.ts';
import { actorRequestBody, unpackValue } from '../actor-values.ts';
import type { ActorAddress } from '../connection.ts';
import { invalidArgument, refuseUnknown, SkeinHttpError } from '../http-error.ts';
import { CALL_FRAME_BYTES, type CallAnswer } from './protocol.ts';
import type { ConnectionTransport } from './transport.ts';

interface PendingCall {
  readonly id: number;
  readonly type: string;
  readonly idempotencyKey: string;
  /** The frame without its timeout. */
  readonly json: string;
  readonly timeoutMs: number | undefined;
  readonly calledMs: number;
  readonly resolve: (reply: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** The number of sockets that have carried it. */
  sendings: number;
  cancelTimer: (() => void) | undefined;
}

/** Further calls wait in the client, so that a burst does not start all their timeouts. */
const SENT_MAX = 16;
/** The gateway reports the timeout of a call within this time. */
const REPORT_MS = 500;
/** Room for the timeout in a frame. */
const TIMEOUT_BYTES = 32;

export class PendingCalls {
  readonly #actor: ActorAddress;
  readonly #transport: ConnectionTransport;
  /** Both are in the order of their calls. */
  readonly #sent = new Map<number, PendingCall>();
  #waiting = new Map<number, PendingCall>();
  #lastId = 0;
  #send: ((text: string) => void) | undefined;
  /** Why no socket is open. */
  #outage = new Error('the connection did not open');
  readonly #onIdle: (() => void)[] = [];

  constructor(actor: ActorAddress, transport: ConnectionTransport) {
    this.#actor = actor;
    this.#transport = transport;
  }

  /** Throws ARGUMENT_INVALID. */
  add(
    { type, payload }: { readonly type: string; readonly payload: unknown },
    options: ActorCallOptions,
  ): Promise<unknown> {
    refuseUnknown('a call on a connection', options, ['idempotencyKey', 'timeoutMs']);
    const { idempotencyKey = GENERATED_KEY + this.#transport.randomId() } = options;
    const timeoutMs = readTimeout(options);
    const id = ++this.#lastId;
    const json = actorRequestBody({ id, type, payload, idempotencyKey });
    checkFrame(type, idempotencyKey, json);
    return new Promise((resolve, reject) => {
      const calledMs = this.#transport.nowMs();
      const call: PendingCall = {
        id,
        type,
        idempotencyKey,
        json,
        timeoutMs,
        calledMs,
        resolve,
        reject,
        sendings: 0,
        cancelTimer: undefined,
      };
      this.#waiting.set(id, call);
      if (timeoutMs !== undefined || !this.#send) this.#startTimer(call);
      this.#sendWaiting();
    });
  }

  /** The gateway now applies the default timeout, from the moment at which it starts a call. */
  opened(send: (text: string) => void): void {
    this.#send = send;
    for (const call of this.#waiting.values()) {
      if (call.timeoutMs !== undefined) continue;
      call.cancelTimer?.();
      call.cancelTimer = undefined;
    }
    this.#sendWaiting();
  }

  lost(outage: Error): void {
    this.#send = undefined;
    this.#outage = outage;
    this.#waiting = new Map([...this.#sent, ...this.#waiting]);
    this.#sent.clear();
    for (const call of this.#waiting.values()) if (!call.cancelTimer) this.#startTimer(call);
  }

  answer(answer: CallAnswer): void {
    const call = this.#sent.get(answer.id);
    if (!call) return;
    this.#remove(call);
    if ('reply' in answer) return call.resolve(unpackValue(answer.reply));
    const error = new SkeinHttpError(
      answer.problem as ConstructorParameters<typeof SkeinHttpError>[0],
    );
    // The error may say that the call was not processed, which is true only of the last socket.
    call.reject(error.retryable && call.sendings > 1 ? this.#noReply(call, error) : error);
  }

  rejectAll(error: unknown, isAborted: boolean): void {
    this.#send = undefined;
    for (const call of [...this.#sent.values(), ...this.#waiting.values()]) {
      this.#remove(call);
      // A gateway still serves the calls that it has received from a client which leaves.
      call.reject(isAborted && call.sendings > 0 ? this.#noReply(call, error as Error) : error);
    }
  }

  /** Resolves when no call is open. */
  idle(): Promise<void> {
    if (this.#sent.size + this.#waiting.size === 0) return Promise.resolve();
    return new Promise((resolve) => this.#onIdle.push(resolve));
  }

  #sendWaiting(): void {
    for (const call of this.#waiting.values()) {
      if (!this.#send || this.#sent.size >= SENT_MAX) return;
      const { id, json, timeoutMs, calledMs } = call;
      const leftMs =
        timeoutMs && Math.max(1, Math.floor(calledMs + timeoutMs - this.#transport.nowMs()));
      this.#waiting.delete(id);
      this.#sent.set(id, call);
      call.sendings++;
      this.#send(leftMs ? `${json.slice(0, -1)},"timeoutMs":${leftMs}}` : json);
    }
  }

  #startTimer(call: PendingCall): void {
    const expire = (): void => {
      this.#remove(call);
      const cause = this.#send ? new Error('no answer arrived before the deadline') : this.#outage;
      call.reject(this.#noReply(call, cause));
    };
    const awaitReport = (): void => {
      if (this.#sent.has(call.id)) call.cancelTimer = this.#transport.after(REPORT_MS, expire);
      else expire();
    };
    call.cancelTimer = this.#transport.after(call.timeoutMs ?? DEFAULT_TIMEOUT_MS, awaitReport);
  }

  #noReply(
    { type, timeoutMs = DEFAULT_TIMEOUT_MS, sendings, idempotencyKey }: PendingCall,
    cause: Error,
  ): Error {
    return noReply(
      { actor: this.#actor, type, timeoutMs },
      cause,
      sendings > 0 ? idempotencyKey : undefined,
    );
  }

  #remove(call: PendingCall): void {
    call.cancelTimer?.();
    this.#sent.delete(call.id);
    this.#waiting.delete(call.id);
    this.#sendWaiting();
    if (this.#sent.size + this.#waiting.size === 0)
      for (const resolve of this.#onIdle.splice(0)) resolve();
  }
}

/** A gateway ends the whole connection at a frame that it cannot read. */
function checkFrame(type: string, idempotencyKey: unknown, json: string): void {
  if (typeof idempotencyKey !== 'string')
    throw invalidArgument(
      'idempotencyKey',
      `a value of the type ${typeof idempotencyKey}`,
      'a string',
    );
  if (type.length < 1 || type.length > 64)
    throw invalidArgument('method', type.slice(0, 100), 'a name of 1 to 64 characters');
  const bytes =
    3 * json.length > CALL_FRAME_BYTES - TIMEOUT_BYTES ? new TextEncoder().encode(json).length : 0;
  if (bytes > CALL_FRAME_BYTES - TIMEOUT_BYTES)
    throw invalidArgument(
      'payload',
      `${bytes} bytes`,
      `less than ${CALL_FRAME_BYTES} bytes; send large data in several calls`,
    );
}
