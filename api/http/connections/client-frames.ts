/** Reads the messages that a client sends on its connection. */
import Type from 'typebox';
import { checker, closed, failure, parseJson, type Result } from '../../../contracts/index.ts';
import type { BroadcastFrame, CallFrame } from '../../client/connections/protocol.ts';

const TIMEOUT_MAX_MS = 600_000;
const name = Type.String({ minLength: 1, maxLength: 64 });
const payload = Type.Optional(Type.Unknown());

const checkCall = checker(
  Type.Object(
    {
      id: Type.Integer({ minimum: 0 }),
      type: name,
      payload,
      idempotencyKey: Type.Optional(Type.String()),
      timeoutMs: Type.Optional(Type.Integer({ minimum: 1, maximum: TIMEOUT_MAX_MS })),
    },
    closed,
  ),
);
const checkBroadcast = checker(Type.Object({ broadcast: name, payload }, closed));

/** Fails with ARGUMENT_INVALID. */
export function readFrame(text: string): Result<CallFrame | BroadcastFrame> {
  const parsed = parseJson(text);
  const value = parsed.ok ? parsed.value : undefined;
  const isBroadcast = typeof value === 'object' && value !== null && 'broadcast' in value;
  const checked = parsed.ok ? (isBroadcast ? checkBroadcast : checkCall)(value) : undefined;
  if (checked?.ok) return checked;
  const problem = checked?.mismatch ?? {
    found: 'text that is not exact JSON',
    expected: 'a call or a broadcast',
  };
  return failure('ARGUMENT_INVALID', { argument: 'message', ...problem });
}
