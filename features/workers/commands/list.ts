/** `skein workers`: lists the connected workers. */
import {
  datedTime,
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
} from '../../../cli/shared/output.ts';
import { clientOf } from '../../../cli/shared/running.ts';
import { printTable } from '../../../cli/shared/table.ts';
import { counted } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { ConnectedWorker } from '../protocol.ts';

const HEADER = ['worker', 'operator', 'tenant', 'address', 'slots', 'version', 'since', 'labels'];

export async function listCommand({ data, json }: GlobalOptions): Promise<number> {
  const listed = await clientOf(data).get<readonly ConnectedWorker[]>('/v1/workers');
  if (!listed.ok) return reportError(listed.error, json);
  const workers = listed.value.toSorted((a, b) => a.operator.localeCompare(b.operator));
  if (json) printJson({ workers });
  else if (workers.length === 0)
    printLine('No worker is connected. To admit one: skein keys create NAME --role worker');
  else {
    printTable(workers.map(rowOf), { header: HEADER, right: [HEADER.indexOf('slots')] });
    const slots = workers.reduce((sum, worker) => sum + worker.slots, 0);
    printLine(`${counted(workers.length, 'worker')} with ${counted(slots, 'slot')}`);
  }
  return 0;
}

function rowOf(worker: ConnectedWorker): readonly string[] {
  const { node, operator, tenant, address, slots, version } = worker;
  const since = datedTime(worker.connectedAtMs, realPorts.clock.wallMs());
  const labels = Object.entries(worker.labels).map((label) => label.join('='));
  return [node, operator, tenant, address, `${slots}`, version, since, labels.join(',')];
}
