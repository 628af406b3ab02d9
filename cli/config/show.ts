/** `skein config` shows the configuration that a running node has from its cluster. */
import { failure, printable } from '../../contracts/index.ts';
import type { ConfigView } from '../../runtime/index.ts';
import {
  bold,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';

export async function showConfigCommand(
  name: string | undefined,
  { data, json }: GlobalOptions,
): Promise<number> {
  const view = await clientOf(data).get<ConfigView>('/v1/config');
  if (!view.ok) return reportError(view.error, json);
  if (!view.value.isConnected)
    printNote("warning: the cluster is unreachable, so this is the node's saved copy");
  if (name !== undefined) return showItem(name, view.value, json);
  if (json) printJson(view.value);
  else printView(view.value);
  return 0;
}

function showItem(name: string, { items }: ConfigView, json: boolean): number {
  const item = items.find((each) => each.name === name);
  if (!item) {
    const expected = 'the name of an item (`skein config` lists them)';
    const unknown = failure('ARGUMENT_INVALID', { argument: 'item', found: name, expected });
    return reportError(unknown.error, json);
  }
  if (json) printJson(item);
  // Redirected output is an exact copy of the file.
  else if (item.text !== null && !process.stdout.isTTY) process.stdout.write(item.text);
  else for (const line of (item.text ?? item.hash).split('\n')) printLine(printable(line));
  return 0;
}

function printView({ items, drift }: ConfigView): void {
  const rows = items.map(({ name, hash, atMs, by }) => [
    bold(printable(name)),
    hash.slice(0, 12),
    shortTime(atMs),
    printable(by),
  ]);
  if (rows.length === 0) printLine('Nothing is configured. To change that: skein apply FOLDER');
  else printTable(rows, { header: ['item', 'hash', 'changed', 'by'] });
  for (const { name, reason } of drift) printLine(red(printable(`drift in ${name}: ${reason}`)));
}
