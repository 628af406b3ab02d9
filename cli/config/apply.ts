/** `skein apply` compares configuration files with the cluster's configuration, and applies them. */
import { statSync } from 'node:fs';
import { structuredPatch } from 'diff';
import { counted, failure, printable, type Result, success } from '../../contracts/index.ts';
import {
  type ApplyReport,
  type ConfigChange,
  type ConfigView,
  configFilesIn,
  FILE_SECTIONS,
  misnamedFilesIn,
  readConfigFile,
} from '../../runtime/index.ts';
import { askUser } from '../shared/confirm.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../shared/output.ts';
import { printReach } from '../shared/reach.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';

export interface ApplyOptions extends GlobalOptions {
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly prune: boolean;
  readonly force: boolean;
}

/** Keys are revoked, and skills removed, by their own commands. */
const PRUNABLE = /^(policy|tenants|approvers|signers|schedules\/.*)$/;

export async function applyCommand(
  folder: string | undefined,
  options: ApplyOptions,
): Promise<number> {
  const { data, json, dryRun, force } = options;
  const client = clientOf(data);
  const view = await client.get<ConfigView>('/v1/config');
  const items = view.ok ? await itemsIn(folder, view.value, options.prune) : view;
  if (!items.ok) return reportError(items.error, json);
  const request = { items: items.value, by: userName(), force };
  const planned = await client.post<ApplyReport>('/v1/config', { ...request, dryRun: true });
  if (!planned.ok) return reportError(planned.error, json);
  const { changes, revision } = planned.value;
  if (!json) printChanges(changes);
  if (dryRun || changes.length === 0) {
    if (json) printJson(planned.value);
    else if (changes.length === 0) printLine('No changes.');
    else printNote(`${counted(changes.length, 'item')} would change.`);
    return 0;
  }
  const confirmed = await confirm(changes.length, options);
  const applied = confirmed.ok
    ? await client.post<ApplyReport>('/v1/config', { ...request, revision })
    : confirmed;
  if (!applied.ok) return reportError(applied.error, json);
  if (json) printJson(applied.value);
  else printLine(`${green('applied')} ${counted(changes.length, 'change')}`);
  return printReach(applied.value.nodes) ? 0 : 1;
}

/** Fails with FILE_UNREADABLE if the folder has no configuration file, or as `readConfigFile` does. */
async function itemsIn(
  folder: string | undefined,
  view: ConfigView,
  prune: boolean,
): Promise<Result<Record<string, string | null>>> {
  if (folder === undefined && remoteOf()) {
    const expected = "a folder, because --url cannot read the node's own files";
    return failure('ARGUMENT_INVALID', { argument: 'folder', found: 'none', expected });
  }
  const unusable = folder === undefined ? undefined : problemIn(folder);
  if (unusable) return failure('FILE_UNREADABLE', unusable);
  const files = folder === undefined ? view.files : configFilesIn(folder);
  const prunable = prune ? view.items.filter(({ name }) => PRUNABLE.test(name)) : [];
  const items: Record<string, string | null> = Object.fromEntries(
    prunable.map(({ name }) => [name, null]),
  );
  let hasFiles = false;
  for (const section of FILE_SECTIONS) {
    const read = await readConfigFile(section, files[section]);
    if (!read.ok) return read;
    hasFiles ||= read.value !== undefined;
    for (const [name, { text }] of read.value ?? []) items[name] = text;
  }
  if (hasFiles || folder === undefined || prune) return success(items);
  const reason = `the folder has none of ${Object.values(configFilesIn('')).join(', ')}`;
  return failure('FILE_UNREADABLE', { file: folder, reason });
}

/** A misnamed file is an error, because `--prune` would remove what it was meant to set. */
function problemIn(folder: string): { file: string; reason: string } | undefined {
  const found = statSync(folder, { throwIfNoEntry: false });
  if (found?.isDirectory()) return misnamedFilesIn(folder)[0];
  return { file: folder, reason: found ? 'the path is not a folder' : 'the folder does not exist' };
}

async function confirm(count: number, { yes, json }: ApplyOptions): Promise<Result<void>> {
  if (yes) return success(undefined);
  if (json || process.stdin.isTTY !== true)
    return failure('ARGUMENT_INVALID', {
      argument: '--yes',
      found: 'no terminal for a confirmation prompt',
      expected: '--yes to apply the changes, or --dry-run to show them',
    });
  const isAgreed = await askUser([], `Apply ${counted(count, 'change')}? [y/N] `);
  return isAgreed ? success(undefined) : failure('RUN_CANCELLED', { reason: 'you declined' });
}

/** The removals are repeated at the end, where a long diff cannot hide them. */
function printChanges(changes: readonly ConfigChange[]): void {
  for (const change of changes) printChange(change);
  const removed = changes.flatMap(({ name, after }) => (after === null ? name : []));
  const schedules = removed.filter((name) => name.startsWith('schedules/')).length;
  const listed = removed.filter((name) => !name.startsWith('schedules/'));
  if (schedules > 0) listed.push(counted(schedules, 'schedule'));
  if (listed.length > 0) printLine(bold(`This removes: ${listed.join(', ')}`));
}

function printChange({ name, before, after }: ConfigChange): void {
  printLine(bold(`${before === null ? 'add' : after === null ? 'remove' : 'change'} ${name}`));
  const [from = '', to = ''] = [before, after].map((text) => text?.replaceAll('\r\n', '\n'));
  if (from === to && from !== '') printLine(dim('only the line endings differ'));
  for (const { oldStart, oldLines, newStart, newLines, lines } of structuredPatch(
    name,
    name,
    from,
    to,
  ).hunks) {
    printLine(dim(`@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`));
    // A line that starts with a backslash only notes a missing final newline.
    for (const line of lines
      .filter((each) => !each.startsWith('\\'))
      .map((each) => printable(each)))
      printLine(line.startsWith('+') ? green(line) : line.startsWith('-') ? red(line) : line);
  }
}
