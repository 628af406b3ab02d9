/**
 * Remembers the requests of a run that failed but may have taken effect, and tells the node when one is
 * repeated. This guards against mistakes only, so it can live in the sandbox, where a replay restores it.
 */

import { fromBase64 } from '@exodus/bytes/base64.js';
import type { HttpRequest } from '../../../contracts/authoring/skill/index.ts';
import {
  DOUBT_MS,
  type FetchHint,
  hasIdempotencyKey,
  isSafeMethod,
} from '../../../contracts/skills/fetch-protocol.ts';
import type { Run } from './context.ts';

/** The error of a host call. */
export interface HostError extends Error {
  readonly code?: string;
  readonly details?: {
    readonly reason?: string;
    readonly isUnsent?: true;
    readonly guard?: string;
  };
}

interface Doubted {
  readonly seq: number;
  readonly untilMs: number;
  readonly error: unknown;
}

const UNANSWERED = /^(EFFECT_UNKNOWN|EGRESS_(FAILED|TIMEOUT|TOO_LARGE)|SKILL_WALL_EXCEEDED)$/;
const CALLERS_MAX = 40;
const PIECE_BYTES = 8_192;

const ofRuns = new WeakMap<Run, Map<string, Doubted>>();

/** One request, among those of its run that are in doubt. */
export class Doubt {
  readonly #request: HttpRequest;
  /** Undefined if the request can be repeated safely. */
  readonly #all: Map<string, Doubted> | undefined;
  readonly #earlier: Doubted | undefined;
  #identity: string | undefined;

  constructor(run: Run, request: HttpRequest) {
    const { method, headers = {} } = request;
    this.#request = request;
    if (isSafeMethod(method) || hasIdempotencyKey(headers)) return;
    const all = ofRuns.get(run) ?? new Map<string, Doubted>();
    ofRuns.set(run, all);
    for (const [key, { untilMs }] of all) if (untilMs <= Date.now()) all.delete(key);
    this.#all = all;
    this.#earlier = all.size > 0 ? all.get(this.#key) : undefined;
  }

  get #key(): string {
    this.#identity ??= identityOf(this.#request);
    return this.#identity;
  }

  hint(): FetchHint {
    return this.#earlier ? { repeats: { seq: this.#earlier.seq, callers: callers() } } : {};
  }

  /** Puts the request in doubt, unless an identical one is already. */
  raise(seq: number, error: unknown): void {
    if (this.#all?.has(this.#key) === false)
      this.#all.set(this.#key, { seq, error, untilMs: Date.now() + DOUBT_MS });
  }

  /** The repetition has been answered, so the next identical request is a new one. */
  resolve(): void {
    if (this.#earlier) this.#all?.delete(this.#key);
  }

  /** Returns the error to throw. That of a refused retry is the first one, if that says more. */
  afterFailure(seq: number, error: HostError): unknown {
    const { code = '', details } = error;
    if (UNANSWERED.test(code) && !details?.isUnsent) this.raise(seq, error);
    // An aborted request has turned out not to have left.
    else if (this.#all?.size && this.#all.get(this.#key)?.seq === seq) this.#all.delete(this.#key);
    const first = this.#earlier?.error as HostError | undefined;
    return code === 'EFFECT_UNKNOWN' && first?.code === 'EGRESS_TOO_LARGE' ? first : error;
  }
}

/** Retries differ in headers such as their count or signature, and in the boundary of a form. */
function identityOf({ method, url, headers = {}, body = '', encoding }: HttpRequest): string {
  const boundary = /\bboundary="?([^";]+)/.exec(String(headers['content-type']))?.[1];
  const content = boundary ? (encoding ? binaryText(body) : body).replaceAll(boundary, '') : body;
  return `${method} ${url} ${headers['x-amz-target']} ${content}`;
}

function binaryText(base64: string): string {
  const bytes = fromBase64(base64);
  let text = '';
  for (let at = 0; at < bytes.length; at += PIECE_BYTES)
    text += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + PIECE_BYTES));
  return text;
}

function callers(): string {
  const { stackTraceLimit } = Error;
  Reflect.set(Error, 'stackTraceLimit', CALLERS_MAX);
  const { stack } = new Error();
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  return (
    String(stack)
      .match(/(?<=skill\.js:)\d+:\d+/g)
      ?.join(' ') ?? ''
  );
}
