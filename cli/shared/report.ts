/**
 * Writes the report of an operator command to the data directory, as Markdown and JSON. It never
 * creates the directory.
 */
import { existsSync } from 'node:fs';
import type { Json } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { OperatorReport, ReportFiles } from '../../ops/index.ts';
import { dim, printLine, printNote } from './output.ts';

export interface Step {
  readonly name: string;
  readonly elapsedMs: number;
  readonly ok: boolean;
  readonly detail: string;
}

/** Starts timing a command. `finish` builds its report. */
export function timed(command: string) {
  const { clock } = realPorts;
  const [startedAtMs, sinceMs] = [clock.wallMs(), clock.monotonicMs()];
  const elapsedMs = (): number => clock.monotonicMs() - sinceMs;
  const finish = (isDone: boolean, steps: readonly Step[], facts: Json): OperatorReport => ({
    command,
    startedAtMs,
    elapsedMs: elapsedMs(),
    outcome: isDone ? 'done' : 'failed',
    phases: steps.map(({ detail, ...step }) => ({ ...step, detail: detail.slice(0, 10_000) })),
    facts,
  });
  return { elapsedMs, finish };
}

/**
 * A write failure is printed to stderr unless `isQuiet`.
 * @returns the report's files, if written
 */
export async function saveReport(
  folder: string,
  report: OperatorReport,
  json: boolean,
  isQuiet = false,
): Promise<ReportFiles | undefined> {
  if (!existsSync(folder)) return undefined;
  const { writeOperatorReport } = await import('../../ops/operator-report.ts');
  const written = await writeOperatorReport(folder, report);
  if (!written.ok) {
    if (!isQuiet) printNote(`warning: the report was not written: ${written.error.message}`);
    return undefined;
  }
  if (!json) printLine(dim(`Report: ${written.value.md}`));
  return written.value;
}

/** Converts a value to plain JSON, dropping undefined fields. */
export const asJson = (value: unknown): Json => JSON.parse(JSON.stringify(value ?? null)) as Json;
