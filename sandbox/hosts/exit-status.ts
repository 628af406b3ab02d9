/**
 * Decodes exit codes above 128, by which a wrapper such as bubblewrap or a shell reports the signal
 * that killed its child.
 */
import { constants } from 'node:os';
import type { ProcessExit } from '../../contracts/index.ts';

/** When two names share a number, the first is the common one and wins. */
const SIGNALS = new Map(
  Object.entries(constants.signals)
    .reverse()
    .map(([name, number]) => [number, name]),
);

/**
 * Replaces an exit code with the signal that it encodes, if any: 137 is SIGKILL and 134 is SIGABRT.
 */
export function signalled(exit: ProcessExit): ProcessExit {
  const { exitCode, signal } = exit;
  const name = signal === null && exitCode !== null ? SIGNALS.get(exitCode - 128) : undefined;
  return name === undefined ? exit : { exitCode: null, signal: name };
}
