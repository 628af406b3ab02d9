/** What a command of the operator did, kept beside the data: once for a person (md) and once for a machine (json). */

import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { failure, type Json, LIMITS, type Result, reasonOf, success } from '../contracts/index.ts';
import { makeFolder } from '../host/index.ts';
import { refuseNewerData } from '../runtime/index.ts';

/** What a command of the operator did, and how long each part took. */
export interface OperatorReport {
  /** As it was typed: `up`. */
  readonly command: string;
  /** Unix epoch. */
  readonly startedAtMs: number;
  readonly elapsedMs: number;
  readonly outcome: 'done' | 'failed';
  readonly phases: readonly {
    readonly name: string;
    /** From the start of the command. */
    readonly elapsedMs: number;
    readonly ok: boolean;
    readonly detail?: string;
  }[];
  /** What this command alone has to say. */
  readonly facts: Json;
}

/** The files of a report. */
export interface ReportFiles {
  readonly md: string;
  readonly json: string;
}

/**
 * Writes `<dataDir>/reports/<command>-<time>.{md,json}`, each whole or not at all, with the same facts; of older reports the newest
 * LIMITS.operatorReports stay. Failures: DATA_TOO_NEW, FILE_UNWRITABLE.
 */
export async function writeOperatorReport(
  dataDir: string,
  report: OperatorReport,
): Promise<Result<ReportFiles>> {
  const accepted = refuseNewerData(dataDir);
  if (!accepted.ok) return accepted;
  const folder = join(dataDir, 'reports');
  const time = new Date(report.startedAtMs).toISOString().replaceAll(':', '-');
  const base = join(folder, `${report.command}-${time}`);
  const files = { md: `${base}.md`, json: `${base}.json` };
  try {
    makeFolder(folder);
    await writeWhole(files.json, `${JSON.stringify(report, null, 2)}\n`);
    await writeWhole(files.md, markdownOf(report));
    await removeOldest(folder);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: base, reason: reasonOf(thrown) });
  }
  return success(files);
}

async function writeWhole(file: string, text: string): Promise<void> {
  await writeFile(`${file}.new`, text, { mode: 0o600 });
  await rename(`${file}.new`, file);
}

const TIMED = /^[a-z-]+-(\d{4}-\d\d-\d\dT[\d.-]+Z)\.(?:md|json)$/;

async function removeOldest(folder: string): Promise<void> {
  const timed = (await readdir(folder)).flatMap((file) => {
    const time = TIMED.exec(file)?.[1];
    return time === undefined ? [] : [{ file, time }];
  });
  const newestFirst = timed.sort((a, b) => (a.time < b.time ? 1 : -1));
  for (const { file } of newestFirst.slice(2 * LIMITS.operatorReports))
    await rm(join(folder, file), { force: true });
}

export function markdownOf({
  command,
  startedAtMs,
  elapsedMs,
  outcome,
  phases,
  facts,
}: OperatorReport): string {
  const rows = phases.map(
    ({ name, elapsedMs: atMs, ok, detail }) =>
      `| ${Math.round(atMs)} | ${cell(name)} | ${ok ? 'ok' : 'failed'} | ${cell(detail ?? '')} |`,
  );
  return [
    `# skein ${command}: ${outcome}`,
    '',
    `Began ${new Date(startedAtMs).toISOString()}, took ${Math.round(elapsedMs)} ms.`,
    '',
    '| ms | phase | end | detail |',
    '| --: | --- | --- | --- |',
    ...rows,
    '',
    '## Facts',
    '',
    // Indented, so that nothing in the facts can end the block.
    ...(JSON.stringify(facts, null, 2) ?? 'null').split('\n').map((line) => `    ${line}`),
    '',
  ].join('\n');
}

const cell = (text: string): string =>
  text.replaceAll('\\', '\\\\').replaceAll('|', '\\|').replace(/\s+/g, ' ');
