/** Reads the messages of replicas, which are not trusted. */
import Type from 'typebox';
import { TOOL_NAME } from '../../actors/index.ts';
import {
  checkedJson,
  checker,
  closed,
  ERROR_TABLE,
  type FromReplica,
  failure,
  flawOfLimits,
  type Json,
  jsonArgumentError,
  keepEncoded,
  parseJson,
  parseLeniently,
  plainJsonText,
  type ReplicaHello,
  type Result,
  type SkeinError,
  success,
  TOOL_PROTOCOL,
  type ToReplica,
} from '../../contracts/index.ts';

const TOOLS_MAX = 1_000;
const HELLO_LENGTH_MAX = 4 * 1024 * 1024;

const id = Type.String({ minLength: 1, maxLength: 64 });
const phrase = Type.String({ maxLength: 4_000 });
const name = Type.String({ pattern: '^[^\\p{C}]{1,200}$' });

/** `flawOfLimits` checks the values. */
const limitFields = { limit: Type.Number(), key: Type.Optional(Type.String()) };
const per = Type.Union([Type.Number(), Type.String()]);

export const ToolsSchema = Type.Record(
  Type.String({ pattern: TOOL_NAME.source }),
  Type.Object(
    {
      effects: Type.Optional(Type.Enum(['none', 'read', 'idempotent', 'once'])),
      concurrency: Type.Optional(Type.Object(limitFields, closed)),
      rateLimit: Type.Optional(Type.Object({ ...limitFields, per }, closed)),
      public: Type.Optional(
        Type.Object(
          { description: Type.String(), input: Type.Unknown(), output: Type.Unknown() },
          closed,
        ),
      ),
    },
    closed,
  ),
  { ...closed, maxProperties: TOOLS_MAX },
);

const checkHello = checker(
  Type.Object({
    type: Type.Literal('hello'),
    protocol: Type.Literal(TOOL_PROTOCOL.version),
    instance: Type.String({ pattern: '^[\\w.-]{8,100}$' }),
    connection: Type.Integer({ minimum: 1 }),
    name,
    deployment: Type.Optional(name),
    startedAtMs: Type.Optional(Type.Number()),
    concurrency: Type.Integer({ minimum: 1, maximum: TOOL_PROTOCOL.concurrencyMax }),
    tools: ToolsSchema,
    calls: Type.Array(id, { maxItems: 10 * TOOL_PROTOCOL.concurrencyMax }),
    isDraining: Type.Optional(Type.Boolean()),
    isBlocked: Type.Optional(Type.Boolean()),
  }),
);

const result = { type: Type.Literal('result'), id };
const place = { pointer: phrase, found: phrase };
export const ResultSchema = Type.Union([
  Type.Object({ ...result, output: Type.Unknown() }, closed),
  Type.Object({ ...result, interrupted: Type.Literal(true) }, closed),
  Type.Object({ ...result, thrown: Type.Unknown() }, closed),
  Type.Object({ ...result, error: Type.Object({ message: Type.String() }) }, closed),
  Type.Object(
    { ...result, invalidInput: Type.Object({ ...place, expected: phrase }, closed) },
    closed,
  ),
  Type.Object({ ...result, unsupportedOutput: Type.Object(place, closed) }, closed),
]);
export const ItemBatchSchema = Type.Object({
  from: Type.Integer({ minimum: 0, maximum: 2 ** 48 }),
  items: Type.Array(Type.Unknown()),
});
const checkProgress = checker(
  Type.Object({
    progress: Type.Optional(Type.Unknown()),
    emitted: Type.Optional(ItemBatchSchema.properties.from),
  }),
);
function checkHeartbeat(message: object): { readonly ok: boolean } {
  const checked = checkProgress(message);
  if (!checked.ok) return checked;
  const bytes = Buffer.byteLength(JSON.stringify(checked.value.progress ?? null));
  return { ok: bytes <= TOOL_PROTOCOL.progressBytes };
}
const ABOUT_CALLS = {
  result: {
    check: checker(ResultSchema),
    flaw: 'a result message that does not follow the protocol',
  },
  items: {
    check: checker(ItemBatchSchema),
    flaw: 'an items message that does not follow the protocol',
  },
  heartbeat: {
    check: checkHeartbeat,
    flaw: `a heartbeat that is malformed or has more than ${TOOL_PROTOCOL.progressBytes} bytes`,
  },
};
const checkEnvelope = checker(
  Type.Union([
    Type.Object({ type: Type.Enum(['result', 'items', 'heartbeat']), id }),
    Type.Object({ type: Type.Enum(['pong', 'drain', 'bye']) }),
  ]),
);

/** Fails with ARGUMENT_INVALID. */
export function readHello(text: string): Result<ReplicaHello> {
  if (text.length > HELLO_LENGTH_MAX) {
    const [found, expected] = [`${text.length} characters`, `at most ${HELLO_LENGTH_MAX}`];
    return failure('ARGUMENT_INVALID', { argument: 'hello', found, expected });
  }
  const parsed = storableJson(text, 'hello');
  if (!parsed.ok) return parsed;
  const checked = checkHello(parsed.value);
  if (!checked.ok) return failure('ARGUMENT_INVALID', { argument: 'hello', ...checked.mismatch });
  for (const [tool, declared] of Object.entries(checked.value.tools)) {
    const flaw = flawOfLimits(declared);
    if (!flaw) continue;
    const { field, found, expected } = flaw;
    const pointer = `/tools/${tool}/${field}`;
    return failure('ARGUMENT_INVALID', { argument: 'hello', pointer, found, expected });
  }
  return success(checked.value);
}

/**
 * Reads a later message. An unusable one about a call fails only that call, because the replica would send it
 * again on every connection. Fails with ARGUMENT_INVALID.
 */
export function readMessage(text: string): Result<Exclude<FromReplica, ReplicaHello>> {
  const parsed = storableJson(text, 'message');
  const envelope = checkEnvelope(parsed.ok ? parsed.value : parseLeniently(text));
  if (!envelope.ok)
    return parsed.ok
      ? failure('ARGUMENT_INVALID', { argument: 'message', ...envelope.mismatch })
      : parsed;
  const message = envelope.value;
  if (message.type !== 'result' && message.type !== 'items' && message.type !== 'heartbeat')
    return success({ type: message.type });
  const { check, flaw } = ABOUT_CALLS[message.type];
  if (parsed.ok && check(message).ok) return success(message as Exclude<FromReplica, ReplicaHello>);
  const found = parsed.ok ? flaw : (parsed.error as SkeinError<'ARGUMENT_INVALID'>).details.found;
  return success({ type: 'result', id: message.id, unsupportedOutput: { pointer: '', found } });
}

function storableJson(text: string, argument: string): Result<unknown> {
  // Most replicas send what `JSON.stringify` writes. One comparison then shows that the value is exact and storable.
  const value = parseLeniently(text);
  if (plainJsonText(value) === text) {
    keepOutputText(value, text);
    return success(value);
  }
  const parsed = parseJson(text);
  if (!parsed.ok) return failure('ARGUMENT_INVALID', jsonArgumentError(argument, parsed.error));
  const checked = checkedJson(parsed.value, argument);
  return checked.ok ? parsed : checked;
}

/** Lets the run store and pass on the output of a result without encoding it again. `text` is what `JSON.stringify` writes. */
function keepOutputText(message: unknown, text: string): void {
  if (typeof message !== 'object' || message === null || !('output' in message)) return;
  const { output, ...others } = message;
  if (typeof output !== 'object' || Object.keys(message).at(-1) !== 'output') return;
  const head = JSON.stringify({ ...others, output: 0 }).slice(0, -'0}'.length);
  keepEncoded(output as Json, text.slice(head.length, -1));
}

/** Returns the message that tells a replica why its connection ends. */
export const refusalOfReplica = ({ code, message, retryable }: SkeinError): ToReplica => ({
  type: 'error',
  code,
  status: ERROR_TABLE[code].httpStatus,
  detail: message,
  retryable,
});
