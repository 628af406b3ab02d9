/** Drives a scenario of either family on virtual time, and prints what happens in it. */
import type { SimulatedTime } from '../../../chaos/environment/index.ts';
import { type Log, reasonOf } from '../../../contracts/index.ts';
import { silentLog } from '../../../telemetry/index.ts';
import type { Trace } from './client.ts';

export function tracing(
  time: SimulatedTime,
  print?: (line: string) => void,
): { trace: Trace; logOf: (node: string) => Log } {
  const trace: Trace = (what, details = '') =>
    print?.(`${(time.clock.monotonicMs() / 1_000).toFixed(3)} ${what} ${JSON.stringify(details)}`);
  const logOf = (node: string): Log => {
    const write: Trace = (message, fields) => trace(`${node}: ${message}`, fields);
    const log = {
      ...silentLog(time.clock),
      info: write,
      warn: write,
      error: write,
      child: () => log,
    };
    return log;
  };
  return { trace, logOf };
}

/** Advances time until the work ends. Returns why it did not succeed. */
export async function drive(
  time: SimulatedTime,
  work: Promise<void>,
  limitMs: number,
): Promise<string | undefined> {
  let ended: { problem?: string } | undefined;
  work.then(
    () => {
      ended = {};
    },
    (thrown) => {
      ended = { problem: reasonOf(thrown) };
    },
  );
  while (!ended && time.clock.monotonicMs() < limitMs) await time.advance(5);
  return ended ? ended.problem : 'an operation did not return';
}
