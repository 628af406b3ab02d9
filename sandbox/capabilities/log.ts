/**
 * The `log` capability writes a skill's lines to the node's log. Lines are sent one way and
 * sanitized first.
 */

import { printable, printableJson } from '../printable.ts';
import type { LogFrame } from '../protocol/frames.ts';
import type { LogLine } from './backends.ts';
import { type Capability, malformed } from './capability.ts';

/**
 * Log lines arrive as their own frames (`run/hosted-run.ts`), so this capability serves no calls.
 */
export const log: Capability<'log'> = {
  /** Logging is requested unless the manifest opts out. */
  effective: (asked, granted) => asked !== false && granted === true,
  lacks: 'log for skills',
  refuse: ({ name }) => malformed('log', `the call ${name} does not exist`),
  serve: async ({ name }) => malformed('log', `the call ${name} does not exist`),
  actionOf: () => ({ resource: { type: 'Log', id: 'node' }, attributes: {} }),
};

const MESSAGE_LENGTH_MAX = 8_000;
const FIELD_LENGTH_MAX = 2_000;

export function logLine(
  frame: LogFrame,
  origin: Pick<LogLine, 'tenant' | 'skill' | 'correlationId' | 'attempt'>,
): LogLine {
  const { level, message, fields } = frame;
  return {
    level,
    message: printable(message, MESSAGE_LENGTH_MAX),
    ...(fields === undefined ? {} : { fields: printableJson(fields, FIELD_LENGTH_MAX) }),
    ...origin,
  };
}
