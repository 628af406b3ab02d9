/** Runs the checks of `skein validate` once `skein up` is ready, and prints and reports their results. */
import { fileURLToPath } from 'node:url';
import { counted } from '../../contracts/index.ts';
import { moduleBeside, realProcesses } from '../../host/index.ts';
import { green, printJson, printLine, printNote, red } from '../shared/output.ts';
import type { Timeline } from '../shared/timeline.ts';
import { type CheckReport, nameOf, phaseOf, showCheck } from '../troubleshoot/check-report.ts';
import type { UpOptions } from './up-options.ts';

const ENTRY = moduleBeside(import.meta.url, 'startup-checks-process');

/**
 * The checks have a process of their own, so that the node does not keep their code in memory. A
 * failed check stops nothing, because the operator needs the node to repair it.
 * @returns a function that ends the checks
 */
export function startChecks(options: UpOptions, timeline: Timeline): () => void {
  const { data, policy, file } = options;
  const child = realProcesses.start({
    file: process.execPath,
    args: [
      // This process has taken the debugger's port.
      ...process.execArgv.filter((flag) => !flag.startsWith('--inspect')),
      fileURLToPath(ENTRY),
      JSON.stringify({ data, policy, file }),
    ],
    env: process.env as Record<string, string>,
    sharesStderr: true,
  });
  const chunks: Uint8Array[] = [];
  let isStopped = false;
  child.onData((bytes) => chunks.push(bytes));
  child.onExit(({ exitCode, signal }) => {
    // Ctrl-C reaches the child too.
    if (isStopped || signal === 'SIGINT' || signal === 'SIGTERM') return;
    if (exitCode === 0)
      void report(JSON.parse(Buffer.concat(chunks).toString()), options, timeline);
    else printNote('warning: the checks did not finish; to repeat them: skein validate');
  });
  return () => {
    isStopped = true;
    child.kill();
  };
}

async function report(
  checks: readonly CheckReport[],
  { json }: UpOptions,
  timeline: Timeline,
): Promise<void> {
  for (const check of checks.filter(({ result }) => result !== 'skip')) {
    const { name, ...end } = phaseOf(check);
    timeline.keep(`check ${name}`, end);
  }
  const file = (await timeline.reportAgain()) ?? null;
  const failed = checks.filter(({ result }) => result === 'fail');
  if (json) printJson({ checks: { failed: failed.map(nameOf), gates: checks, report: file } });
  else show(checks, failed);
}

function show(checks: readonly CheckReport[], failed: readonly CheckReport[]): void {
  const passed = checks.filter(({ result }) => result === 'pass').length;
  if (failed.length === 0)
    return printLine(`${green('valid')}: ${counted(passed, 'check')} passed`);
  printLine(`${red(`${counted(failed.length, 'check')} failed`)}, ${passed} passed:`);
  for (const check of failed) showCheck({ ...check, id: nameOf(check) });
}
