/** Lets the user attach a debugger to this process and break at a given line. */
import inspector from 'node:inspector';
import { isAbsolute } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';

/**
 * A separate thread sets the breakpoint, because the thread that owns the inspector session must
 * not be paused by it.
 */
const BREAKPOINT = `
const { Session } = require('node:inspector');
const { parentPort, workerData } = require('node:worker_threads');
const session = new Session();
session.connectToMainThread();
session.post('Debugger.enable', () =>
  session.post('Debugger.setBreakpointByUrl', workerData, () => parentPort.postMessage('set')));
parentPort.on('message', () => undefined);
`;

/** Whether a debugger can attach to this process. */
export const isInspected = (): boolean => inspector.url() !== undefined;

const BINDING_MS = 500;

/** Waits for a debugger that binds the breakpoints of a new script without pausing it. Keeps the process alive. */
export const letBreakpointsBind = (): Promise<void> => delay(BINDING_MS);

/**
 * Opens the inspector on loopback, passes its address to `tell`, and waits for a debugger. The main
 * thread then breaks at the one-based `line` of `file`, which is a path or the name of a script.
 * @returns a function that closes the inspector
 */
export async function stopAt(
  { file, line }: { readonly file: string; readonly line: number },
  tell: (address: string) => void,
): Promise<() => Promise<void>> {
  awaitDebugger(tell);
  const workerData = {
    lineNumber: line - 1,
    url: isAbsolute(file) ? pathToFileURL(file).href : file,
  };
  const worker = new Worker(BREAKPOINT, { eval: true, workerData });
  await new Promise<void>((set) => worker.once('message', () => set()));
  return async () => {
    await worker.terminate();
    inspector.close();
  };
}

/**
 * Opens the inspector on loopback, passes its address to `tell`, waits for a debugger, and then pauses, so
 * that breakpoints can be set in the scripts that are loaded.
 * @returns a function that closes the inspector
 */
export function pauseForDebugger(tell: (address: string) => void): () => void {
  awaitDebugger(tell);
  // biome-ignore lint/suspicious/noDebugger: Set breakpoints in your own files now, and then continue.
  debugger;
  return () => inspector.close();
}

function awaitDebugger(tell: (address: string) => void): void {
  if (!inspector.url()) inspector.open(0, '127.0.0.1');
  tell(new URL(inspector.url() ?? '').host);
  inspector.waitForDebugger();
}
