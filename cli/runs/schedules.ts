/** `skein schedules`: lists and controls scheduled plans. */

import { counted, failure, printable } from '../../contracts/index.ts';
import { realClock } from '../../host/clock.ts';
import type { ScheduleView } from '../../runs/index.ts';
import type { ConfigView } from '../../runtime/index.ts';
import { confinedTenant } from '../shared/default-tenant.ts';
import {
  datedTime,
  dim,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { printTable, type Row, truncate } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';

export interface SchedulesOptions extends GlobalOptions {
  readonly tenant?: string;
  readonly after?: string;
  readonly limit?: number;
}

const HEADER = ['name', 'next', 'last', 'run', 'state'];
const NAME_WIDTH = 16;

export async function schedulesCommand(options: SchedulesOptions): Promise<number> {
  const { tenant, after, limit, json } = options;
  if (tenant !== undefined) return listOfTenant(tenant, options);
  const own = await confinedTenant();
  if (own !== undefined) return listOwn(own, options);
  if (after === undefined && limit === undefined) return listConfigured(options);
  const facts = {
    found: 'none',
    expected: 'a tenant, because --after and --limit page its schedules',
  };
  return reportError(failure('ARGUMENT_INVALID', { argument: '--tenant', ...facts }).error, json);
}

/** As in the HTTP API, the first page also has the tenant's configured schedules. */
async function listOwn(tenant: string, options: SchedulesOptions): Promise<number> {
  if (options.after !== undefined) return listOfTenant(tenant, options);
  const configured = await clientOf(options.data).get<readonly ScheduleView[]>('/v1/schedules');
  if (!configured.ok) return reportError(configured.error, options.json);
  return listOfTenant(tenant, options, configured.value);
}

async function listOfTenant(
  tenant: string,
  { data, json, after, limit }: SchedulesOptions,
  configured: readonly ScheduleView[] = [],
): Promise<number> {
  type Page = { readonly schedules: readonly ScheduleView[]; readonly next: string | null };
  const request = { kind: 'listSchedules', tenant, page: { after, limit } };
  const page = await clientOf(data).post<Page>('/v1/triggers', request);
  if (!page.ok) return reportError(page.error, json);
  const { next } = page.value;
  const schedules = [...configured, ...page.value.schedules];
  if (json) printJson(schedules);
  else if (schedules.length === 0)
    printLine(printable(`The tenant ${tenant} has set no ${after ? 'further ' : ''}schedules.`));
  // A tenant's names often differ only at the end, so they are not shortened.
  else printTable(schedules.flatMap(rowsOf), { header: HEADER, gap: 1, fit: 'wrap' });
  if (next !== null) printNote(printable(`For the next page: --after ${next}`));
  return 0;
}

async function listConfigured({ data, json }: GlobalOptions): Promise<number> {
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
  else printConfigured(found.value, Boolean(problem));
  return 0;
}

function printConfigured(schedules: readonly ScheduleView[], isFileInvalid: boolean): void {
  const advice = isFileInvalid ? '' : ' To load some: skein up --schedules FILE';
  if (schedules.length === 0) printHint(`No configured schedules.${advice}`);
  else printTable(schedules.flatMap(shortRowsOf), { header: HEADER, gap: 1 });
  printHint(dim('To list those that a tenant has set: skein schedules --tenant NAME'));
}

function rowsOf({
  name,
  isPaused,
  nextAtMs,
  last,
  skipped,
  error,
  warning,
}: ScheduleView): readonly Row[] {
  const time = (ms: number): string => datedTime(ms, realClock.wallMs());
  const next = nextAtMs === null ? (isPaused ? 'paused' : 'now') : time(nextAtMs);
  const state = last?.isCancelled ? 'cancelled' : (last?.state ?? 'expired');
  const before = last ? [time(last.atMs), last.runId, state] : [];

  return [
    [name, next, ...before],
    ...(skipped > 0
      ? [
          dim(
            `  ${counted(skipped, 'occurrence')} skipped: late, behind an unfinished run, or unable to start`,
          ),
        ]
      : []),
    ...(warning === undefined ? [] : [`  warning: ${printable(warning)}`]),
    ...(error === null ? [] : [red(`  ${printable(error)}`)]),
  ];
}

const shortRowsOf = (view: ScheduleView): readonly Row[] =>
  rowsOf({ ...view, name: truncate(view.name, NAME_WIDTH) });

export async function scheduleActionCommand(
  action: 'run' | 'pause' | 'resume',
  name: string,
  { data, json, tenant }: SchedulesOptions,
): Promise<number> {
  const path = `/v1/schedules/${encodeURIComponent(name)}`;
  const view = await clientOf(data).post<ScheduleView>(path, {
    wish: action,
    by: userName(),
    tenant,
  });
  if (!view.ok) return reportError(view.error, json);
  if (json) printJson(view.value);
  else printTable(rowsOf(view.value));
  return 0;
}
