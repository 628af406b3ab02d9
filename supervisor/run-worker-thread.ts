/** The main routine of a worker thread: an actor system linked to the other threads. */
import { assertNever, type Log, within } from '../contracts/index.ts';
import type { ThreadStart } from '../host/index.ts';
import { ActorSystem } from '../kernel/index.ts';
import type { Tracing } from '../telemetry/index.ts';
import type { Joined } from './join-cluster.ts';
import { onControl, postControl, type ThreadBoot, type ToThread } from './thread-control.ts';

/** The dependencies of a worker thread, other than its ports. */
export interface WorkerThreadDependencies {
  readonly log: Log;
  readonly tracing: Tracing;
  /** Connects the thread to the cluster. Resolves to undefined if it does not join one. */
  readonly join: (system: ActorSystem) => Promise<Joined | undefined>;
}

const JOIN_MS = 2_000;

/** Runs a worker thread until the main thread tells it to shut down. */
export async function runWorkerThread(
  { boot, ports, control, onPeer }: ThreadStart,
  { log, tracing, join }: WorkerThreadDependencies,
): Promise<void> {
  const { node, thread, epoch } = boot as ThreadBoot;
  const system = new ActorSystem({ node, thread, epoch, ports, log });
  let joined: Joined | undefined;
  onPeer((peer, port) => system.remote.connect(peer as typeof thread, port));
  onControl<ToThread>(control, (message) => {
    switch (message.kind) {
      case 'thread-lost':
        return system.threadLost(message.thread, message.reason, message.text);
      case 'flush-spans':
        tracing.flush();
        return postControl(control, { kind: 'spans-flushed', id: message.id });
      case 'report': {
        const report = {
          counts: system.counts(),
          peers: joined?.peers() ?? [],
          refused: joined?.refused() ?? {},
        };
        return postControl(control, { kind: 'report', id: message.id, report });
      }
      case 'shut-down':
        return void system.shutdown({ drainMs: message.drainMs });
      default:
        assertNever(message, 'control message');
    }
  });
  const joining = join(system);
  // A thread that restarts during a NATS outage does local work until it can join.
  const inTime = await within(ports.timers, JOIN_MS, joining);
  joined = inTime === 'late' ? undefined : inTime;
  void joining.then((connection) => {
    joined = connection;
  });
  postControl(control, { kind: 'ready' });
  await system.terminated;
  await joined?.close();
  tracing.stop();
}
