import { expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import type { ThreadExit, ThreadName } from '../../../contracts/index.ts';
import { runWorkerThread } from '../../../supervisor/index.ts';
import { type FromThread, onControl, postControl } from '../../../supervisor/thread-control.ts';
import { threadMonitor } from '../../../supervisor/thread-monitor.ts';
import { memoryPorts } from '../../support/memory-port.ts';
import { NODE, recordingLog, testSystem } from '../../support/systems.ts';

it('a thread answers control requests while it is still joining the cluster', async () => {
  const { clock, timers, advance } = simulatedTime();
  const [control, node] = memoryPorts();
  const received: FromThread[] = [];
  onControl<FromThread>(node, (message) => received.push(message));
  const boot = { node: NODE, thread: 't1' as ThreadName, epoch: 1 };
  const ports = { clock, timers, random: seededRandom('thread-life') };
  const tracing = { flush: () => undefined, stop: () => undefined };
  const running = runWorkerThread(
    { boot, ports, control, onPeer: () => undefined, streams: {} as never },
    { log: recordingLog().log, tracing, join: () => new Promise(() => undefined) },
  );
  postControl(node, { kind: 'report', id: 1 });
  await advance(100);
  expect(received).toMatchObject([{ kind: 'report', id: 1, report: { peers: [], refused: {} } }]);
  postControl(node, { kind: 'shut-down', drainMs: 0 });
  await advance(10_000);
  await running;
});

it('a thread counts as hung when its heartbeats stop, but not when the whole process was paused', async () => {
  const time = simulatedTime();
  let heldMs = 0;
  const clock = { ...time.clock, monotonicMs: () => time.clock.monotonicMs() + heldMs };
  const { system } = testSystem({ ...time, clock });
  let [beats, isExcused] = [0, false];
  const ends: ThreadExit[] = [];
  const group = {
    start: async () => undefined,
    stop: async () => undefined,
    terminate: (_thread: ThreadName, exit: ThreadExit) => ends.push(exit),
    heartbeats: () => beats,
    isExcused: () => isExcused,
  };
  const args = { group, thread: 't1' as ThreadName, hangMs: 10_000, drainMs: 0 };
  system.spawn(threadMonitor, args as never);
  await time.advance(5_000);
  // Simulate SIGSTOP and SIGCONT, or a machine that was suspended.
  heldMs = 60_000;
  await time.advance(2_000);
  expect(ends).toEqual([]);
  beats++;
  isExcused = true;
  await time.advance(60_000);
  expect(ends).toEqual([]);
  isExcused = false;
  await time.advance(11_000);
  expect(ends[0]).toMatchObject({ kind: 'hung' });
  await system.shutdown({ drainMs: 0 });
});
