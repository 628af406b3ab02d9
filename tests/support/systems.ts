/** Actor systems on virtual time: one thread, or several joined by in-memory links. */

import { type SimulatedTime, seededRandom, simulatedTime } from '../../chaos/environment/index.ts';
import { type Log, MAIN_THREAD, type NodeId, type ThreadName } from '../../contracts/index.ts';
import { ActorSystem } from '../../kernel/index.ts';
import { memoryPorts } from './memory-port.ts';

export const NODE = 'n-test' as NodeId;

export interface LogLine {
  readonly level: string;
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

export function recordingLog(): { readonly log: Log; readonly lines: LogLine[] } {
  const lines: LogLine[] = [];
  const at =
    (level: string) =>
    (message: string, fields: Readonly<Record<string, unknown>> = {}) => {
      lines.push({ level, message, fields });
    };
  return {
    log: { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') },
    lines,
  };
}

export interface TestThread {
  readonly time: SimulatedTime;
  readonly system: ActorSystem;
  readonly lines: LogLine[];
}

export function testSystem(
  time = simulatedTime(),
  thread: string = MAIN_THREAD,
  epoch = 0,
): TestThread {
  const { log, lines } = recordingLog();
  const ports = { clock: time.clock, timers: time.timers, random: seededRandom(`test/${thread}`) };
  const system = new ActorSystem({ node: NODE, thread: thread as ThreadName, epoch, ports, log });
  return { time, system, lines };
}

/** Two threads of one node with a link between them, on the same virtual time. */
export function twoThreads(): {
  readonly main: TestThread;
  readonly other: TestThread;
  readonly time: SimulatedTime;
} {
  const main = testSystem();
  const other = testSystem(main.time, 't1');
  join(main.system, other.system);
  return { main, other, time: main.time };
}

export function join(left: ActorSystem, right: ActorSystem): void {
  const [leftEnd, rightEnd] = memoryPorts();
  left.remote.connect(right.thread, leftEnd);
  right.remote.connect(left.thread, rightEnd);
}
