/** Copies a caller's message for a package's actor as plain data, and validates it. */
import Type from 'typebox';
import { KEY_BYTES_MAX } from '../../cluster/index.ts';
import {
  type CallerContext,
  type ConnectionOpening,
  checkedJson,
  checker,
  checkIdempotencyKey,
  DEFAULT_TENANT,
  type Failure,
  failure,
  type Json,
  LIMITS,
  packValue,
  plainCopy,
  type Result,
  success,
  type TenantId,
  type TraceHeaders,
  UnsupportedValueError,
} from '../../contracts/index.ts';
import { CarriedContextSchema, TraceHeadersSchema } from '../../contracts/schemas.ts';

/** A message from a client to the virtual actor of a skill package. */
export interface ActorMessage {
  /** The name of the skill. */
  readonly skill: string;
  readonly key: string;
  readonly type: string;
  /** JSON data. Without it, a method of a one-file actor gets undefined, and any other handler null. */
  readonly payload?: Json;
  /** Default: `default`. */
  readonly tenant?: string;
  /**
   * The timeout across all retries. Default: 10,000. The first message after the loss of a node
   * waits about 5 s for its lease to expire.
   */
  readonly timeoutMs?: number;
  /**
   * Makes the message safe to retry: the actor processes it once, and a repeat gets the first
   * reply. A different message with the same key fails with IDEMPOTENCY_KEY_REUSED. An actor
   * remembers each key for 24 hours, and its last 256 keys for longer.
   */
  readonly idempotencyKey?: string;
  /** The W3C Trace Context of the caller, whose trace the turn continues. */
  readonly callerTrace?: TraceHeaders;
  /** Texts about the caller, for the tools of the runs that the turn starts, also through other actors. */
  readonly context?: CallerContext;
  /** Who makes the call, as JSON of up to 4 KiB. A method reads it as `ctx.identity`. */
  readonly identity?: Json;
  /** @internal Set by a gateway for a call that has arrived on a connection. */
  readonly connectionId?: string;
  /** @internal Set by a gateway to ask for a connection instead of calling a method. */
  readonly opening?: ConnectionOpening;
}

const check = checker(
  Type.Object(
    {
      skill: Type.String({ pattern: '^[a-z][A-Za-z0-9_-]{0,63}$' }),
      key: Type.String({ minLength: 1, maxLength: LIMITS.stateKeyLength }),
      type: Type.String({ minLength: 1, maxLength: 64 }),
      payload: Type.Optional(Type.Unknown()),
      tenant: Type.Optional(Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' })),
      idempotencyKey: Type.Optional(Type.String()),
      callerTrace: Type.Optional(TraceHeadersSchema),
      context: Type.Optional(CarriedContextSchema),
      identity: Type.Optional(Type.Unsafe<Json>(Type.Unknown())),
      connectionId: Type.Optional(Type.String({ maxLength: 64 })),
      opening: Type.Optional(
        Type.Object(
          {
            id: Type.String({ maxLength: 64 }),
            gateway: Type.String({ minLength: 1, maxLength: 64 }),
            socket: Type.Integer({ minimum: 1 }),
          },
          { additionalProperties: false },
        ),
      ),
      timeoutMs: Type.Optional(Type.Integer({ minimum: 1, maximum: 600_000 })),
    },
    { additionalProperties: false },
  ),
);

const ASK_MS = 10_000;

/** Fails with ARGUMENT_INVALID unless an identity is JSON within its limit. Null would be taken for no identity. */
export function checkIdentity(identity: unknown): Failure | undefined {
  const json = checkedJson(identity, 'identity');
  if (!json.ok) return json;
  const [bytes, bytesMax] = [
    Buffer.byteLength(JSON.stringify(identity)),
    LIMITS.actorIdentityBytes,
  ];
  if (identity !== null && bytes <= bytesMax) return undefined;
  const found = identity === null ? 'null' : `${bytes} bytes`;
  const expected = `a value of up to ${bytesMax} bytes, such as the ID and the name of a user`;
  return failure('ARGUMENT_INVALID', { argument: 'identity', found, expected });
}

/** Returns the JSON forms of the values that a program in this process passes. Fails with ARGUMENT_INVALID. */
export function packArguments(given: {
  readonly payload: unknown;
  readonly identity: unknown;
}): Result<Pick<ActorMessage, 'payload' | 'identity'>> {
  const packed: Record<string, unknown> = {};
  for (const [argument, value] of Object.entries(given))
    try {
      packed[argument] = packValue(value);
    } catch (thrown) {
      if (!(thrown instanceof UnsupportedValueError)) throw thrown;
      const { pointer, found } = thrown;
      return failure('ARGUMENT_INVALID', { argument, pointer, found, expected: 'plain data' });
    }
  return success(packed);
}

export type ReadActorMessage = Required<
  Pick<ActorMessage, 'skill' | 'key' | 'type' | 'timeoutMs'>
> &
  Pick<ActorMessage, 'context' | 'identity' | 'connectionId' | 'opening'> & {
    readonly payload: Json | undefined;
    readonly tenant: TenantId;
    readonly idempotencyKey: string | undefined;
    readonly callerTrace?: TraceHeaders;
  };

/**
 * Validates a message and fills in its defaults. Fails with ARGUMENT_INVALID and the location of
 * the problem.
 */
export function readActorMessage(given: unknown): Result<ReadActorMessage> {
  const copied = plainCopy(given);
  const checked = copied.ok ? check(copied.value) : copied;
  if (!checked.ok) {
    const [, argument = ''] = checked.mismatch.pointer.split('/');
    return failure('ARGUMENT_INVALID', { argument: argument || 'message', ...checked.mismatch });
  }
  const { skill, key, type, payload, tenant, timeoutMs = ASK_MS } = checked.value;
  const { idempotencyKey, callerTrace, context, identity, connectionId, opening } = checked.value;
  const invalid =
    checkIdempotencyKey(idempotencyKey) ??
    (identity === undefined ? undefined : checkIdentity(identity));
  if (invalid) return invalid;
  // A lone surrogate would be replaced silently on its way to the sandbox.
  const encodable = checkedJson(payload ?? null, 'payload');
  if (!encodable.ok) return encodable;
  const tenantId = (tenant ?? DEFAULT_TENANT) as TenantId;
  const [bytes, bytesMax] = [Buffer.byteLength(key), KEY_BYTES_MAX - tenantId.length - 1];
  if (bytes > bytesMax) {
    const mismatch = { found: `${bytes} bytes`, expected: `at most ${bytesMax} bytes in UTF-8` };
    return failure('ARGUMENT_INVALID', { argument: 'key', ...mismatch });
  }
  return success({
    skill,
    key,
    type,
    payload: payload as Json | undefined,
    tenant: tenantId,
    timeoutMs,
    idempotencyKey,
    ...(callerTrace && { callerTrace }),
    ...(context && { context }),
    ...(identity !== undefined && { identity }),
    ...(connectionId !== undefined && { connectionId }),
    ...(opening && { opening }),
  });
}
