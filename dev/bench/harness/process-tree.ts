/** Reads the CPU time and the memory of a process tree from `/proc`. */
import { readdirSync, readFileSync } from 'node:fs';

const CLOCK_TICK_MS = 10;

/** Returns an empty string if the process has exited. */
function readOf(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/** Returns a process and its descendants, each with the fields of `stat` from the parent's ID on. */
function familyOf(root: number): readonly { readonly pid: string; readonly fields: string[] }[] {
  const all = readdirSync('/proc').flatMap((pid) => {
    const stat = /^\d+$/.test(pid) ? readOf(pid, 'stat') : '';
    return stat === '' ? [] : [{ pid, fields: stat.slice(stat.lastIndexOf(')') + 4).split(' ') }];
  });
  const family = new Set([String(root)]);
  for (let known = 0; known < family.size;) {
    known = family.size;
    for (const { pid, fields } of all) if (family.has(fields[0] ?? '')) family.add(pid);
  }
  return all.filter(({ pid }) => family.has(pid));
}

/** Returns the CPU time of a process and all its descendants. */
export function processTreeCpuMs(root: number = process.pid): number {
  // These are the user and system times of the process, and of its children that have exited.
  const ticks = familyOf(root).flatMap(({ fields }) => fields.slice(10, 14));
  return ticks.reduce((sum, each) => sum + Number(each) * CLOCK_TICK_MS, 0);
}

/** Returns the proportional set size of a process and all its descendants, in KiB. */
export const processTreePssKiB = (root: number = process.pid): number =>
  familyOf(root).reduce(
    (sum, { pid }) => sum + Number(/^Pss:\s+(\d+)/m.exec(readOf(pid, 'smaps_rollup'))?.[1] ?? 0),
    0,
  );

/** Returns the children of this process whose command line contains `text`. */
export const childrenWith = (text: string): readonly number[] =>
  readdirSync('/proc/self/task')
    .flatMap((thread) => readOf('self', `task/${thread}/children`).match(/\d+/g) ?? [])
    .filter((pid) => readOf(pid, 'cmdline').includes(text))
    .map(Number);
