/**
 * Handles Ctrl-C and SIGTERM. A signal sent to the process group arrives twice when a parent such
 * as `npx` forwards it, so signals in quick succession count once.
 */
import { realPorts } from '../../host/index.ts';

export type StopSignal = 'SIGINT' | 'SIGTERM';

/** This is shorter than a deliberate second key press. */
const DUPLICATE_MS = 300;

const STOP_SIGNALS: readonly StopSignal[] = ['SIGINT', 'SIGTERM'];

/**
 * Calls `stop` for each of `signals`, with whether one came before. Other stop signals are ignored.
 * @returns a function that removes the handler
 */
export function onStopSignal(
  stop: (signal: StopSignal, isAgain: boolean) => void,
  signals = STOP_SIGNALS,
  { clock }: Pick<typeof realPorts, 'clock'> = realPorts,
): () => void {
  let lastAtMs: number | undefined;
  const onSignal = (signal: StopSignal): void => {
    if (!signals.includes(signal)) return;
    const nowMs = clock.monotonicMs();
    const isAgain = lastAtMs !== undefined;
    if (lastAtMs !== undefined && nowMs - lastAtMs < DUPLICATE_MS) return;
    lastAtMs = nowMs;
    stop(signal, isAgain);
  };
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal);
  return () => {
    for (const signal of STOP_SIGNALS) process.off(signal, onSignal);
  };
}

/** Returns a signal that the first Ctrl-C aborts. The second Ctrl-C exits the process. */
export function abortOnStopSignal(): {
  readonly signal: AbortSignal;
  readonly release: () => void;
} {
  const controller = new AbortController();
  const release = onStopSignal((_signal, isAgain) => {
    if (isAgain) process.exit(130);
    controller.abort();
  });
  return { signal: controller.signal, release };
}
