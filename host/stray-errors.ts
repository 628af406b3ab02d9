/**
 * Contains the errors that trusted code leaves behind in a node's process: exceptions from its
 * timers and callbacks, and unhandled rejections, which Node raises as exceptions. Any other
 * uncaught exception ends the process as usual.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

type Report = (thrown: unknown) => void;

const reports = new AsyncLocalStorage<Report | undefined>();
let isListening = false;

function onUncaught(thrown: unknown): void {
  const report = reports.getStore();
  if (report) return uncontained(() => report(thrown));
  if (process.listenerCount('uncaughtException') > 1) return;
  // Without a listener, Node prints the error and exits with its usual code.
  process.off('uncaughtException', onUncaught);
  process.nextTick(() => {
    throw thrown;
  });
}

/** Runs `work`. An uncaught error of anything that it starts goes to `report`. */
export function contained<T>(report: Report, work: () => T): T {
  if (!isListening) process.on('uncaughtException', onUncaught);
  isListening = true;
  return reports.run(report, work);
}

/** Runs Skein's own code on behalf of contained work, so that its errors are not taken for that work's. */
export const uncontained = <T>(work: () => T): T => reports.run(undefined, work);

/** Returns whether the exception that is being handled comes from contained work. */
export const isContained = (): boolean => reports.getStore() !== undefined;
