/** Reads the query, headers and body of a request, and validates them against an operation's schemas. */
import type { IncomingMessage } from 'node:http';
import Type from 'typebox';
import {
  checker,
  checkIdempotencyKey,
  type Failure,
  failure,
  type Result,
  refuseTooComplex,
  refuseUndecodable,
  success,
} from '../../contracts/index.ts';
import { MINIMAL_ANSWER } from '../client/protocol.ts';
import { type BodyLimit, checkBody, parseBodyText, readChecked } from '../control/socket.ts';
import type { ApiRequest, Operation } from './operation.ts';
import type { SocketRequest } from './socket-request.ts';

export type Validated = Pick<ApiRequest, 'query' | 'body' | 'idempotencyKey' | 'prefersMinimal'>;
/** An HTTP request, or one whose body has arrived as a text. */
type Request = IncomingMessage | Pick<SocketRequest, 'url' | 'headers' | 'body'>;
type Check = ReturnType<typeof checker>;

export const acceptAny: Check = (value) => ({ ok: true, value });

const checkEmpty = checker(Type.Object({}, { additionalProperties: false }));

/** A field such as `version` in a request to delete something must not be taken for an empty request. */
const checkNoBody: Check = (value) => (value == null ? acceptAny(undefined) : checkEmpty(value));

const invalid = (argument: string, mismatch: { found: string; expected: string }): Failure =>
  failure('ARGUMENT_INVALID', { argument, ...mismatch });

/** Returns a function that reads a request for this operation. It fails with ARGUMENT_INVALID or OVERLOADED. */
export function validatorFor(
  operation: Operation,
): (request: Request, bound: BodyLimit) => Promise<Result<Validated>> {
  const readQuery = queryReader(operation);
  const check = operation.body ? checker(operation.body) : checkNoBody;
  return async (request, bound) => {
    const idempotencyKey = request.headers['idempotency-key']?.toString();
    const query = checkIdempotencyKey(idempotencyKey, 'Idempotency-Key') ?? readQuery(request);
    if (!query.ok) return query;
    const body = await readBoundedBody(request, operation.method, check, bound);
    if (!body.ok) return body;
    const prefersMinimal = request.headers.prefer
      ?.toString()
      .replaceAll('"', '')
      .includes(MINIMAL_ANSWER);
    return success({ query: query.value, body: body.value, idempotencyKey, prefersMinimal });
  };
}

function queryReader({ query: schema }: Operation): (request: Request) => Result<unknown> {
  const check = schema ? checker(schema) : checkEmpty;
  const typeOf = (name: string): unknown => Object(schema?.properties[name]).type;
  return ({ url = '' }) => {
    if (!schema && !url.includes('?')) return success({});
    const search = /\?.*/.exec(url)?.[0] ?? '';
    const undecodable = refuseUndecodable(search.slice(1), 'query');
    if (undecodable) return undecodable;
    const parameters = new URLSearchParams(search);
    const repeated = [...parameters.keys()].find(
      (name, at, all) => all.indexOf(name) < at && typeOf(name) !== 'array',
    );
    if (repeated !== undefined)
      return invalid(`query/${repeated}`, { found: 'more than one value', expected: 'one value' });
    const query = Object.fromEntries(
      [...parameters].map(([name, text]) => {
        if (typeOf(name) === 'array') return [name, parameters.getAll(name)];
        return [name, typeOf(name) === 'integer' && /^-?\d+$/.test(text) ? Number(text) : text];
      }),
    );
    const checked = check(query);
    if (checked.ok) return success(query);
    const { pointer, ...mismatch } = checked.mismatch;
    return invalid(`query${pointer}`, mismatch);
  };
}

/** Reads the `Last-Event-ID` header of an event stream. Fails with ARGUMENT_INVALID. */
export function lastEventIdOf(request: IncomingMessage): Result<number | undefined> {
  const text = request.headers['last-event-id']?.toString();
  if (!text) return success(undefined);
  if (/^\d{1,15}$/.test(text)) return success(Number(text));
  const problem = { found: text.slice(0, 100), expected: 'the sequence of an event' };
  return invalid('Last-Event-ID', problem);
}

/** Reads a JSON body. Its size and depth are limited before `check` runs, because schema validation recurses. */
export async function readBoundedBody(
  request: Request,
  method: string,
  check: Check,
  bound: BodyLimit,
): Promise<Result<unknown>> {
  let tooComplex: Failure | undefined;
  const guarded: Check = (value) => {
    tooComplex = refuseTooComplex(value);
    return tooComplex ? acceptAny(value) : check(value);
  };
  const body =
    'socket' in request
      ? await readChecked(request, { method, check: guarded }, bound)
      : checkText(request.body, guarded, bound);
  return tooComplex ?? body;
}

function checkText(text: string | undefined, check: Check, { take }: BodyLimit): Result<unknown> {
  if (text === undefined) return checkBody(undefined, check);
  const parsed = take(Buffer.byteLength(text)) ?? parseBodyText(text);
  return parsed.ok ? checkBody(parsed.value, check) : parsed;
}
