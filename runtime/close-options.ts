/** Reads the options of `SkeinNode.close`, which has no way to fail and therefore logs a mistake. */
import { type Log, unknownOption } from '../contracts/index.ts';
import { CLOSE_OPTIONS } from './node-option-names.ts';
import type { SkeinNode } from './skein-node.ts';

/** The longest delay that a Node.js timer accepts. */
const GRACE_MS_MAX = 2 ** 31 - 1;

/** Returns the grace period that the caller has set, if it is valid. */
export function graceMsIn(
  options: Parameters<SkeinNode['close']>[0],
  log: Log,
): number | undefined {
  // As a listener, `close` receives the name of a signal.
  if (typeof options !== 'object' || options === null) return undefined;
  const unknown = unknownOption('close', CLOSE_OPTIONS, options);
  if (unknown) log.warn(unknown.error.message);
  const { graceMs } = options;
  if (graceMs === undefined) return undefined;
  if (typeof graceMs === 'number' && graceMs >= 0) return Math.min(graceMs, GRACE_MS_MAX);
  log.warn(`graceMs is ${String(graceMs)}, but must be a number from 0; the default applies`);
  return undefined;
}
