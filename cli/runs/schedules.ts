/** `skein schedules`: lists and controls scheduled plans. */

import { printable } from '../../contracts/index.ts';
import { realClock } from '../../host/clock.ts';
import type { ScheduleView } from '../../runs/index.ts';
import type { ConfigView } from '../../runtime/index.ts';
import {
  datedTime,
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { printTable, type Row, truncate } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';

export async function schedulesCommand({ data, json }: GlobalOptions): Promise<number> {
  const client = clientOf(data);
  const found = await client.get<readonly ScheduleView[]>('/v1/schedules');
  if (!found.ok) return reportError(found.error, json);
  const config = await client.get<ConfigView>('/v1/config');
  const problem = config.ok && config.value.drift.find(({ name }) => name === 'schedules');
  if (problem)
    printNote(
      `warning: the schedules file is invalid, so its changes are not in effect: ${printable(problem.reason)}`,
    );
  if (json) printJson(found.value);
  else if (found.value.length === 0)
    printLine(problem ? 'No schedules.' : 'No schedules. To load some: skein up --schedules FILE');
  else
    printTable(found.value.flatMap(rowsOf), {
      header: ['name', 'next', 'last', 'run', 'state'],
      gap: 1,
    });
  return 0;
}

function rowsOf({ name, isPaused, nextAtMs, last, skipped, error }: ScheduleView): readonly Row[] {
  const time = (ms: number): string => datedTime(ms, realClock.wallMs());
  const next = nextAtMs === null ? (isPaused ? 'paused' : 'now') : time(nextAtMs);
  const state = last?.isCancelled ? 'cancelled' : (last?.state ?? 'expired');
  const before = last ? [time(last.atMs), last.runId, state] : [];

  return [
    [truncate(name, 16), next, ...before],
    ...(skipped > 0
      ? [dim(`  ${skipped} runs skipped: too late, or the previous run was still active`)]
      : []),
    ...(error === null ? [] : [red(`  ${printable(error)}`)]),
  ];
}

export async function scheduleActionCommand(
  action: 'run' | 'pause' | 'resume',
  name: string,
  { data, json }: GlobalOptions,
): Promise<number> {
  const path = `/v1/schedules/${encodeURIComponent(name)}`;
  const view = await clientOf(data).post<ScheduleView>(path, { wish: action, by: userName() });
  if (!view.ok) return reportError(view.error, json);
  if (json) printJson(view.value);
  else printTable(rowsOf(view.value));
  return 0;
}
