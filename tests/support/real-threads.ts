/** A main actor system with real, supervised worker threads: a node without skills. */
import type { NodeId, ThreadName } from '../../contracts/index.ts';
import { realPorts, realThreads } from '../../host/index.ts';
import { type ActorRef, ActorSystem } from '../../kernel/index.ts';
import {
  type Strategy,
  type SupervisorReport,
  startThreads,
  THREAD_MAIN_URL,
  ThreadGroup,
} from '../../supervisor/index.ts';
import { recordingLog } from './systems.ts';
import { until } from './until.ts';

export interface ThreadHarness {
  readonly system: ActorSystem;
  readonly group: ThreadGroup;
  readonly threads: ActorRef;
  readonly report: () => Promise<SupervisorReport>;
  readonly close: () => Promise<void>;
}

export async function startThreadHarness(
  names: readonly string[],
  options: {
    readonly strategy?: Strategy;
    readonly hangMs?: number;
    readonly heapMiB?: number;
  } = {},
): Promise<ThreadHarness> {
  const { log } = recordingLog();
  const node = 'n-threads' as NodeId;
  const heapMiB = options.heapMiB ?? 256;
  const system = new ActorSystem({ node, ports: realPorts, log });
  const group = new ThreadGroup({
    node,
    threads: realThreads({ main: THREAD_MAIN_URL, heapMiB, maxThreads: names.length + 1 }),
    ports: realPorts,
    log: { level: 'silent', format: 'json' },
    onSpans: () => undefined,
  });
  const { strategy, hangMs } = options;
  const threads = startThreads(system, {
    group,
    names: names as readonly ThreadName[],
    drainMs: 500,
    ...(strategy === undefined ? {} : { strategy }),
    ...(hangMs === undefined ? {} : { hangMs }),
  });
  await until('all threads answer', async () => (await group.reports()).size === names.length);
  return {
    system,
    group,
    threads,
    report: async () => {
      const result = await system.ask(threads, 'report', undefined);
      if (result.kind !== 'answered') throw new Error(result.error.message);
      return result.value as SupervisorReport;
    },
    close: async () => {
      await system.shutdown({ drainMs: 2_000 });
      await group.close();
    },
  };
}
