/**
 * The `actor` capability sends messages to virtual actors: `ctx.actor.tell(kind, key, message,
 * body)` and `ask(kind, key, message, body, { timeoutMs })`. The actor type comes from a skill
 * package of the same tenant or is registered by the embedding program. No grant reaches the node's
 * system actors or Skein's own actor types.
 */
import Type from 'typebox';
import { fits, LIMITS } from '../../contracts/index.ts';
import type { ActorCall } from './backends.ts';
import { type Capability, denied, malformed, resourceId } from './capability.ts';

const isOptions = fits(
  Type.Object(
    {
      timeoutMs: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.skillWallMsMax })),
      /** Set by `getActor`, because an undefined argument before the options arrives as null. */
      isBodyOmitted: Type.Optional(Type.Boolean()),
    },
    { additionalProperties: false },
  ),
);
const TIMEOUT_MS = 10_000;
const isName = (given: unknown): given is string =>
  typeof given === 'string' && given.length > 0 && given.length <= 64 && !given.startsWith('$');

export const actor: Capability<'actor'> = {
  effective: (asked, granted) =>
    asked && granted
      ? { kinds: asked.kinds.filter((name) => granted.kinds.includes(name)) }
      : undefined,
  lacks: 'virtual actors',
  refuse: ({ args }, { kinds }) => {
    const [kind, key, message, body = null, written = {}] = args;
    const isKey = typeof key === 'string' && key.length > 0 && key.length <= LIMITS.stateKeyLength;
    if (!isName(kind) || !isKey || !isName(message) || !isOptions(written)) {
      const reason = 'the arguments must be kind, key, message, body?, { timeoutMs? }?';
      return malformed('actor', reason);
    }
    // Messages in flight are bounded by their number, so `outputBytes` does not raise this limit.
    if (Buffer.byteLength(JSON.stringify(body)) > LIMITS.hostCallArgumentBytes)
      return malformed('actor', `the body exceeds ${LIMITS.hostCallArgumentBytes} bytes`);
    return kinds.includes(kind) ? undefined : denied('actor', `actor type ${kind} was not granted`);
  },
  serve: ({ name, args, tenant, writer, callerTrace, idempotencyKey: callId }, _grant, actors) => {
    const [kind, key, message] = args as readonly string[] as [string, string, string];
    const options = (args[4] ?? {}) as Partial<ActorCall>;
    const { timeoutMs = TIMEOUT_MS, isBodyOmitted = args.length < 4 } = options;
    const call = {
      kind,
      key,
      message,
      body: args[3] ?? null,
      isBodyOmitted,
      tenant,
      timeoutMs,
      ...(callerTrace && { callerTrace }),
    };
    if (name === 'actor.tell') return actors.tell(call, callId);
    return actors.ask(writer === undefined ? call : { ...call, idempotencyKey: writer }, callId);
  },
  actionOf: ({ args: [kind, key, message] }) => ({
    resource: { type: 'ActorKind', id: resourceId(kind) },
    attributes: { key: resourceId(key), message: resourceId(message) },
  }),
};
