/** The monitor that `skein up` runs to measure the open cohort and to open the next. */
import { ControlClient } from '../../../api/control/client.ts';
import { printNote } from '../../../cli/shared/output.ts';
import type { TimerHandle } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { GroupStatus, OutcomeCounts } from '../../../ops/index.ts';
import type { NodeStatus } from '../../../runtime/index.ts';
import {
  afterObservation,
  OBSERVE_INTERVAL_MS,
  openCohort,
  readCohorts,
  saveProgress,
} from '../cohorts.ts';

/** Counts the workers that are connected to the cluster. */
export async function workersIn(dataDir: string): Promise<number> {
  const workers = await new ControlClient(dataDir).get<readonly object[]>('/v1/workers');
  return workers.ok ? workers.value.length : 0;
}

/**
 * Counts the live members and workers that this directory's nodes see. Returns undefined if none is
 * running.
 */
export async function aliveIn(dataDir: string): Promise<number | undefined> {
  const members = await membersIn(dataDir);
  return members === undefined ? undefined : members + (await workersIn(dataDir));
}

async function membersIn(dataDir: string): Promise<number | undefined> {
  const status = await new ControlClient(dataDir).get<GroupStatus | NodeStatus>('/v1/status');
  if (!status.ok) return undefined;
  if ('nodes' in status.value)
    return Math.max(0, ...status.value.nodes.map(({ facts }) => facts?.members.length ?? 0));
  const { members = [] } = status.value.cluster ?? {};
  return members.filter((member) => ['alive', 'suspect'].includes(member.status)).length;
}

/**
 * Checks the cluster periodically and records the cohort's progress. A failed check is ignored.
 * @returns a function that stops the monitor
 */
export function startMonitor(dataDir: string): () => void {
  const { clock, timers } = realPorts;
  let lastNote = '';
  const check = async (): Promise<string | undefined> => {
    const first = readCohorts(dataDir);
    if (!first.ok || !first.value)
      return first.ok ? undefined : `${first.error.message}; no node can join`;
    const query = {
      kind: 'ends',
      marksMidway: true,
      sinceMs: first.value.seen.watch?.sinceMs ?? clock.wallMs(),
    };
    const ends = await new ControlClient(dataDir).post<OutcomeCounts>('/v1/queries', query);
    const alive = await aliveIn(dataDir);
    // The file is read again, because a node may have joined during the queries.
    const now = readCohorts(dataDir);
    if (!ends.ok || alive === undefined || !now.ok || !now.value) return undefined;
    const { file, seen } = now.value;
    const next = afterObservation(file, seen, { nowMs: clock.wallMs(), alive, ends: ends.value });
    const kept = saveProgress(dataDir, next);
    if (!kept.ok) return kept.error.message;
    const isOpened = next.kept.length > seen.kept.length;
    return isOpened ? `cohort ${openCohort(file, next).name} is open` : undefined;
  };
  let timer: TimerHandle | undefined;
  const scheduleCheck = (): void => {
    timer = timers.after(OBSERVE_INTERVAL_MS, async () => {
      const note = (await check()) ?? '';
      if (note !== '' && note !== lastNote) printNote(note);
      lastNote = note;
      if (timer) scheduleCheck();
    });
  };
  scheduleCheck();
  return () => {
    timer?.cancel();
    timer = undefined;
  };
}
