/**
 * Notices the real work that a scenario's code starts. Unlike a replaced global, a hook also sees a function
 * that a module has kept since before the simulation, such as `promisify(scrypt)`.
 */
import { createHook } from 'node:async_hooks';
import { realTimers } from '../../host/index.ts';

export interface RealWorkListener {
  /** Receives work on the thread pool. */
  readonly hold: (work: Promise<unknown>) => void;
  /** Called for a real timer that keeps the process alive. */
  readonly onRealTimer: () => void;
}

/** The fields of Node's resources that say whether they are at work. */
interface Resource {
  /** The callback of a job of `node:crypto`. A synchronous job has none. */
  readonly ondone?: unknown;
  /** The input that a handle of `node:zlib` is processing. */
  readonly buffer?: unknown;
  readonly hasRef?: () => boolean;
}

/** Reports to the listener of the code that starts the work, until the returned object is disposed of. */
export function watchRealWork(listenerOf: () => RealWorkListener | undefined): Disposable {
  const jobs = new Map<number, () => void>();
  const endOfJob = async (id: number, job: Resource): Promise<void> => {
    // The caller sets up the resource after the hook has returned.
    await Promise.resolve();
    if (job.ondone) await new Promise<void>((resolve) => jobs.set(id, resolve));
    jobs.delete(id);
  };
  const hook = createHook({
    trackPromises: false,
    init: (id, type, _trigger, resource: Resource) => {
      const listener = listenerOf();
      if (!listener) return;
      if (type.endsWith('REQUEST')) listener.hold(endOfJob(id, resource));
      else if (type === 'ZLIB') listener.hold(endOfCompression(resource));
      // A simulation waits for requests to the file system whenever it holds.
      else if (type.startsWith('FSREQ')) listener.hold(Promise.resolve());
      else if (type === 'Timeout')
        queueMicrotask(() => void (resource.hasRef?.() && listener.onRealTimer()));
    },
    after: (id) => jobs.get(id)?.(),
  }).enable();
  return { [Symbol.dispose]: () => void hook.disable() };
}

async function endOfCompression(handle: Resource): Promise<void> {
  do await new Promise<void>(realTimers.immediate);
  while (handle.buffer);
}
