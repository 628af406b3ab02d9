/** `skein skills init`, `import` and `test`. */

import { existsSync } from 'node:fs';
import { basename, relative, resolve } from 'node:path';
import { failure, printable } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { importTools } from '../authoring/import-tools.ts';
import {
  type CaseReport,
  type FolderReport,
  makeSkillFolder,
  testSkillFolder,
} from '../authoring/index.ts';
import {
  bold,
  dim,
  formatDuration,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { abortOnStopSignal } from '../shared/stop-signals.ts';
import { withFolderContents } from './folder-contents.ts';

export async function initCommand(
  named: string | undefined,
  options: GlobalOptions,
): Promise<number> {
  const folder = resolve(named ?? '.');
  if (named === undefined && existsSync('package.json')) {
    const found = 'none, and the current directory already has a package.json';
    const expected = 'a folder for the skill, as in: skein skills init greeter';
    const details = { argument: 'folder', found, expected };
    return reportError(failure('ARGUMENT_INVALID', details).error, options.json);
  }
  const made = await makeSkillFolder(folder, basename(folder));
  if (!made.ok) return reportError(made.error, options.json);
  const { name, files } = made.value;
  if (options.json) {
    printJson(made.value);
    return 0;
  }
  printLine(`${green('created')} ${name} in ${folder}: ${files.join(', ')}`);
  printLine('Next steps:');
  const place = named === undefined ? '' : ` ./${relative('.', folder)}`;
  printLine(`  npx skein dev${place}    # run and test it on every save`);
  printLine(`  npx skein run${place || ' ./'} --input '{"name":"Ada"}'`);
  printLine(`  npx skein skills pack${place}`);
  return 0;
}

export interface ImportOptions extends GlobalOptions {
  readonly secret?: string;
  readonly secrets?: string;
}

export async function importCommand(
  url: string,
  folder: string,
  { json, secret, secrets = process.env.SKEIN_SECRETS }: ImportOptions,
): Promise<number> {
  const made = await importTools({ url, folder, secret, secretsFile: secrets });
  if (!made.ok) return reportError(made.error, json);
  if (json) {
    printJson(made.value);
    return 0;
  }
  for (const { tool, skill, note } of made.value) {
    printLine(`${green('created')} ${skill} ${dim(`from ${printable(tool)}`)}`);
    if (note !== null)
      printNote(`  accepts any object, because its schema is unsupported: ${printable(note)}`);
  }
  const [first] = made.value;
  if (!first) printLine('The server has no tools.');
  else {
    printLine('Review the description in each skill.json, then:');
    const place = relative('.', first.folder);
    printLine(
      `  npx skein run ${place.startsWith('.') ? place : `./${place}`} --yes --input '{…}'`,
    );
    printLine(`  npx skein skills add ${relative('.', folder)}/*    # for plans and agents`);
    printLine(
      'Grant them `http` in a plan, or in policy.cedar for agents. See docs/reference/skills.md.',
    );
  }
  return 0;
}

export interface TestOptions extends GlobalOptions {
  readonly record?: boolean;
}

/**
 * Tests the folders in order. `order.test.ts` stands for `order.ts`, so that a pattern may match both.
 * @returns the exit code of the first failure, or 0
 */
export async function testCommand(paths: readonly string[], options: TestOptions): Promise<number> {
  const files = await withFolderContents(paths);
  if (!files.ok) return reportError(files.error, options.json);
  const ended = abortOnStopSignal();
  let code = 0;
  const subjects = new Set(files.value.map((path) => path.replace(/\.test(\.m?[jt]s)$/, '$1')));
  for (const path of subjects.size === 0 ? ['.'] : subjects) {
    if (ended.signal.aborted) break;
    const ofOne = await testOne(resolve(path), options, ended.signal);
    code ||= ofOne;
  }
  ended.release();
  return code;
}

async function testOne(folder: string, options: TestOptions, signal: AbortSignal): Promise<number> {
  const startedMs = realPorts.clock.monotonicMs();
  const tested = await testSkillFolder(folder, { signal, isRecording: options.record ?? false });
  if (!tested.ok) return reportError(tested.error, options.json);
  const elapsedMs = realPorts.clock.monotonicMs() - startedMs;
  if (options.json) printJson({ ...tested.value, elapsedMs });
  else printReport(tested.value, folder, elapsedMs);
  return tested.value.ok ? 0 : 1;
}

export function printReport(report: FolderReport, folder: string, elapsedMs: number): void {
  const { name, version, types, cases, printed, fault, notes } = report;
  for (const note of notes) printNote(`note: ${note}`);
  if (printed !== '') printLine(dim(printed.trimEnd()));
  const failed = cases.filter(({ ok }) => !ok);
  for (const each of failed) printFailed(each, folder);
  if (fault !== null) printLine(red(`The tests did not finish: ${fault}`));
  const skipped = cases.filter(({ isSkipped }) => isSkipped).length;
  const parts = [
    types.kind === 'checked' ? 'types ok' : `types not checked (${types.reason})`,
    `${cases.length - failed.length - skipped} passed`,
    ...(failed.length > 0 ? [red(`${failed.length} failed`)] : []),
    ...(skipped > 0 ? [`${skipped} skipped`] : []),
  ];
  const head = report.ok ? green('ok') : red('failed');
  printLine(
    `${head} ${bold(`${name}@${version}`)}  ${parts.join(', ')} ${dim(`in ${formatDuration(elapsedMs)}`)}`,
  );
}

function printFailed({ name, file, line, message }: CaseReport, folder: string): void {
  const path = file === null ? '' : relative(folder, file);
  const place =
    path === '' || path.startsWith('..') ? '' : `${path}${line === null ? '' : `:${line}`}: `;
  printLine(`${red('✗')} ${place}${bold(name)}`);
  for (const each of (message ?? '').split('\n')) printLine(`    ${each}`);
}
