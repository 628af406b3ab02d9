/**
 * Sends a signal without throwing. Signal 0 only tests for the process.
 * @returns whether the process exists
 */
export function signalProcess(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
