/** Reads the CPU time of a process tree from `/proc`. */
import { readdirSync, readFileSync } from 'node:fs';

const CLOCK_TICK_MS = 10;

/** Returns the CPU time of this process and all its descendants. */
export function processTreeCpuMs(): number {
  const all = readdirSync('/proc').flatMap((pid) => {
    try {
      const stat = /^\d+$/.test(pid) ? readFileSync(`/proc/${pid}/stat`, 'utf8') : '';
      const [, parent, ...rest] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      // These are the user and system times of the process, and of its children that have exited.
      const ticks = rest.slice(9, 13).reduce((sum, each) => sum + Number(each), 0);
      return stat === '' ? [] : [{ pid, parent, ms: ticks * CLOCK_TICK_MS }];
    } catch {
      return [];
    }
  });
  const family = new Set([String(process.pid)]);
  for (let known = 0; known < family.size; ) {
    known = family.size;
    for (const { pid, parent = '' } of all) if (family.has(parent)) family.add(pid);
  }
  return all.reduce((sum, { pid, ms }) => sum + (family.has(pid) ? ms : 0), 0);
}
