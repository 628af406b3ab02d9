/** `skein alerts`: lists active alerts and sends a test notification. */
import type { StandingAlert } from '../../runtime/index.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  reportError,
  shortTime,
  wrap,
} from '../shared/output.ts';
import { clientOf, withNodeNames } from '../shared/running.ts';

export async function alertsCommand({ data, json }: GlobalOptions): Promise<number> {
  const found = await clientOf(data).get<readonly StandingAlert[]>('/v1/alerts');
  if (!found.ok) return reportError(found.error, json);
  if (json) printJson(found.value);
  else if (found.value.length === 0) printLine('No active alerts.');
  else
    for (const { summary, advice, sinceMs } of await withNodeNames(found.value, data)) {
      printLine(`${bold(wrap(summary, 0))}`);
      printHint(dim(wrap(`since ${shortTime(sinceMs)}; next step: ${advice}`, 2)));
    }
  return 0;
}

export async function testAlertsCommand({ data, json }: GlobalOptions): Promise<number> {
  const sent = await clientOf(data).post('/v1/alerts/test', {});
  if (!sent.ok) return reportError(sent.error, json);
  if (json) printJson({ sent: true });
  else printLine('Sent a test notification to the --alerts-to channel.');
  return 0;
}
