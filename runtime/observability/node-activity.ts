/** Reports what a node is doing right now, down to single calls and actors, for `skein top`. */
import {
  BUSY_ACTORS_MAX,
  type ProfileRequest,
  type skillPoolActor,
  type ThreadActivity,
} from '../../actors/index.ts';
import {
  failure,
  type NodeId,
  type Result,
  reasonOf,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import { threadCpuMs, VERSION, writeProfile } from '../../host/index.ts';
import { type ActorRef, type ActorSystem, busyActors, type RefOf } from '../../kernel/index.ts';
import type { ThreadGroup } from '../../supervisor/index.ts';
import { threadActivityOf, writeThreadProfile } from '../services/sandbox-managers.ts';

/** One sample of a node's activity. CPU times are totals, so utilisation needs two samples. */
export interface NodeActivity {
  readonly node: NodeId;
  /** The time on the node's monotonic clock. */
  readonly atMs: number;
  readonly residentBytes: number;
  readonly activeRuns: number;
  /** Skill calls that are waiting for a free slot. */
  readonly waitingCalls: number;
  /** Skill calls that are executing. */
  readonly callsNow: number;
  /** The version of Skein. */
  readonly version: string;
  readonly threads: readonly ThreadActivity[];
  /** Descriptions of the injected faults, if any. */
  readonly faults: readonly string[];
}

interface ActivityParts {
  readonly system: ActorSystem;
  readonly pool: ActorRef;
  readonly keepers: ActorRef;
  /** The names of the worker threads. */
  readonly names: readonly string[];
  readonly activeRuns: number;
  readonly faults: readonly string[];
}

/** Returns the slot counts of the skill pool, or undefined when it does not answer. */
export async function poolCounts(system: ActorSystem, pool: ActorRef, timeoutMs?: number) {
  const counts = await system.ask(pool as RefOf<typeof skillPoolActor>, 'counts', undefined, {
    timeoutMs,
  });
  return counts.kind === 'answered' ? counts.value : undefined;
}

export async function activityOf({
  system,
  pool,
  keepers,
  names,
  activeRuns,
  faults,
}: ActivityParts): Promise<NodeActivity> {
  const asked = names.map((thread) => threadActivityOf(system, keepers, thread));
  const counts = await poolCounts(system, pool);
  const own: ThreadActivity = {
    thread: system.thread,
    cpuMs: threadCpuMs(),
    calls: [],
    actors: busyActors(system, BUSY_ACTORS_MAX),
  };
  const others = (await Promise.all(asked)).filter((each) => each !== undefined);
  return {
    node: system.node,
    activeRuns,
    faults,
    atMs: system.clock.monotonicMs(),
    residentBytes: process.memoryUsage.rss(),
    waitingCalls: counts?.waiting ?? 0,
    callsNow: counts?.busy ?? 0,
    version: VERSION,
    threads: others.some(({ thread }) => thread === own.thread) ? others : [own, ...others],
  };
}

/** Fails with ARGUMENT_INVALID for an unknown thread, or with FILE_UNWRITABLE. */
export async function profileThread(
  {
    system,
    keepers,
    group,
  }: Pick<ActivityParts, 'system' | 'keepers'> & {
    readonly group: ThreadGroup;
  },
  thread: string,
  request: ProfileRequest,
): Promise<Result<null>> {
  const threads: readonly string[] = [...new Set([system.thread, ...group.names])];
  if (!threads.includes(thread))
    return failure('ARGUMENT_INVALID', {
      argument: 'thread',
      found: thread.slice(0, 100),
      expected: threads.join(', '),
    });
  const reason =
    thread === system.thread
      ? await writeProfile(request, request.file, system.timers).then(() => null, reasonOf)
      : await group.excuse(
          thread as ThreadName,
          writeThreadProfile(system, keepers, { thread, request }),
        );
  return reason === null
    ? success(null)
    : failure('FILE_UNWRITABLE', { file: request.file, reason });
}
