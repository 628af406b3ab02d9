/** The errors of the client. */

import { nearest } from '../../contracts/text/nearest.ts';
import { stringifyJson } from '../../contracts/values/stringify-json.ts';
import { CONTENT_TOO_LARGE, describeForeign } from './foreign-answers.ts';
import type { ProblemFields } from './protocol.ts';

/** An error response from the HTTP API, or the error of a failed run. */
export class SkeinHttpError extends Error {
  /** A stable error code; see docs/reference/errors.md. */
  readonly code: string;
  readonly status: number;
  /** Whether a retry can succeed. */
  readonly retryable: boolean;
  /** The run that the request has, or may have, started or changed. */
  declare readonly run?: string;
  /** For an actor call or a failed run, the ID that `skein trace` and `skein logs --run` take. */
  declare readonly correlationId?: string;
  /** For EVENTS_EXPIRED, the sequence of the actor's latest event. */
  declare readonly last?: number;
  /** For WORKFLOW_THREW, the error that the handler of an update or a query threw. */
  declare readonly thrown?: {
    readonly name: string;
    readonly message: string;
    readonly code?: string;
  };
  /** For WORKFLOW_THREW and TOOL_THREW, the whole error, in the form that `decodeValue` reads. */
  declare readonly thrownValue?: unknown;
  /** For status 429, how long the server has asked the client to wait. */
  declare readonly retryAfterMs?: number;
  /** For SKILL_BUILD_FAILED, where the first mistake in the uploaded files is. */
  declare readonly position?: {
    readonly file: string;
    readonly line: number;
    readonly column: number;
  };

  constructor(problem: {
    code: string;
    status: number;
    detail: string;
    retryable: boolean;
    run?: string;
    correlationId?: string;
    last?: number;
    thrown?: SkeinHttpError['thrown'];
    thrownValue?: unknown;
    retryAfterMs?: number;
    file?: string;
    line?: number;
    column?: number;
  }) {
    super(`${problem.code}: ${problem.detail}`);
    this.name = 'SkeinHttpError';
    this.code = problem.code;
    this.status = problem.status;
    this.retryable = problem.retryable;
    if (problem.run !== undefined) this.run = problem.run;
    if (problem.correlationId !== undefined) this.correlationId = problem.correlationId;
    if (problem.last !== undefined) this.last = problem.last;
    if (problem.thrown) this.thrown = problem.thrown;
    if (problem.thrownValue !== undefined) this.thrownValue = problem.thrownValue;
    if (problem.retryAfterMs) this.retryAfterMs = problem.retryAfterMs;
    const { file, line, column = 1 } = problem;
    if (file && line) this.position = { file, line, column };
  }
}

/** Returns whether an error stands for an answer of a proxy or another server. */
export const isForeign = (thrown: unknown): thrown is SkeinHttpError =>
  thrown instanceof SkeinHttpError && foreignErrors.has(thrown);

/** Returns whether another node may succeed where this error occurred. */
export const isNodeFailure = (thrown: unknown): boolean =>
  !(thrown instanceof SkeinHttpError) ||
  (thrown.retryable && (thrown.status >= 500 || (isForeign(thrown) && thrown.status !== 429)));

/** A run can fail with the code HTTP_STATUS too, so the code does not identify these errors. */
const foreignErrors = new WeakSet<SkeinHttpError>();

/** Reads the error of a response that has failed or is not from Skein. `sent` is the body of the request. */
export async function errorIn(
  response: Response,
  url: string,
  sent?: string,
): Promise<SkeinHttpError> {
  const { status, statusText, headers } = response;
  const problem = await response.json().catch(() => undefined);
  const retryAfterMs = status === 429 ? Number(headers.get('retry-after')) * 1_000 : 0;
  if (!response.ok && isProblem(problem))
    return new SkeinHttpError({ retryAfterMs, ...problem, status });
  const reason = describeForeign({ status, statusText, location: headers.get('location'), sent });
  const error = new SkeinHttpError({
    code: 'HTTP_STATUS',
    status,
    detail: `at ${url}, ${reason}`,
    retryable: status !== CONTENT_TOO_LARGE,
    retryAfterMs,
  });
  foreignErrors.add(error);
  return error;
}

/** Gateways send JSON errors too, but not with these fields. */
function isProblem(value: unknown): value is ProblemFields {
  if (typeof value !== 'object' || value === null) return false;
  const { code, retryable } = value as Partial<ProblemFields>;
  return typeof code === 'string' && typeof retryable === 'boolean';
}

export const invalidArgument = (name: string, found: string, expected: string): SkeinHttpError =>
  new SkeinHttpError({
    code: 'ARGUMENT_INVALID',
    status: 400,
    detail: `invalid argument ${name}: found ${found}, expected ${expected}`,
    retryable: false,
  });

/**
 * The server rejects unknown fields in a request. These options never reach it, so the client
 * rejects them in the same way.
 */
export function refuseUnknown(of: string, options: object, known: readonly string[]): void {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  const [name] = given.find(([each]) => !known.includes(each)) ?? [];
  if (name === undefined) return;
  const near = nearest(name, known);
  const expected = near ? `${near}, the nearest known option` : `one of ${known.join(', ')}`;
  throw invalidArgument(name, `an option that ${of} does not have`, expected);
}

/** Returns the JSON of a request. Throws ARGUMENT_INVALID for a value that JSON would change. */
export function requestBody(fields: object, options?: { isExact: boolean }): string {
  const json = stringifyJson(fields, options);
  if (json.ok) return json.text;
  const expected = 'JSON data; convert it to a string, an array or a plain object';
  throw invalidArgument(json.pointer.slice(1), json.found, expected);
}
