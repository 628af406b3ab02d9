/** Redraws the terminal periodically until Ctrl-C. */
import { realPorts } from '../../host/index.ts';
import { printLine } from './output.ts';

const HOME_AND_CLEAR = '\u001b[H\u001b[J';

/** Replaces the screen on a terminal, and appends otherwise. */
export function drawLines(lines: readonly string[]): void {
  if (process.stdout.isTTY === true) process.stdout.write(HOME_AND_CLEAR);
  printLine(lines.join('\n'));
}

/**
 * Calls `refresh` repeatedly, `everyMs` after each call ends. Resolves on Ctrl-C or when stdout
 * closes.
 */
export async function refreshUntilStopped(
  everyMs: number,
  refresh: () => Promise<unknown>,
): Promise<void> {
  const { promise: over, resolve: end } = Promise.withResolvers<void>();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => end());
  process.stdout.once('error', () => end());
  let isStopped = false;
  const next = (): void => {
    realPorts.timers.after(everyMs, async () => {
      if (isStopped) return;
      await refresh();
      next();
    });
  };
  next();
  await over;
  isStopped = true;
}
