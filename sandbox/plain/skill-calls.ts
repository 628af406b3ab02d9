/**
 * Implements `ctx` for skill code that runs in the caller's realm, in tests or unsandboxed.
 * Serialization, limits and errors match `guest/context.ts`, including their wording, which skills
 * can observe.
 */

import { compileFunction } from 'node:vm';
import type {
  HttpResponse,
  PlainContext,
  SkillContext,
  SkillLog,
} from '../../contracts/authoring/skill/index.ts';
import type { FetchHint, Json, ResponsePart, TokenBucket } from '../../contracts/index.ts';
import { CALLS, type CallName, type CapabilityName, WAIT } from '../capabilities/call-table.ts';
import { type NextRequest, withBodyOf } from '../capabilities/redirects.ts';
import { diagnostics, isInstance } from '../diagnostics.ts';
import {
  ITEM_CAP,
  ITEM_TOO_LARGE,
  ITEM_UNITS,
  ITEMS_BYTES,
  ITEMS_TOO_LARGE,
} from '../guest/emit.ts';
import { GUEST_ENCODE } from '../guest/encode.ts';
import { LOG_FULL } from '../guest/reporting.ts';
import { GUEST_SPLIT_CHARACTERS } from '../guest/split-characters.ts';
import type { AnswerFrame, Ending, RunFrame } from '../protocol/frames.ts';
import { callRate } from '../run/call-rate.ts';

type Cap = { readonly bytes: number; readonly depth: number; readonly nodes: number };
/** `timer` is not a real capability and needs no grant. */
type Capability = CapabilityName | 'timer';
type HostCallName = CallName | typeof WAIT;
type RefusalCode = 'CAPABILITY_DENIED' | 'HOST_CALL_INVALID' | 'HOST_CALLS_EXCEEDED';
type PartListener = (part: ResponsePart) => void;
type Level = keyof SkillLog;

interface Refusal {
  readonly kind: 'invalid' | 'large';
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
  readonly unit: 'bytes' | 'levels' | 'values';
}

/** Evaluates the same encoder that the isolate uses, so both refuse the same values. */
const { encode, isRefusal, splitCharacters } = compileFunction(
  `'use strict';${GUEST_ENCODE}${GUEST_SPLIT_CHARACTERS} return { encode, isRefusal, splitCharacters };`,
)() as {
  readonly encode: (value: unknown, cap: Cap) => string;
  readonly isRefusal: (thrown: unknown) => thrown is Refusal;
  readonly splitCharacters: () => {
    readonly join: (item: unknown) => unknown;
    readonly takeAbandoned: (isFinal: boolean) => readonly { readonly replacement: unknown }[];
  };
};

export interface SkillOutlets {
  readonly call: (
    call: { readonly seq: number; readonly name: HostCallName; readonly args: readonly Json[] },
    bytes: number,
  ) => void;
  readonly abort?: (seq: number) => void;
  readonly item: (value: Json) => void;
  readonly log: (
    line: { readonly level: Level; readonly message: string; readonly fields?: Json },
    bytes: number,
  ) => void;
}

/** Each log line is charged this much on top of its text. */
const LOG_LINE_UNITS = 32;

/** An error is retryable if it says so or carries HTTP status 429 or 5xx, as in the sandbox. */
function retryFactsOf(error: Error): { readonly retryable?: true; readonly status?: number } {
  const given = diagnostics.read(error, 'status');
  const status = typeof given === 'string' || typeof given === 'number' ? Number(given) : 0;
  const isRetryable =
    diagnostics.read(error, 'retryable') === true ||
    given === 429 ||
    (status >= 500 && status < 600);
  const isStatus = Number.isInteger(given) && status >= 100 && status < 600;
  return { ...(isRetryable && { retryable: true }), ...(isStatus && { status }) };
}

/** Provides a skill's `ctx` and tracks the calls made through it. */
export class SkillCalls {
  readonly ctx: SkillContext & Partial<PlainContext>;
  limitTouched = false;
  isSettled = false;
  readonly #frame: RunFrame;
  readonly #outlets: SkillOutlets;
  readonly #characters = splitCharacters();
  readonly #pending = new Map<number, PromiseWithResolvers<unknown> & { onPart?: PartListener }>();
  readonly #endings = new WeakMap<object, Ending>();
  readonly #rate: TokenBucket;
  #nowMs: number;
  #issued = 0;
  #waits = 0;
  #argumentUnits = 0;
  #logUnits = 0;
  #itemUnits = 0;

  constructor(frame: RunFrame, outlets: SkillOutlets) {
    this.#frame = frame;
    this.#outlets = outlets;
    this.#nowMs = frame.startWallMs;
    this.#rate = callRate(frame.resources.hostCallsPerSecond, this.#nowMs);
    const log = (level: Level) => (message: string, fields?: object) =>
      this.#log(level, message, fields);
    const offered = Object.entries(CALLS).map(([capability, calls]) => [
      capability,
      Object.freeze(this.#methodsOf(capability as Capability, calls)),
    ]);
    const lines = {
      debug: log('debug'),
      info: log('info'),
      warn: log('warn'),
      error: log('error'),
    };
    const http = Object.freeze({ request: (request: unknown) => this.#requestHttp(request) });
    const { callId } = frame;
    const parts = {
      ...Object.fromEntries(offered),
      http,
      log: Object.freeze(lines),
      ...(callId === undefined ? {} : { callId }),
    };
    Object.defineProperty(parts, 'emit', { value: (value: unknown) => this.#emit(value) });
    this.ctx = Object.freeze(parts as SkillContext & Partial<PlainContext>);
  }

  /** Follows redirects on request. Each hop is a host call that the node builds and checks. */
  async #requestHttp(given: unknown): Promise<unknown> {
    let reply = await this.#call('http', 'http.request', [given]);
    for (;;) {
      const { next } = reply as { readonly next?: NextRequest };
      if (!next) return reply;
      reply = await this.#call('http', 'http.request', [withBodyOf(given, next)]);
    }
  }

  /** Builds one capability's methods. Trailing undefined arguments are not sent. */
  #methodsOf(capability: Capability, calls: Readonly<Record<string, readonly [number, number]>>) {
    const entries = Object.entries(calls).map(([name, [least, most]]) => {
      const call = (...given: readonly unknown[]): Promise<unknown> => {
        const args = Array.from({ length: most }, (_, at) => given[at]);
        while (args.length > least && args.at(-1) === undefined) args.pop();
        return this.#call(capability, `${capability}.${name}` as CallName, args);
      };
      return [name, call] as const;
    });
    return Object.fromEntries(entries);
  }

  /** Backs timers. A run does not wait for pending timers. */
  readonly wait = (ms: number): Promise<unknown> => {
    this.#waits++;
    return this.#call('timer', WAIT, [ms]).finally(() => {
      this.#waits--;
    });
  };

  /** Backs `fetch`. */
  readonly startFetch = (request: unknown, hint: FetchHint, onPart?: PartListener) => {
    const before = this.#issued;
    const response = this.#call('http', 'http.request', [
      request,
      { ...hint, isLive: onPart && true },
    ]) as Promise<HttpResponse>;
    const seq = this.#issued > before ? this.#issued : 0;
    const waiting = this.#pending.get(seq);
    if (waiting) waiting.onPart = onPart;
    return {
      seq,
      response,
      abort: () => void (this.#pending.has(seq) && this.#outlets.abort?.(seq)),
    };
  };

  /** The number of in-flight calls that the run must wait for. */
  get owed(): number {
    return this.#pending.size - this.#waits;
  }

  get inFlight(): number {
    return this.#pending.size;
  }

  deliver(answer: AnswerFrame): void {
    const waiting = this.#pending.get(answer.seq);
    if (!waiting) return;
    this.#nowMs = Math.max(this.#nowMs, answer.atMs);
    if (answer.ok && answer.isPart) return waiting.onPart?.(answer.value as ResponsePart);
    this.#pending.delete(answer.seq);
    if (answer.ok) return waiting.resolve(structuredClone(answer.value));
    const ending = { kind: 'call-failed', seq: answer.seq } as const;
    waiting.reject(this.#hostError(answer, answer.message, ending));
  }

  /** Returns the skill's output as JSON, or the ending if it cannot be serialized. */
  outputOf(value: unknown): { readonly json: string } | Ending {
    const { outputBytes: bytes, outputDepth: depth, outputNodes: nodes } = this.#frame.resources;
    try {
      return { json: encode(value, { bytes, depth, nodes }) };
    } catch (thrown) {
      if (!isRefusal(thrown)) return { kind: 'output-invalid', ...UNREADABLE };
      if (thrown.kind === 'large') return { kind: 'output-too-large', unit: thrown.unit };
      const { pointer, found, expected } = thrown;
      return { kind: 'output-invalid', pointer, found, expected };
    }
  }

  /** Converts a thrown value, either an uncaught host error or the skill's own, into an ending. */
  endingOf(thrown: unknown): Ending {
    if (typeof thrown === 'object' && thrown !== null) {
      const known = this.#endings.get(thrown);
      if (known) return known;
    }
    const { name, message, properties } = diagnostics.describe(thrown);
    const facts = isInstance(thrown, Error) ? retryFactsOf(thrown) : {};
    return { kind: 'threw', name, message, ...(properties && { properties }), ...facts };
  }

  /** Ends the skill's stream, and refuses all later calls. */
  settle(): void {
    this.#emitAbandoned(true);
    this.isSettled = true;
  }

  #emitAbandoned(isFinal: boolean): void {
    for (const { replacement } of this.#characters.takeAbandoned(isFinal)) {
      const json = JSON.stringify(replacement);
      this.#itemUnits += json.length + ITEM_UNITS;
      this.#outlets.item(JSON.parse(json));
    }
  }

  #emit(value: unknown): void {
    let json: string;
    try {
      json = encode(this.#characters.join(value), ITEM_CAP);
    } catch (thrown) {
      if (isRefusal(thrown) && thrown.kind === 'large') throw new RangeError(ITEM_TOO_LARGE);
      const { pointer, found, expected } = isRefusal(thrown) ? thrown : UNREADABLE;
      throw new TypeError(`ctx.emit: ${pointer || '/'}: found ${found}, expected ${expected}`);
    }
    if (this.isSettled) return;
    this.#emitAbandoned(false);
    this.#itemUnits += json.length + ITEM_UNITS;
    if (this.#itemUnits > ITEMS_BYTES) throw new RangeError(ITEMS_TOO_LARGE);
    this.#outlets.item(JSON.parse(json));
  }

  #call(capability: Capability, name: HostCallName, args: readonly unknown[]): Promise<unknown> {
    const waiting = Promise.withResolvers<unknown>();
    try {
      const seq = this.#issued + 1;
      const text = this.#argumentsOf(capability, args);
      this.#issued = seq;
      this.#rate.take(this.#nowMs);
      this.#pending.set(seq, waiting);
      this.#outlets.call({ seq, name, args: JSON.parse(text) }, Buffer.byteLength(text));
    } catch (thrown) {
      waiting.reject(thrown);
    }
    return waiting.promise;
  }

  #argumentsOf(capability: Capability, args: readonly unknown[]): string {
    const { resources, argumentCap } = this.#frame;
    if (this.isSettled) throw this.#refused('CAPABILITY_DENIED', capability, 'the run has ended');
    if (this.#issued >= resources.hostCalls)
      throw this.#overLimit('HOST_CALLS_EXCEEDED', capability, `${resources.hostCalls} calls`);
    if (this.inFlight >= resources.hostCallsInFlight) {
      const reason = `${resources.hostCallsInFlight} calls in flight`;
      throw this.#overLimit('HOST_CALLS_EXCEEDED', capability, reason);
    }
    if (!this.#rate.has(this.#nowMs)) {
      const reason = `${resources.hostCallsPerSecond} calls a second`;
      throw this.#overLimit('HOST_CALLS_EXCEEDED', capability, reason);
    }
    const text = this.#encoded(capability, args, argumentCap);
    if (this.#argumentUnits + text.length > argumentCap.totalBytes) {
      const reason = `${argumentCap.totalBytes} bytes of arguments`;
      throw this.#overLimit('HOST_CALLS_EXCEEDED', capability, reason);
    }
    this.#argumentUnits += text.length;
    return text;
  }

  #log(level: Level, message: unknown, fields: object | undefined): void {
    if (this.isSettled) return;
    if (!this.#frame.log) throw this.#refused('CAPABILITY_DENIED', 'log', 'it was not granted');
    const { logBytes } = this.#frame.resources;
    const rest =
      fields === undefined ? {} : { fields: JSON.parse(diagnostics.json(fields)) as Json };
    const line = { level, message: diagnostics.text(message), ...rest };
    if (this.#logUnits > logBytes) return;
    const text = JSON.stringify(line);
    this.#logUnits += text.length + LOG_LINE_UNITS;
    const written =
      this.#logUnits > logBytes ? ({ level: 'warn', message: LOG_FULL } as const) : line;
    this.#outlets.log(written, Buffer.byteLength(text));
  }

  #encoded(capability: Capability, value: unknown, cap: Cap): string {
    try {
      return encode(value, cap);
    } catch (thrown) {
      if (!isRefusal(thrown))
        throw this.#refused('HOST_CALL_INVALID', capability, 'an argument cannot be read');
      const { kind, unit, pointer, found, expected } = thrown;
      const excess = unit === 'bytes' ? `exceed ${cap.bytes} bytes` : `have too many ${unit}`;
      const reason =
        kind === 'large'
          ? `the arguments ${excess}`
          : `${pointer || '/'}: found ${found}, expected ${expected}`;
      throw this.#refused('HOST_CALL_INVALID', capability, reason);
    }
  }

  #overLimit(code: RefusalCode, capability: Capability, reason: string): Error {
    this.limitTouched = true;
    return this.#refused(code, capability, reason);
  }

  #refused(code: RefusalCode, capability: Capability, reason: string): Error {
    const ending = { kind: 'call-refused', code, capability, reason } as const;
    const facts = { code, retryable: false };
    return this.#hostError(facts, `${code}: ${capability}: ${reason}`, ending);
  }

  #hostError(
    {
      code,
      retryable,
      details,
    }: { readonly code: string; readonly retryable: boolean; readonly details?: Json },
    message: string,
    ending: Ending,
  ): Error {
    const hidden = (value: unknown) => ({ value, writable: true, configurable: true });
    const error = Object.defineProperties(new Error(message), {
      name: hidden('HostError'),
      code: hidden(code),
      retryable: hidden(retryable),
      ...(details !== undefined && { details: hidden(details) }),
    });
    this.#endings.set(error, ending);
    return error;
  }
}

const UNREADABLE = {
  pointer: '',
  found: 'a value that cannot be read',
  expected: 'plain JSON data',
};
