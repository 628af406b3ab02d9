/**
 * On a stop signal, `next start` finishes its HTTP requests and calls `process.exit`, without a hook that could wait for
 * anything else. This module delays that exit until the connections of the process have finished their tool calls.
 */
import { processMap } from './process-state.ts';

/** What the shutdown needs of a connection. Both functions may be called repeatedly. */
export interface Stoppable {
  /** Takes no further tool calls, but still sends requests. */
  readonly drain: () => Promise<void>;
  readonly close: () => Promise<void>;
}

const EXIT_CODES = { SIGINT: 130, SIGTERM: 143 } as const;
type StopSignal = keyof typeof EXIT_CODES;

/** An open request may wait for a run that needs a tool. A stream may never end, so the tools do not wait for all requests. */
const DRAIN_AFTER_MS = 5_000;

/**
 * Closes a connection before a production server of Next.js exits. It does nothing in any other process.
 * @returns a function to call once the connection has closed
 */
export function closeBeforeNextExits(connection: Stoppable): () => void {
  if (process.env.NEXT_RUNTIME !== 'nodejs' || process.env.NODE_ENV === 'development')
    return () => undefined;
  const open = processMap<Stoppable>('next.connections');
  const watched = processMap<true>('next.signals');
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    if (!watched.has(signal)) process.prependOnceListener(signal, () => delayExit(signal, open));
    watched.set(signal, true);
  }
  const id = crypto.randomUUID();
  open.set(id, connection);
  return () => void open.delete(id);
}

function delayExit(signal: StopSignal, open: ReadonlyMap<string, Stoppable>): void {
  const all = (step: keyof Stoppable): Promise<unknown> =>
    Promise.allSettled(Array.from(open.values(), (connection) => connection[step]()));
  setTimeout(() => all('drain'), DRAIN_AFTER_MS).unref();
  const exit = process.exit.bind(process);
  process.exit = ((code) => {
    // Earlier versions of Next.js exit with 0. Any other code reports a failure, which must not wait.
    const isOrderly = code === EXIT_CODES[signal] || code === 0;
    if (!isOrderly || open.size === 0) exit(code ?? process.exitCode);
    void all('close').then(() => exit(code));
  }) as typeof process.exit;
  // Without the listener of this module, the signal would have ended the process.
  if (process.listenerCount(signal) === 0) process.exit(EXIT_CODES[signal]);
}
