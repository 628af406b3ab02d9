/** Writes the responses of the HTTP API: JSON, problem documents, console files and event data. */
import type { ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import {
  type CodeProblem,
  decodeValue,
  ERROR_TABLE,
  type Json,
  type SkeinError,
  thrownValueOf,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { CORRELATION_HEADER } from '../client/protocol.ts';
import { CONSOLE_HEADERS, type ConsoleFile, gzipped } from '../console/serve-console.ts';
import { rateLimitHeaders } from './rate-limit-headers.ts';
import { adviceOf, UNREPEATABLE_STATUS } from './repeat-advice.ts';
import { detailOf } from './run-views.ts';

/** An error response, as defined by RFC 9457. */
export interface Problem {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly code: string;
  readonly detail: string;
  readonly retryable: boolean;
  /** The run that the request has, or may have, started or changed. */
  readonly run?: string;
  /** For an actor call, the ID that finds its trace and its log lines. */
  readonly correlationId?: string;
  /** For EVENTS_EXPIRED, the sequence of the actor's latest event. */
  readonly last?: number;
  /** For WORKFLOW_THREW, the error that the code threw. */
  readonly thrown?: { readonly name: string; readonly message: string; readonly code?: string };
  /** For WORKFLOW_THREW and TOOL_THREW, the whole error in its JSON form. */
  readonly thrownValue?: unknown;
  /** For CODE_INVALID, the mistakes in the code. */
  readonly problems?: readonly CodeProblem[];
  /** For CODE_INVALID and SKILL_BUILD_FAILED, the position of the first mistake, if it is known. */
  readonly line?: number;
  readonly column?: number;
  readonly file?: string;
}

/** A proxy closes a response that is silent for too long, which is 60 s in nginx. */
const HEARTBEAT_MS = 15_000;
const DISCARDED_BYTES: Partial<Record<SkeinError['code'], number>> = {
  ARGUMENT_INVALID: 64 * 1024 * 1024,
  OVERLOADED: 64 * 1024,
};

const TITLES: Readonly<Record<number, string>> = {
  400: 'Bad request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not found',
  405: 'Method not allowed',
  409: 'Conflict',
  410: 'Gone',
  422: 'Unprocessable content',
  424: 'Failed dependency',
  429: 'Too many requests',
  500: 'Internal server error',
  502: 'Bad gateway',
  503: 'Service unavailable',
  504: 'Gateway timeout',
};

/** A response whose request may have a correlation ID. `setHeader` would make Node store and check every header twice. */
export type CorrelatedResponse = ServerResponse & { correlationId?: string };

export function sendJson(
  response: CorrelatedResponse,
  status: number,
  body: unknown,
  type = 'application/json',
): void {
  const text = JSON.stringify(body);
  const { correlationId } = response;
  response.writeHead(status, {
    'content-type': type,
    'cache-control': 'no-store',
    'content-length': Buffer.byteLength(text),
    ...(correlationId !== undefined && { [CORRELATION_HEADER]: correlationId }),
  });
  response.end(text);
}

/** Describes an error to a client. For an internal error the client gets only the advice. */
export function problemOf(error: SkeinError): Problem {
  const { code, retryable } = error;
  const { affectedRun: run, isUnrepeatable } = adviceOf(error);
  const thrownValue = thrownValueOf(error);
  const status = isUnrepeatable ? UNREPEATABLE_STATUS : ERROR_TABLE[code].httpStatus;
  return {
    type: `https://skein.dev/errors/${code}`,
    title: TITLES[status] ?? 'Failed',
    status,
    code,
    detail: detailOf(error),
    retryable,
    ...(run && { run }),
    ...(code === 'EVENTS_EXPIRED' ? { last: (error.details as { last: number }).last } : {}),
    ...(code === 'WORKFLOW_THREW' ? thrownIn(error) : {}),
    ...(thrownValue !== undefined && { thrownValue }),
    ...(code === 'CODE_INVALID' ? mistakesOf(error) : {}),
    ...(code === 'SKILL_BUILD_FAILED' ? positionOf(error) : {}),
  };
}

function thrownIn({ details }: SkeinError): Pick<Problem, 'thrown'> {
  const thrown = decodeValue((details as { readonly thrown?: Json }).thrown ?? null);
  if (!(thrown instanceof Error)) return {};
  const { name, message, code } = thrown as Error & { readonly code?: unknown };
  const hasCode = typeof code === 'string' || typeof code === 'number';
  return { thrown: { name, message, ...(hasCode && { code: String(code) }) } };
}

function positionOf({ details }: SkeinError): Pick<Problem, 'file' | 'line' | 'column'> {
  const { file, line, column, at = '' } = details as Problem & { readonly at?: string };
  const thrown = /^(.+):(\d+):(\d+)$/.exec(at);
  if (thrown) return { file: thrown[1], line: Number(thrown[2]), column: Number(thrown[3]) };
  return line === undefined ? {} : { file, line, column };
}

function mistakesOf({ details }: SkeinError): Pick<Problem, 'problems' | 'line' | 'column'> {
  const { problems } = details as { readonly problems: readonly CodeProblem[] };
  const { line, column } = problems[0] ?? {};
  return { problems, ...(line ? { line } : {}), ...(column ? { column } : {}) };
}

/** Tells the client when to retry, and which quota it has exceeded. */
export function setRetryHeaders(response: ServerResponse, error: SkeinError): void {
  for (const [name, value] of Object.entries(retryHeadersOf(error)))
    response.setHeader(name, value);
}

export function retryHeadersOf(error: SkeinError): Readonly<Record<string, string>> {
  if (!error.retryable) return {};
  const nowMs = realPorts.clock.wallMs();
  const { untilMs = 0, retryAfterMs = untilMs - nowMs } = error.details as {
    readonly untilMs?: number;
    readonly retryAfterMs?: number;
  };
  return (
    rateLimitHeaders(error, nowMs) ?? {
      'retry-after': String(Math.max(1, Math.ceil(retryAfterMs / 1_000))),
    }
  );
}

/** Sends an error as a problem document. */
export function sendProblem(
  response: ServerResponse,
  error: SkeinError,
  extraFields: (problem: Problem) => object,
): void {
  if (response.headersSent) return void response.destroy();
  const standard = problemOf(error);
  const problem = { ...standard, ...extraFields(standard) };
  const { status } = problem;
  if (status === 401) response.setHeader('www-authenticate', 'Bearer');
  setRetryHeaders(response, error);
  if (response.req.method === 'POST' && !response.req.complete) skipBody(response, error);
  sendJson(response, status, problem, 'application/problem+json');
}

/**
 * Closing the connection avoids reading the rest of a rejected body, but a client that is still sending
 * may then miss the response. So the body of an invalid request is discarded instead, unless it is huge.
 * So is a small one under overload, because a new connection for each retry would add to the load.
 */
function skipBody(response: ServerResponse, { code }: SkeinError): void {
  const { req: request } = response;
  const isDiscarded = Number(request.headers['content-length']) <= (DISCARDED_BYTES[code] ?? -1);
  if (isDiscarded) request.resume();
  else response.setHeader('connection', 'close');
}

/** Sends each string as one server-sent event, with backpressure, for as long as the caller `isAuthorized`. */
export async function sendEventData(
  response: ServerResponse,
  lines: AsyncIterable<string>,
  isAuthorized: () => boolean,
): Promise<void> {
  response.writeHead(200, {
    'content-type': 'text/event-stream',
    'cache-control': 'no-store',
    'x-accel-buffering': 'no',
  });
  const beat = (): void => {
    if (!isAuthorized()) return void response.destroy();
    if (!response.writableEnded) response.write(': waiting\n\n');
    heartbeat = realPorts.timers.after(HEARTBEAT_MS, beat);
  };
  let heartbeat = realPorts.timers.after(HEARTBEAT_MS, beat);
  const events = async function* () {
    for await (const data of lines) yield `data: ${data}\n\n`;
  };
  await pipeline(events, response).finally(() => heartbeat.cancel());
}

export function sendConsoleFile(response: ServerResponse, file: ConsoleFile): void {
  const acceptsGzip = /\bgzip\b/.test(`${response.req.headers['accept-encoding']}`);
  const body = acceptsGzip ? gzipped(file) : Buffer.from(file.text);
  response.writeHead(200, {
    ...CONSOLE_HEADERS,
    vary: 'accept-encoding',
    'content-type': `${file.type}; charset=utf-8`,
    'content-length': body.length,
    ...(acceptsGzip ? { 'content-encoding': 'gzip' } : {}),
  });
  response.end(body);
}
