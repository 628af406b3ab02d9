/**
 * Compares this machine's clock with the server's. Leases do not depend on it, but logs, traces and
 * receipts need it to agree on the order of events.
 */
import { type Check, fail, ok, skipped, warn } from './check.ts';

const FAIL_MS = 5_000;
const WARN_MS = 500;

export const clockCheck: Check = {
  layer: 'clock',
  needs: ['jetstream'],
  run: async ({ probed }) => {
    if (!probed) return skipped('nothing to check');
    const { skewMs, uncertaintyMs } = probed;
    const side = skewMs > 0 ? 'behind' : 'ahead of';
    const shown = `${Math.round(Math.abs(skewMs))} ms ${side} the server's (±${Math.ceil(uncertaintyMs)} ms)`;
    const sureMs = Math.abs(skewMs) - uncertaintyMs;
    const advice = 'Synchronise both machines with NTP (timedatectl set-ntp true).';
    if (sureMs > FAIL_MS) return fail(`the local clock is ${shown}`, advice);
    if (sureMs > WARN_MS) return warn(`the local clock is ${shown}`, advice);
    return ok(`the local clock is ${shown}`);
  },
};
