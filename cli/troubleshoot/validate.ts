/** `skein validate`: runs pass/fail checks on a data directory and on each of its nodes. */

import { join } from 'node:path';
import { ControlClient } from '../../api/index.ts';
import { printable } from '../../contracts/index.ts';
import { readLastStart } from '../../data-directory/index.ts';
import { loadChecks } from '../../features.ts';
import { realPorts } from '../../host/index.ts';
import { VERSION } from '../../host/package-file.ts';
import { type ValidationReport, validate } from '../../ops/index.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  red,
  reportError,
} from '../shared/output.ts';
import { asJson, type Step, saveReport, timed } from '../shared/report.ts';
import { findRunning, unresponsiveError } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';

export interface ValidateOptions extends GlobalOptions {
  readonly policy?: string;
  readonly file?: string;
  readonly deadLetters: number;
}

export async function validateCommand(options: ValidateOptions): Promise<number> {
  const { data, json, policy: policyFile, file: clusterFile, deadLetters } = options;
  const { elapsedMs, finish } = timed('validate');
  const hung = await unresponsiveError(data);
  if (hung) return reportError(hung, json);
  const steps: Step[] = [];
  const start = readLastStart(data);
  const names = (start.ok ? start.value?.nodes : undefined) ?? [];
  const gates: (ValidationReport & { readonly node?: string })[] = [];
  for (const node of [undefined, ...names]) {
    const dataDir = node === undefined ? data : join(data, 'nodes', node);
    const status = async () => (await findRunning(dataDir))?.status;
    const facts = node === undefined ? { clusterFile } : { clusterFile: undefined };
    const probeActors = () => new ControlClient(dataDir).get<number>('/v1/actor-queries/probe');
    const target = { dataDir, policyFile, version: VERSION, status, probeActors, ...facts };
    if (node !== undefined && !json) printLine(`\n${bold(node)}`);
    await validate(
      {
        ...target,
        deadLettersMax: deadLetters,
        ports: realPorts,
        featureChecks: await loadChecks(),
      },
      (gate) => {
        const { id, result, why } = gate;
        const of = node === undefined ? '' : `${node} `;
        const detail = `${result}: ${why}`;
        steps.push({ name: of + id, elapsedMs: elapsedMs(), ok: result !== 'fail', detail });
        gates.push(node === undefined ? gate : { ...gate, node });
        // Node checks do not apply to a group's own directory, so those skips are not printed.
        const isOfNodes = node === undefined && names.length > 0 && result === 'skip';
        if (!json && !isOfNodes) show(gate);
      },
    );
  }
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

const MARKS: Readonly<Record<ValidationReport['result'], string>> = {
  pass: green('pass'),
  fail: red('FAIL'),
  skip: dim('skip'),
};

function show({ id, result, why, advice }: ValidationReport): void {
  const rows = [[MARKS[result], id, printable(why)]];
  if (advice !== undefined) rows.push(['', '', advice]);
  printTable(rows, { gap: 1, widths: [4, 16], fit: 'wrap' });
}
