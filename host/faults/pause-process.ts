/** Lets a process stand still, all the time or most of it, and go on whatever becomes of whoever wanted that. */

import { spawn } from 'node:child_process';
import { signalProcess } from '../signal-process.ts';

/** For whoever wants it to say so again. */
const LEASE_MS = 5_000;
/** Of a process that goes on now and then, as one that shares a busy processor. */
const PERIOD_MS = 100;

/** Runs beside it: it lets the process go on when it hears nothing for so long, whatever has become of whoever wanted the pause. */
const GUARD = `
const [pid, leaseMs, share] = process.argv.slice(1).map(Number);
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
let timer = setTimeout(goOn, leaseMs);
process.stdin.on('end', goOn).on('error', goOn).on('data', () => {
  clearTimeout(timer);
  timer = setTimeout(goOn, leaseMs);
});
`;

/** A process that stands still. */
export interface PausedProcess {
  /** It stands still for another 5 s at most. */
  readonly renew: () => void;
  readonly goOn: () => void;
}

/** `share`: of the time in which it may go on. Without a word for 5 s it goes on by itself. */
export function pauseProcess(pid: number, share = 0): PausedProcess {
  const guard = spawn(
    process.execPath,
    ['-e', GUARD, String(pid), String(LEASE_MS), String(share)],
    {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    },
  );
  guard.stdin.on('error', () => undefined);
  guard.once('error', () => undefined);
  // One that is killed cannot do it.
  guard.once('exit', () => signalProcess(pid, 'SIGCONT'));
  return {
    renew: () => void guard.stdin.write('\n'),
    // It lets it go on when it ends, and once more when it has ended.
    goOn: () => void guard.stdin.end(),
  };
}
