import { type AmbientCall, forbidAmbient } from '../environment/index.ts';

/**
 * Forbids real time, randomness and timers while a test body runs. Console output is exempt: a test
 * runner timestamps its lines with real time, which cannot affect the test.
 */

const PRINTING = ['debug', 'info', 'log', 'warn', 'error', 'dir', 'table', 'trace'] as const;

/**
 * Starts the ban and returns a function that lifts it. `onCall` is notified of each forbidden call,
 * because the caller may swallow the error. `installFakes` installs replacements and returns a
 * function that removes them.
 */
export function closeWorld(
  told: (call: AmbientCall) => void,
  furnish: () => () => void = () => () => undefined,
): () => void {
  const close = (): (() => void) => {
    const allow = forbidAmbient(told);
    const remove = furnish();
    return () => {
      remove();
      allow();
    };
  };
  let open = close();
  const before = PRINTING.map((name) => [name, console[name]] as const);
  for (const [name, print] of before) {
    console[name] = (...values: unknown[]): void => {
      open();
      try {
        Reflect.apply(print, console, values);
      } finally {
        open = close();
      }
    };
  }
  return () => {
    for (const [name, print] of before) console[name] = print;
    open();
  };
}
