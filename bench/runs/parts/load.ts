/** The workload of the `runs` suite: three sequential steps that each return a greeting. */
import { readdirSync, readFileSync } from 'node:fs';
import { type Measured, percentile } from '../../harness/statistics.ts';

export interface Runner {
  /** Resolves with the output of the last step. */
  readonly run: () => Promise<unknown>;
  readonly end: () => Promise<void>;
}

const GREETING = JSON.stringify({ greeting: 'Hello, you!' });
const WARM_UP = 100;
const ALONE = 200;
const IN_FLIGHT = 32;
const ROUND = 800;
const CLOCK_TICK_MS = 10;

async function runs({ run }: Runner, count: number, lanes = 1): Promise<readonly number[]> {
  const times: number[] = [];
  let left = count;
  const lane = async (): Promise<void> => {
    while (left-- > 0) {
      const startedMs = performance.now();
      const found = JSON.stringify(await run());
      if (found !== GREETING) throw new Error(`unexpected output: ${found}`);
      times.push(performance.now() - startedMs);
    }
  };
  await Promise.all(Array.from({ length: lanes }, lane));
  return times;
}

/** Returns the median latency of sequential runs, in milliseconds. */
export async function latency(runner: Runner): Promise<Measured> {
  await runs(runner, WARM_UP);
  const times = await runs(runner, ALONE);
  await runner.end();
  return percentile(times, 0.5);
}

/** Returns the steps per second of concurrent runs. */
export async function throughput(runner: Runner): Promise<Measured> {
  await runs(runner, ROUND, IN_FLIGHT);
  const startedMs = performance.now();
  await runs(runner, ROUND, IN_FLIGHT);
  const value = (ROUND * 3 * 1_000) / (performance.now() - startedMs);
  await runner.end();
  return { value, n: ROUND * 3 };
}

/** Returns the CPU time per run in milliseconds, including all descendant processes. */
export async function cpuTime(runner: Runner): Promise<Measured> {
  await runs(runner, ROUND, IN_FLIGHT);
  const before = processTreeCpuMs();
  await runs(runner, ROUND, IN_FLIGHT);
  const value = (processTreeCpuMs() - before) / ROUND;
  await runner.end();
  return { value, n: ROUND };
}

/** Returns the CPU time of this process and all its descendants. */
export function processTreeCpuMs(): number {
  const all = readdirSync('/proc').flatMap((pid) => {
    try {
      const stat = /^\d+$/.test(pid) ? readFileSync(`/proc/${pid}/stat`, 'utf8') : '';
      const [, parent, ...rest] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return stat === ''
        ? []
        : [{ pid, parent, ms: (Number(rest[9]) + Number(rest[10])) * CLOCK_TICK_MS }];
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
