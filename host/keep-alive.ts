/** Keeps this process alive, which the timers of the `Timers` interface do not. */
const TURN_MS = 2 ** 30;

/** @returns a function that allows the process to exit again */
export function keepAlive(): () => void {
  const turn = setInterval(() => undefined, TURN_MS);
  return () => clearInterval(turn);
}
