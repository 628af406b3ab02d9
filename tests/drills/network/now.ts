/**
 * Returns CLOCK_MONOTONIC in milliseconds. All processes of a kernel share it, so their times are
 * comparable.
 */
export const nowMs = (): number => Number(process.hrtime.bigint() / 1_000n) / 1_000;

export const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, ms));

/** Polls until the condition holds, and throws at the deadline. */
export async function until(
  what: string,
  holds: () => boolean | Promise<boolean>,
  limitMs = 30_000,
): Promise<void> {
  const endMs = nowMs() + limitMs;
  while (!(await holds())) {
    if (nowMs() > endMs) throw new Error(`timed out after ${limitMs} ms waiting until ${what}`);
    await sleep(10);
  }
}
