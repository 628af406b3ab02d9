/** Copies a caller's message for a package's actor as plain data, and validates it. */
import Type from 'typebox';
import { KEY_BYTES_MAX } from '../../cluster/index.ts';
import {
  type CallerContext,
  checkedJson,
  checker,
  checkIdempotencyKey,
  DEFAULT_TENANT,
  failure,
  type Json,
  LIMITS,
  plainCopy,
  type Result,
  success,
  type TenantId,
  type TraceHeaders,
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
      timeoutMs: Type.Optional(Type.Integer({ minimum: 1, maximum: 600_000 })),
    },
    { additionalProperties: false },
  ),
);

const ASK_MS = 10_000;

export type ReadActorMessage = Required<
  Omit<ActorMessage, 'payload' | 'idempotencyKey' | 'callerTrace' | 'context'>
> &
  Pick<ActorMessage, 'context'> & {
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
  const { idempotencyKey, callerTrace, context } = checked.value;
  const invalidKey = checkIdempotencyKey(idempotencyKey);
  if (invalidKey) return invalidKey;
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
  });
}
