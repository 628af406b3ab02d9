/** `skein workers`: lists the connected workers and their earnings. */
import {
  datedTime,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  reportError,
} from '../../../cli/shared/output.ts';
import { clientOf } from '../../../cli/shared/running.ts';
import { printTable } from '../../../cli/shared/table.ts';
import { counted } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { ListedWorker } from '../protocol.ts';

const HEADER = ['worker', 'operator', 'tenant', 'address', 'slots', 'version', 'since', 'labels'];
/** These columns appear once any worker is paid. */
const AMOUNTS = ['earned', 'stake'] as const;

export async function listCommand({ data, json }: GlobalOptions): Promise<number> {
  const listed = await clientOf(data).get<readonly ListedWorker[]>('/v1/workers');
  if (!listed.ok) return reportError(listed.error, json);
  const workers = listed.value.toSorted((a, b) => a.operator.localeCompare(b.operator));
  if (json) printJson({ workers });
  else if (workers.length === 0)
    printHint('No worker is connected. To admit one: skein keys create NAME --role worker');
  else printWorkers(workers);
  return 0;
}

function printWorkers(workers: readonly ListedWorker[]): void {
  const amounts = AMOUNTS.filter((name) => workers.some((worker) => (worker[name] ?? '0') !== '0'));
  const header = [...HEADER, ...amounts];
  printTable(
    workers.map((worker) => [...rowOf(worker), ...amounts.map((name) => worker[name] ?? '')]),
    { header, right: ['slots', ...amounts].map((name) => header.indexOf(name)) },
  );
  const slots = workers.reduce((sum, worker) => sum + worker.slots, 0);
  printLine(`${counted(workers.length, 'worker')} with ${counted(slots, 'slot')}`);
  for (const { node, operator, wrongIn = [] } of workers)
    if (wrongIn.length > 0)
      printLine(`${node} of ${operator} returned wrong results for ${wrongIn.join(', ')}`);
  const unread = Math.max(...workers.map(({ unreadLedgers = 0 }) => unreadLedgers));
  if (unread > 0)
    printLine(`${counted(unread, 'node')} did not answer, so these earnings may be incomplete.`);
}

function rowOf(worker: ListedWorker): readonly string[] {
  const { node, operator, tenant, address, slots, version } = worker;
  const since = datedTime(worker.connectedAtMs, realPorts.clock.wallMs());
  const labels = Object.entries(worker.labels).map((label) => label.join('='));
  return [node, operator, tenant, address, `${slots}`, version, since, labels.join(',')];
}
