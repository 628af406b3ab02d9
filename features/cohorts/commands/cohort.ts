/**
 * `skein cohort status` shows the progress of staged admission. `skein up` runs the monitor that
 * measures it.
 */
import { join } from 'node:path';
import { ControlClient } from '../../../api/control/client.ts';
import {
  bold,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
  shortTime,
  wrap,
} from '../../../cli/shared/output.ts';
import { memberListsOf } from '../../../cluster/index.ts';
import { failure, type TimerHandle } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { Ends, GroupStatus } from '../../../ops/index.ts';
import type { NodeStatus } from '../../../runtime/index.ts';
import {
  afterLook,
  COHORTS_FILE,
  keepSeen,
  LOOK_EVERY_MS,
  openCohort,
  readCohorts,
  seatsTaken,
  type Watch,
} from '../cohorts.ts';

/**
 * Counts the live cluster members that this directory's nodes see. Returns undefined if none is
 * running.
 */
async function aliveIn(dataDir: string): Promise<number | undefined> {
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
export function watchCohorts(dataDir: string): () => void {
  const { clock, timers } = realPorts;
  let lastNote = '';
  const check = async (): Promise<string | undefined> => {
    const first = readCohorts(dataDir);
    if (!first.ok || !first.value)
      return first.ok ? undefined : `${first.error.message}; no node can join`;
    const query = { kind: 'ends', sinceMs: first.value.seen.watch?.sinceMs ?? clock.wallMs() };
    const ends = await new ControlClient(dataDir).post<Ends>('/v1/queries', query);
    const alive = await aliveIn(dataDir);
    // The file is read again, because a node may have joined during the queries.
    const now = readCohorts(dataDir);
    if (!ends.ok || alive === undefined || !now.ok || !now.value) return undefined;
    const { file, seen } = now.value;
    const next = afterLook(file, seen, { nowMs: clock.wallMs(), alive, ends: ends.value });
    const kept = keepSeen(dataDir, next);
    if (!kept.ok) return kept.error.message;
    const isOpened = next.kept.length > seen.kept.length;
    return isOpened ? `cohort ${openCohort(file, next).name} is open` : undefined;
  };
  let timer: TimerHandle | undefined;
  const scheduleCheck = (): void => {
    timer = timers.after(LOOK_EVERY_MS, async () => {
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

export async function cohortStatusCommand({ data, json }: GlobalOptions): Promise<number> {
  const read = readCohorts(data);
  if (!read.ok) return reportError(read.error, json);
  if (!read.value) {
    const reason =
      'the file does not exist; create it in the data directory that issues invitations (see docs/admission.md)';
    return reportError(
      failure('FILE_UNREADABLE', { file: join(data, COHORTS_FILE), reason }).error,
      json,
    );
  }
  const { file, seen } = read.value;
  const open = openCohort(file, seen);
  const { own, all } = memberListsOf(data);
  const [taken, alive = null] = [seatsTaken(own, all), await aliveIn(data)];
  const invited = own.filter(({ seats }) => seats !== undefined).length;
  const watch = seen.watch?.cohort === open.name ? seen.watch : undefined;
  const { kept, refused } = seen;
  if (json) {
    printJson({ open, taken, guests: invited, alive, watch: watch ?? null, kept, refused });
    return 0;
  }
  for (const each of kept) {
    printLine(`${bold(each.cohort)} met its objectives`);
    row('when', `${shortTime(each.sinceMs)} to ${shortTime(each.lookedMs)}`);
    row('ran', `${formatPeriod(each.keptMs)}, with up to ${each.aliveMost} nodes; ${runsOf(each)}`);
  }
  printLine(`${bold(open.name)} is open`);
  row(
    'seats',
    `${taken} of ${open.nodes} taken, by ${invited} invited member${invited === 1 ? '' : 's'} and the cluster itself`,
  );
  row(
    'alive',
    alive === null
      ? 'no node is running here, so no time is counted'
      : `${alive}; time counts with at least ${open.aliveMin}`,
  );
  row(
    'ran',
    watch
      ? `${formatPeriod(watch.keptMs)} since ${shortTime(watch.sinceMs)}; ${runsOf(watch)}`
      : 'not measured yet',
  );
  if (watch?.misses)
    row('missed', `the objective ${watch.misses} times; each miss restarts the period`);
  const needs = `${file.keptFor} and ${open.runsMin} runs with ${open.percent} % success`;
  row('next', open.next ? `${open.next.name}, ${open.next.nodes} nodes, after ${needs}` : 'none');
  const refusals = Object.entries(refused).map(([rule, count]) => `${count} by ${rule}`);
  if (refusals.length > 0) row('refused', refusals.join(', '));
  return 0;
}

const row = (name: string, text: string): void => printLine(`  ${name.padEnd(9)}${wrap(text, 11)}`);
const runsOf = ({ runs, notWell }: Watch): string => `${runs} runs, ${notWell} failed`;

/** Formats a duration, rounded down. */
function formatPeriod(ms: number): string {
  const [seconds, minutes, hours] = [1e3, 60e3, 3_600e3].map((unit) => Math.floor(ms / unit)) as [
    number,
    number,
    number,
  ];
  if (hours >= 24) return `${Math.floor(hours / 24)} d ${hours % 24} h`;
  return hours > 0 ? `${hours} h ${minutes % 60} min` : `${minutes} min ${seconds % 60} s`;
}
