/** Starts the threads of a node, the main thread's actor system, and span collection. */
import { firstEpochOf, LIMITS, type Result, type ThreadName } from '../contracts/index.ts';
import { type ActorRef, ActorSystem } from '../kernel/index.ts';
import { createSharedSecrets, type SharedSecrets, SharedTenantSecrets } from '../sandbox/index.ts';
import {
  type NodeTree,
  startThreads,
  THREAD_MAIN_URL,
  ThreadGroup,
  treeOf,
} from '../supervisor/index.ts';
import { NO_TRACING, type SpanRecord, SpanStore, TurnSpans } from '../telemetry/index.ts';
import type { NodeOptions } from './node-options.ts';
import type { NodePorts } from './node-ports.ts';
import { threadsLinked } from './node-threads.ts';
import type { LiveSpans } from './observability/node-traces.ts';
import { RecentOutcomes } from './observability/recent-outcomes.ts';
import { countDispatches, measureSpans } from './observability/run-metrics.ts';
import type { OpenedNode } from './opened-node.ts';

export const DRAIN_MS = 1_000;
const THREADS = 2;

export interface MainThread {
  readonly system: ActorSystem;
  readonly tree: NodeTree;
  readonly group: ThreadGroup;
  readonly names: readonly ThreadName[];
  /** Restarts lost threads. */
  readonly supervisor: ActorRef;
  /** The spans of all threads that are still in memory. */
  readonly spans: LiveSpans;
  readonly isTracing: boolean;
  /** The messages of runs that were dispatched in time, and the others. */
  readonly dispatches: RecentOutcomes;
  /** The cluster's secrets, which all threads read. */
  readonly secrets: SharedSecrets;
  readonly tenantSecrets: SharedTenantSecrets;
  /** Settles once every thread is linked. Fails with THREAD_START_FAILED. */
  readonly linked: () => Promise<Result<void>>;
  readonly close: () => Promise<void>;
}

export function startMainThread(
  options: NodeOptions,
  ports: NodePorts,
  { secret, log, logging, metrics, cluster }: OpenedNode,
): MainThread {
  const { threads: count = THREADS, threadHeapMiB: heapMiB = LIMITS.threadHeapMiB } = options;
  const node = secret.key.id;
  const firstEpoch = firstEpochOf(secret.life);
  const spans = new SpanStore();
  const ofTurns = new TurnSpans();
  const measure = metrics && measureSpans(metrics.meter);
  const dispatches = new RecentOutcomes();
  const onSpans = (batch: readonly SpanRecord[]): void => {
    spans.add(ofTurns.divert(batch));
    measure?.(batch);
    countDispatches(dispatches, batch, ports.clock.monotonicMs());
  };
  const tracing = ports.startTracing({
    thread: 'main',
    clock: ports.clock,
    timers: ports.timers,
    random: ports.random,
    onSpans,
  });
  const system = new ActorSystem({ node, epoch: firstEpoch, ports, log });
  ports.equip?.(system);
  const tree = treeOf(system, ports.restartLimit);
  const secrets = createSharedSecrets(node);
  const tenantSecrets = new SharedTenantSecrets(node, 'create');
  const group = new ThreadGroup({
    node,
    firstEpoch,
    ports,
    onSpans,
    cluster: cluster?.options,
    log: logging,
    threads: ports.threads({ main: THREAD_MAIN_URL, heapMiB, maxThreads: count + 1 }),
  });
  const flush = async (): Promise<void> => {
    tracing.flush();
    await group.flushSpans();
  };
  const names = Array.from({ length: count }, (_, at) => `t${at + 1}` as ThreadName);
  const supervisor = startThreads(system, {
    group,
    names,
    drainMs: DRAIN_MS,
    strategy: ports.threadStrategy,
  });
  return {
    system,
    tree,
    group,
    names,
    supervisor,
    dispatches,
    secrets,
    tenantSecrets,
    spans: {
      flush,
      of: (id) => spans.trace(id),
      take: (id) => spans.take(id),
      add: (more) => spans.add(more),
      takeTurn: (id) => ofTurns.take(id),
    },
    isTracing: tracing !== NO_TRACING,
    linked: () => threadsLinked(system, names),
    close: async () => {
      await group.close();
      secrets.release();
      tenantSecrets.release();
      tracing.stop();
    },
  };
}
