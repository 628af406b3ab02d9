/** Runbooks: pages that say what an alert means and what to do, whose commands `skein drill` carries out. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { failure, nearest, type Result, reasonOf, success } from '../../contracts/index.ts';
import { packageFile } from '../../host/index.ts';
import { bold, type GlobalOptions, printJson, printLine, reportError } from '../shared/output.ts';

/** A command with what it has to print, or something that people do outside. */
export type RunbookStep =
  | { readonly command: string; readonly expected: readonly string[] }
  | { readonly byHand: string };

const SECTIONS = ['Look', 'Mend', 'Practise'] as const;
type Section = (typeof SECTIONS)[number];

export interface Runbook extends Readonly<Record<Section, readonly RunbookStep[]>> {
  readonly name: string;
  readonly title: string;
  /** What people are told; `…` stands for anything. */
  readonly alert: string;
  readonly text: string;
}

/** The names of those that come with Skein. */
export const runbookNames = (): readonly string[] =>
  readdirSync(packageFile('runbooks')).map((file) => file.replace(/\.md$/, ''));

/** A file, or the name of one that comes with Skein. Failures: ARGUMENT_INVALID, FILE_UNREADABLE, CONFIG_INVALID. */
export function loadRunbook(fileOrName: string): Result<Runbook> {
  const isName = /^[\w-]+$/.test(fileOrName);
  const known = runbookNames();
  if (isName && !known.includes(fileOrName)) {
    const expected = nearest(fileOrName, known) ?? `one of ${known.join(', ')}, or a file.md`;
    return failure('ARGUMENT_INVALID', { argument: 'runbook', found: fileOrName, expected });
  }
  const file = isName ? packageFile(`runbooks/${fileOrName}.md`) : fileOrName;
  try {
    return readRunbook(readFileSync(file, 'utf8'), file);
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

/** Takes the steps out of a page: what stands in its blocks of `console`, section by section. */
export function readRunbook(text: string, file: string): Result<Runbook> {
  const wrong = (pointer: string, expected: string) =>
    failure('CONFIG_INVALID', { file, pointer, found: 'none', expected });
  const title = /^# (.+)/.exec(text)?.[1];
  const alert = /^Alert: `([^`]+)`$/m.exec(text)?.[1];
  if (title === undefined) return wrong('title', 'a first line such as "# A disk is full"');
  if (alert === undefined) return wrong('alert', 'a line such as: Alert: `n2 takes no work: …`');
  const steps = Object.fromEntries(
    SECTIONS.map((section) => [section, stepsIn(sectionOf(text, section))]),
  ) as Record<Section, readonly RunbookStep[]>;
  const empty = SECTIONS.find((section) => steps[section].length === 0);
  if (empty) return wrong(`## ${empty}`, 'a block of ```console with a command: $ skein status');
  const isLoaded = steps.Practise.some(
    (step) => 'command' in step && /^skein chaos run .*&$/.test(step.command),
  );
  if (!isLoaded) return wrong('## Practise', 'a load: $ skein chaos run noop --for 10m --yes &');
  return success({ ...steps, name: basename(file, '.md'), title, alert, text });
}

function sectionOf(text: string, name: Section): string {
  const [, rest = ''] = text.split(`\n## ${name}\n`, 2);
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

/** Whether a text has the words of the line, with anything where it says `…`. */
export const saysSo = (text: string, line: string): boolean =>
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
  const books: Runbook[] = [];
  for (const name of names) {
    const book = loadRunbook(name);
    if (!book.ok) return reportError(book.error, json);
    books.push(book.value);
  }
  if (json) printJson(wanted === undefined ? books : books[0]);
  else if (wanted !== undefined) printLine(books[0]?.text.trimEnd());
  else
    for (const { name, title, alert } of books)
      printLine(`${bold(name.padEnd(20))} ${title}\n${''.padEnd(21)}${alert}`);
  return 0;
}
