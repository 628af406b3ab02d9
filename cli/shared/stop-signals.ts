/**
 * Ctrl-C and SIGTERM. A signal for a whole process group, as init systems and terminals send it, also comes a second time from `npx` or whatever else
 * has started this process and passes it on: what comes together counts once.
 */
import { realPorts } from '../../host/index.ts';

export type StopSignal = 'SIGINT' | 'SIGTERM';

/** Nobody who wants it to end at once presses twice so fast. */
const SAME_MS = 300;

const STOP_SIGNALS: readonly StopSignal[] = ['SIGINT', 'SIGTERM'];

/** Calls `stop` for each of `signals`, and says whether one came before. The others do nothing. @returns what ends that */
export function onStopSignal(
  stop: (signal: StopSignal, isAgain: boolean) => void,
  signals = STOP_SIGNALS,
  { clock }: Pick<typeof realPorts, 'clock'> = realPorts,
): () => void {
  let lastAtMs: number | undefined;
  const hear = (signal: StopSignal): void => {
    if (!signals.includes(signal)) return;
    const nowMs = clock.monotonicMs();
    const isAgain = lastAtMs !== undefined;
    if (lastAtMs !== undefined && nowMs - lastAtMs < SAME_MS) return;
    lastAtMs = nowMs;
    stop(signal, isAgain);
  };
  for (const signal of STOP_SIGNALS) process.on(signal, hear);
  return () => {
    for (const signal of STOP_SIGNALS) process.off(signal, hear);
  };
}
