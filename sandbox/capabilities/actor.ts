/**
 * Capability `actor`: messages to virtual actors, `ctx.actor.tell(kind, key, message, body)` and `ask(kind, key, message, body,
 * { timeoutMs })`. A kind is that of a skill package's actor, of the skill's own tenant, or one that the program around the node
 * registered. Actors of the node itself have no kind, so no grant reaches them.
 */
import Type from 'typebox';
import { fits, type Json, LIMITS, type Result, type TenantId } from '../../contracts/index.ts';
import { type Capability, denied, malformed, resourceId } from './capability.ts';

/** A message of a skill to a virtual actor. */
export interface ActorCall {
  readonly kind: string;
  readonly key: string;
  readonly message: string;
  readonly body: Json;
  readonly tenant: TenantId;
  readonly timeoutMs: number;
  /** The actor in whose turn it is asked. */
  readonly from?: string;
}

/** Carries messages of skills to virtual actors. */
export interface Actors {
  /** Its reply. Failures: those of the turn, VIRTUAL_*, ASK_TIMEOUT. Never rejects. */
  readonly ask: (call: ActorCall) => Promise<Result<Json>>;
  /** Null once it is on its way; what becomes of it is not heard of. Failure: OVERLOADED. Never rejects. */
  readonly tell: (call: ActorCall) => Promise<Result<Json>>;
}

const isOptions = fits(
  Type.Object(
    { timeoutMs: Type.Optional(Type.Integer({ minimum: 1, maximum: LIMITS.skillWallMsMax })) },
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
    const [kind, key, message, _body, written = {}] = args;
    const isKey = typeof key === 'string' && key.length > 0 && key.length <= LIMITS.stateKeyLength;
    if (!isName(kind) || !isKey || !isName(message) || !isOptions(written)) {
      const reason = 'the arguments are kind, key, message, body?, { timeoutMs? }?';
      return malformed('actor', reason);
    }
    return kinds.includes(kind) ? undefined : denied('actor', `kind ${kind} was not granted`);
  },
  serve: ({ name, args, tenant }, _grant, actors) => {
    const [kind, key, message] = args as readonly string[] as [string, string, string];
    const { timeoutMs = TIMEOUT_MS } = (args[4] ?? {}) as { readonly timeoutMs?: number };
    const call = { kind, key, message, body: args[3] ?? null, tenant, timeoutMs };
    return name === 'actor.tell' ? actors.tell(call) : actors.ask(call);
  },
  actionOf: ({ args: [kind, key, message] }) => ({
    resource: { type: 'ActorKind', id: resourceId(kind) },
    attributes: { key: resourceId(key), message: resourceId(message) },
  }),
};
