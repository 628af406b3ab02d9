/** Waits for a node's worker threads and collects their reports. */
import {
  describeExit,
  failure,
  type Result,
  success,
  type ThreadName,
} from '../contracts/index.ts';
import type { ActorRef, ActorSystem, SystemCounts } from '../kernel/index.ts';
import type { SupervisorReport, ThreadGroup } from '../supervisor/index.ts';

/**
 * Settles once every thread is linked. Fails with THREAD_START_FAILED if the actor system ends
 * first.
 */
export async function threadsLinked(
  system: ActorSystem,
  names: readonly ThreadName[],
): Promise<Result<void>> {
  const linked = Promise.all(
    names.map((name) => new Promise<void>((done) => system.remote.whenConnected(name, done))),
  ).then(() => undefined);
  const end = await Promise.race([linked, system.terminated]);
  if (!end) return success(undefined);
  return failure('THREAD_START_FAILED', {
    thread: names.join(', '),
    reason: describeExit(end.reason),
  });
}

/** Returns the counters of the main thread and of each worker thread. */
export const threadCounts = async (
  system: ActorSystem,
  group: ThreadGroup,
): Promise<Map<string, SystemCounts>> =>
  new Map([
    ['main', system.counts()],
    ...[...(await group.reports())].map(([name, { counts }]) => [name, counts] as const),
  ]);

/** Returns null when the supervisor does not answer. */
export async function supervisorReportOf(
  system: ActorSystem,
  ref: ActorRef,
): Promise<SupervisorReport | null> {
  const answer = await system.ask(ref, 'report', undefined);
  return answer.kind === 'answered' ? (answer.value as SupervisorReport) : null;
}
