import type { Json } from '../../contracts/index.ts';

/** A reminder or a durable message that waits for its next attempt. */
export interface FailingRow {
  readonly key: string;
  readonly cause: 'message' | 'reminder';
  /** The message type or the reminder's name. */
  readonly type: string;
  /** The `type` in the payload, which is the method if the message has an envelope. */
  readonly innerType: string | undefined;
  readonly failures: number;
}

const TYPE_LENGTH = 200;

export function failingMessage(
  key: string,
  { type, payload }: { readonly type: string; readonly payload?: Json },
  failures: number,
): FailingRow {
  const inner = typeof payload === 'object' && payload && 'type' in payload && payload.type;
  const innerType = typeof inner === 'string' ? inner.slice(0, TYPE_LENGTH) : undefined;
  return { key, cause: 'message', type: type.slice(0, TYPE_LENGTH), innerType, failures };
}
