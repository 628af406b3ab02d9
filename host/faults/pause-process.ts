/** Pauses or throttles a process, and resumes it even if the caller dies. */

import { spawn } from 'node:child_process';
import { signalProcess } from '../signal-process.ts';

/** The caller must renew the pause within this time. */
const LEASE_MS = 5_000;
/** The duty cycle of a throttled process, which imitates a contended CPU. */
const PERIOD_MS = 100;

/** A watchdog process that resumes the target when the lease expires or its stdin closes. */
const GUARD = `
const [pid, leaseMs, share] = process.argv.slice(1).map(Number);
const untilFile = process.argv[4];
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
const goOn = () => {
  try { process.kill(pid, 'SIGCONT'); } catch {}
  process.exit();
};
const send = (signal) => {
  try { process.kill(pid, signal); } catch { process.exit(); }
};
send('SIGSTOP');
const rest = () => {
  send('SIGCONT');
  setTimeout(() => {
    send('SIGSTOP');
    setTimeout(rest, ${PERIOD_MS} * (1 - share));
  }, ${PERIOD_MS} * share);
};
if (share > 0) setTimeout(rest, ${PERIOD_MS} * (1 - share));
if (untilFile) setInterval(() => require('node:fs').existsSync(untilFile) && goOn(), ${PERIOD_MS});
let timer = setTimeout(goOn, leaseMs);
process.stdin.on('end', goOn).on('error', goOn).on('data', () => {
  clearTimeout(timer);
  timer = setTimeout(goOn, leaseMs);
});
`;

/** A paused process. */
export interface PausedProcess {
  /** Extends the pause by one lease. */
  readonly renew: () => void;
  readonly goOn: () => void;
}

/**
 * Pauses a process, except for the fraction `share` of the time. It resumes after `leaseMs`
 * without a renewal, or as soon as `untilFile` exists.
 */
export function pauseProcess(
  pid: number,
  share = 0,
  {
    leaseMs = LEASE_MS,
    untilFile = '',
  }: { readonly leaseMs?: number; readonly untilFile?: string } = {},
): PausedProcess {
  const guard = spawn(
    process.execPath,
    ['-e', GUARD, String(pid), String(leaseMs), String(share), untilFile],
    {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    },
  );
  guard.stdin.on('error', () => undefined);
  guard.once('error', () => undefined);
  // A watchdog that was killed cannot resume the process itself.
  guard.once('exit', () => signalProcess(pid, 'SIGCONT'));
  return {
    renew: () => void guard.stdin.write('\n'),
    // The watchdog resumes the process as it exits, and the exit handler does so again.
    goOn: () => void guard.stdin.end(),
  };
}
