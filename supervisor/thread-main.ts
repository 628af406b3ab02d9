/** The entry point of a real worker thread. It sets up logging, tracing and the NATS connection. */
import type { ThreadMain } from '../host/index.ts';
import { createLog, startTracing } from '../telemetry/index.ts';
import { joinCluster } from './join-cluster.ts';
import { runWorkerThread } from './run-worker-thread.ts';
import { postControl, type ThreadBoot } from './thread-control.ts';

const main: ThreadMain = (start) => {
  const { ports, streams, control } = start;
  const { node, thread, log: logging, cluster } = start.boot as ThreadBoot;
  const bindings = { node, thread };
  const log = createLog({ ...logging, clock: ports.clock, bindings });
  const tracing = startTracing({
    thread,
    clock: ports.clock,
    timers: ports.timers,
    random: ports.random,
    onSpans: (spans) => postControl(control, { kind: 'spans', spans }),
  });
  return runWorkerThread(start, {
    log,
    tracing,
    join: async (system) => {
      if (!cluster) return undefined;
      const joined = await joinCluster(system, cluster, { streams, isPatient: true });
      if (joined.ok) return joined.value;
      log.error('thread failed to join the cluster', { error: joined.error });
      return undefined;
    },
  });
};

export default main;
