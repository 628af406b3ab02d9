/** `skein upgrade finalize` ends a rolling upgrade across data formats. */
import {
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
} from '../../../cli/shared/output.ts';
import { controlOf } from '../../../cli/shared/running.ts';
import { DATA_FORMAT, skeinError } from '../../../contracts/index.ts';

export async function finalizeCommand({ data, json }: GlobalOptions): Promise<number> {
  const done = await controlOf(data).post<{ node: string; format: number }>(
    '/v1/upgrade/finalize',
    {},
  );
  if (!done.ok) return reportError(done.error, json);
  const { node, format } = done.value;
  // The request has reached a node of the previous release, which has nothing to finalise.
  if (format < DATA_FORMAT)
    return reportError(
      skeinError('CLUSTER_NOT_UPGRADED', { node, format, known: DATA_FORMAT }),
      json,
    );
  if (json) printJson({ format });
  else printLine(`The cluster writes data format ${format}.`);
  return 0;
}
