/**
 * Polls a real system until a condition holds. The timeout only guards against a hang and is never
 * what a test measures.
 */
import { setTimeout as delay } from 'node:timers/promises';

export async function until<T>(
  what: string,
  check: () => Promise<T | undefined | false> | T | undefined | false,
  timeoutMs = 30_000,
): Promise<T> {
  const endMs = Date.now() + timeoutMs;
  for (;;) {
    const seen = await check();
    if (seen) return seen;
    if (Date.now() > endMs)
      throw new Error(`timed out after ${timeoutMs} ms waiting until: ${what}`);
    await delay(10);
  }
}
