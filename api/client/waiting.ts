/** The delays and timeouts of the client. */

export { returnable } from '../../host/returnable.ts';

const FIRST_DELAY_MS = 50;
const DELAY_MAX_MS = 1_000;

/** Exponential backoff with jitter, so that the clients of a lost node do not return all at once. */
export const backoffMs = (failures: number): number =>
  Math.min(DELAY_MAX_MS, FIRST_DELAY_MS * 2 ** failures) * (0.5 + Math.random() / 2);

/** Resolves after a delay, or as soon as `signal` aborts. */
export function pause(delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', done);
      resolve();
    };
    const timer = setTimeout(done, signal?.aborted ? 0 : delayMs);
    signal?.addEventListener('abort', done);
  });
}

/** Waits for `work`. Aborts the controller after `limitMs`, and rejects as soon as it is aborted. */
export function abortAfter<T>(
  limitMs: number,
  controller: AbortController,
  work: Promise<T>,
): Promise<T> {
  const { signal } = controller;
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => controller.abort(), limitMs);
    const settle = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', abort);
    };
    const abort = (): void => {
      settle();
      reject(signal.reason);
    };
    signal.addEventListener('abort', abort);
    if (signal.aborted) abort();
    work.finally(settle).then(resolve, reject);
  });
}

/** Waits for a credential. Returns an error if it is late or its source is unreachable. */
export function awaitCredential(
  limitMs: number,
  controller: AbortController,
  credential: Promise<string>,
): Promise<string | Error> {
  return abortAfter(limitMs, controller, credential).catch((thrown: unknown) => {
    if (controller.signal.aborted) return new Error('the token function did not return in time');
    if (!(thrown instanceof TypeError)) throw thrown;
    return new Error(`the token function threw ${thrown}`, { cause: thrown });
  });
}
