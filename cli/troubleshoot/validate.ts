/** `skein validate`: runs pass/fail checks on a data directory and on each of its nodes. */

import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  red,
  reportError,
} from '../shared/output.ts';
import { asJson, type Step, saveReport, timed } from '../shared/report.ts';
import { unresponsiveError } from '../shared/running.ts';
import { phaseOf, showCheck } from './check-report.ts';
import { type CheckOptions, nodeNamesIn, runChecks } from './run-checks.ts';

export interface ValidateOptions extends GlobalOptions, CheckOptions {}

export async function validateCommand(options: ValidateOptions): Promise<number> {
  const { data, json } = options;
  const { elapsedMs, finish } = timed('validate');
  const hung = await unresponsiveError(data);
  if (hung) return reportError(hung, json);
  const steps: Step[] = [];
  const names = nodeNamesIn(data);
  let shownNode: string | undefined;
  const gates = await runChecks(options, (check) => {
    const { node, result } = check;
    steps.push({ ...phaseOf(check), elapsedMs: elapsedMs() });
    // Node checks do not apply to a group's own directory, so those skips are not printed.
    if (json || (node === undefined && names.length > 0 && result === 'skip')) return;
    if (node !== undefined && node !== shownNode) printLine(`\n${bold(node)}`);
    shownNode = node;
    showCheck(check);
  });
  const failed = steps.filter(({ ok }) => !ok).map(({ name }) => name);
  const outcome = { failed, gates, groupNodes: names.length > 0 ? names : null };
  if (!json)
    printLine(
      failed.length > 0 ? `\n${red('failed')} ${failed.join(', ')}` : `\n${green('valid')}`,
    );
  const report = await saveReport(data, finish(failed.length === 0, steps, asJson(outcome)), json);
  if (json) printJson({ ...outcome, report: report ?? null });
  return failed.length === 0 ? 0 : 1;
}
