/** `skein cohort status`: shows the progress of staged admission. */

import { join } from 'node:path';
import {
  bold,
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
  shortTime,
} from '../../../cli/shared/output.ts';
import { printTable } from '../../../cli/shared/table.ts';
import { memberListsOf } from '../../../cluster/index.ts';
import { counted, failure } from '../../../contracts/index.ts';
import {
  COHORTS_FILE,
  type CohortObservation,
  openCohort,
  readCohorts,
  seatsTaken,
} from '../cohorts.ts';
import { aliveIn, workersIn } from './monitor.ts';

export async function cohortStatusCommand({ data, json }: GlobalOptions): Promise<number> {
  const read = readCohorts(data);
  if (!read.ok) return reportError(read.error, json);
  if (!read.value) {
    const reason =
      'the file does not exist; create it in the data directory that issues invitations (see docs/reference/cohorts.md)';
    return reportError(
      failure('FILE_UNREADABLE', { file: join(data, COHORTS_FILE), reason }).error,
      json,
    );
  }
  const { file, seen } = read.value;
  const open = openCohort(file, seen);
  const { own, all } = memberListsOf(data);
  const workers = await workersIn(data);
  const [taken, alive = null] = [seatsTaken(own, all) + workers, await aliveIn(data)];
  const invited = own.filter(({ seats }) => seats !== undefined).length;
  const watch = seen.watch?.cohort === open.name ? seen.watch : undefined;
  const { kept, refused } = seen;
  if (json) {
    printJson({
      open,
      taken,
      guests: invited,
      workers,
      alive,
      watch: watch ?? null,
      kept,
      refused,
    });
    return 0;
  }
  for (const each of kept) {
    printLine(`${bold(each.cohort)} met its objectives`);
    row('period', `${shortTime(each.sinceMs)} to ${shortTime(each.lookedMs)}`);
    row(
      'progress',
      `${formatPeriod(each.keptMs)}, with up to ${each.aliveMost} nodes; ${runsOf(each)}`,
    );
  }
  printLine(`${bold(open.name)} is open`);
  row(
    'seats',
    `${taken} of ${open.nodes} taken, by ${counted(invited, 'invited member')}${workers > 0 ? `, ${counted(workers, 'worker')}` : ''} and the cluster itself`,
  );
  row(
    'alive',
    alive === null
      ? 'no node is running here, so no time is counted'
      : `${alive}; time counts with at least ${open.aliveMin}`,
  );
  row(
    'progress',
    watch
      ? `${formatPeriod(watch.keptMs)} since ${shortTime(watch.sinceMs)}; ${runsOf(watch)}`
      : 'not measured yet',
  );
  if (watch?.misses)
    row('missed', `the objective ${watch.misses} times; each miss restarts the period`);
  const needs = `${file.keptFor} and ${open.runsMin} runs with ${open.percent} % success`;
  row('next', open.next ? `${open.next.name}, ${open.next.nodes} nodes, after ${needs}` : 'none');
  const refusals = Object.entries(refused).map(([rule, count]) => `${count} by ${rule}`);
  if (refusals.length > 0) row('rejected', refusals.join(', '));
  return 0;
}

const row = (name: string, text: string): void =>
  printTable([[name, text]], { indent: 2, widths: [8], fit: 'wrap' });
const runsOf = ({ runs, notWell }: CohortObservation): string => `${runs} runs, ${notWell} failed`;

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
