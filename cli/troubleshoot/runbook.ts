/**
 * Loads runbooks: Markdown pages that explain an alert, with commands that `skein drill` can
 * execute.
 */

import { existsSync, readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { failure, nearest, type Result, success } from '../../contracts/index.ts';
import { packageFile, readTextFile } from '../../host/index.ts';
import { bold, type GlobalOptions, printJson, printLine, reportError } from '../shared/output.ts';
import { printTable } from '../shared/table.ts';

/** A command with its expected output, or a manual step. */
export type RunbookStep =
  { readonly command: string; readonly expected: readonly string[] } | { readonly byHand: string };

const SECTIONS = ['Look', 'Mend', 'Practise'] as const;
type Section = (typeof SECTIONS)[number];

export interface Runbook extends Readonly<Record<Section, readonly RunbookStep[]>> {
  readonly name: string;
  readonly title: string;
  /** The text of the alert, with `…` as a wildcard. */
  readonly alert: string;
  readonly text: string;
}

/** Scripts may name a built-in runbook by the path that it had in releases up to 60d2dff7. */
const EARLIER_PATH = /^(?:\.\/|(?:.*\/)?skein\/)?runbooks\/([\w-]+)\.md$/;

/** Returns the names of the built-in runbooks. */
export const runbookNames = (): readonly string[] =>
  readdirSync(packageFile('docs/runbooks')).map((file) => file.replace(/\.md$/, ''));

/**
 * Loads a file or a built-in runbook. Fails with ARGUMENT_INVALID, FILE_UNREADABLE or
 * CONFIG_INVALID.
 */
export function loadRunbook(fileOrName: string): Result<Runbook> {
  const known = runbookNames();
  const moved = EARLIER_PATH.exec(fileOrName)?.[1];
  if (moved !== undefined && known.includes(moved) && !existsSync(fileOrName))
    return loadRunbook(moved);
  const isName = /^[\w-]+$/.test(fileOrName);
  if (isName && !known.includes(fileOrName)) {
    const expected = nearest(fileOrName, known) ?? `one of ${known.join(', ')}, or a Markdown file`;
    return failure('ARGUMENT_INVALID', { argument: 'runbook', found: fileOrName, expected });
  }
  const file = isName ? packageFile(`docs/runbooks/${fileOrName}.md`) : fileOrName;
  const text = readTextFile(file);
  return text.ok ? readRunbook(text.value.replaceAll('\r\n', '\n'), file) : text;
}

/** Extracts the steps from the `console` blocks of each section. */
export function readRunbook(text: string, file: string): Result<Runbook> {
  const wrong = (pointer: string, expected: string) =>
    failure('CONFIG_INVALID', { file, pointer, found: 'none', expected });
  const title = /^# (.+)/.exec(text)?.[1];
  const alert = /^Alert: `([^`]+)`$/m.exec(text)?.[1];
  if (title === undefined) return wrong('title', 'a first line such as "# A disk is full"');
  if (alert === undefined) return wrong('alert', 'a line such as: Alert: `n2 is not ready: …`');
  const steps = Object.fromEntries(
    SECTIONS.map((section) => [section, stepsIn(sectionOf(text, section))]),
  ) as Record<Section, readonly RunbookStep[]>;
  const empty = SECTIONS.find((section) => steps[section].length === 0);
  if (empty)
    return wrong(
      `## ${HEADINGS[empty]}`,
      'a ```console block with a command, such as: $ skein status',
    );
  const isLoaded = steps.Practise.some(
    (step) => 'command' in step && /^skein chaos run .*&$/.test(step.command),
  );
  if (!isLoaded)
    return wrong(
      '## Drill',
      'a background load, such as: $ skein chaos run noop --for 10m --yes &',
    );
  return success({ ...steps, name: basename(file, '.md'), title, alert, text });
}

/** The heading of each section. Its key, the former heading, is accepted too. */
const HEADINGS: Readonly<Record<Section, string>> = {
  Look: 'Diagnose',
  Mend: 'Fix',
  Practise: 'Drill',
};

function sectionOf(text: string, name: Section): string {
  const [, rest = ''] = text.split(new RegExp(`\n## (?:${HEADINGS[name]}|${name})\n`), 2);
  return rest.split(/^## /m, 1)[0] ?? '';
}

function stepsIn(section: string): readonly RunbookStep[] {
  const blocks = [...section.matchAll(/^```console\n(.*?)^```$/gms)];
  const steps: (RunbookStep & { expected?: string[] })[] = [];
  for (const line of blocks.flatMap(([, block = '']) => block.split('\n'))) {
    if (line.startsWith('$ ')) steps.push({ command: line.slice(2), expected: [] });
    else if (line.startsWith('# ')) steps.push({ byHand: line.slice(2) });
    else if (line.trim() !== '') steps.at(-1)?.expected?.push(line.trim());
  }
  return steps;
}

/**
 * Whether the text contains the line, ignoring differences in whitespace and with `…` as a
 * wildcard.
 */
export const containsLine = (text: string, line: string): boolean =>
  new RegExp(
    line
      .trim()
      .split(/\s+/)
      .map((word) => word.split('…').map(RegExp.escape).join('[^]*?'))
      .join('\\s+'),
  ).test(text);

export async function runbookCommand(
  { json }: GlobalOptions,
  wanted: string | undefined,
): Promise<number> {
  const names = wanted === undefined ? runbookNames() : [wanted];
  const runbooks: Runbook[] = [];
  for (const name of names) {
    const runbook = loadRunbook(name);
    if (!runbook.ok) return reportError(runbook.error, json);
    runbooks.push(runbook.value);
  }
  if (json) printJson(wanted === undefined ? runbooks : runbooks[0]);
  else if (wanted !== undefined) printLine(runbooks[0]?.text.trimEnd());
  else
    printTable(
      runbooks.flatMap(({ name, title, alert }) => [
        [bold(name), title],
        ['', alert],
      ]),
    );
  return 0;
}
