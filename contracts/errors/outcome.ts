/**
 * Failures as values. A call that can fail returns a `Result`. `execute` returns a
 * `StructuredOutcome`, which is never thrown and always carries the correlation ID.
 */

import type { CorrelationId, RunId } from '../ids.ts';
import type { ErrorCode, ErrorDetails } from './error-table.ts';

/** An error with a stable code. It is plain data, so it can be logged, stored and sent. */
export interface SkeinError<C extends ErrorCode = ErrorCode> {
  readonly code: C;
  readonly message: string;
  readonly retryable: boolean;
  readonly details: ErrorDetails[C];
}

/** A successful `Result`. */
export interface Success<T> {
  readonly ok: true;
  readonly value: T;
}

/** A failed `Result`. */
export interface Failure<C extends ErrorCode = ErrorCode> {
  readonly ok: false;
  readonly error: SkeinError<C>;
}

/**
 * A value or an error. Expected failures are returned, not thrown, so check `ok` before reading
 * `value`.
 */
export type Result<T, C extends ErrorCode = ErrorCode> = Success<T> | Failure<C>;

/** Creates a successful `Result`. */
export const success = <T>(value: T): Success<T> => ({ ok: true, value });

/** Resource usage. `cpuMs` is CPU time inside the sandbox, and `wallMs` is elapsed time. */
export interface Usage {
  readonly wallMs: number;
  readonly cpuMs: number;
  readonly heapPeakBytes: number;
  readonly hostCalls: number;
  readonly egressBytes: number;
  /** Input and output tokens of language models. */
  readonly tokens: number;
  /** The cost of language models that have a price, in its currency. Undefined means no cost. */
  readonly cost?: number;
  readonly outputBytes: number;
  readonly logBytes: number;
}

/** The usage of one attempt of a call. */
export interface AttemptUsage extends Usage {
  /**
   * The price per million tokens at which each model was charged, or null if it changed meanwhile. A model
   * without a price is not listed.
   */
  readonly prices?: Readonly<
    Record<string, { readonly input: number; readonly output: number } | null>
  >;
}

/** The usage of work that never started. */
export const NO_USAGE: Usage = {
  wallMs: 0,
  cpuMs: 0,
  heapPeakBytes: 0,
  hostCalls: 0,
  egressBytes: 0,
  tokens: 0,
  outputBytes: 0,
  logBytes: 0,
};

/**
 * Adds two usages. `heapPeakBytes` is the maximum of the two. `wallMs` is summed, so it can exceed
 * the elapsed time of parallel work.
 */
export function addUsage(left: Usage, right: Usage): Usage {
  const cost = (left.cost ?? 0) + (right.cost ?? 0);
  return {
    ...(cost > 0 && { cost }),
    wallMs: left.wallMs + right.wallMs,
    cpuMs: left.cpuMs + right.cpuMs,
    heapPeakBytes: Math.max(left.heapPeakBytes, right.heapPeakBytes),
    hostCalls: left.hostCalls + right.hostCalls,
    egressBytes: left.egressBytes + right.egressBytes,
    tokens: left.tokens + right.tokens,
    outputBytes: left.outputBytes + right.outputBytes,
    logBytes: left.logBytes + right.logBytes,
  };
}

/** The fields that every outcome has, whether the run succeeded or failed. */
export interface OutcomeFacts {
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
  /** Attempts across all steps, including retries. */
  readonly attempts: number;
  readonly usage: Usage;
  /** The time that the run was active, excluding waits for approvals, signals or a node. */
  readonly elapsedMs: number;
}

/** The result of a run, with its resource usage. */
export type StructuredOutcome =
  | ({
      readonly ok: true;
      readonly value: unknown;
      /** The run with which a workflow continues after `continueAsNew`. `value` is then null. */
      readonly continuedAs?: RunId;
    } & OutcomeFacts)
  | ({
      readonly ok: false;
      readonly error: SkeinError;
      /** The step that failed, if any. */
      readonly step?: string;
      /** The zero-based index of the item that failed, in a step with `forEach`. */
      readonly item?: number;
    } & OutcomeFacts);

/** A JSON value. Only JSON enters or leaves the sandbox. */
export type Json =
  null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/** Describes where and why a run failed, such as `step price[3]: the skill threw …`. */
export function whyFailed(outcome: Extract<StructuredOutcome, { readonly ok: false }>): string {
  const { step, item, error } = outcome;
  if (step === undefined || error.message.startsWith(`step ${step}:`)) return error.message;
  return `step ${step}${item === undefined ? '' : `[${item}]`}: ${error.message}`;
}
