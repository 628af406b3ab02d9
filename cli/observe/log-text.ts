/** Prints log lines, with the names of the nodes. */
import { join } from 'node:path';
import { isNodeId, renameNodes } from '../../api/control/members.ts';
import { printable } from '../../contracts/index.ts';
import type { LogLine } from '../../telemetry/index.ts';
import { bold, dim, printJson, printLine, red, shortTime } from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { nodeNamesOf } from '../shared/running.ts';
import { table } from '../shared/table.ts';

/** Returns the names by node ID. If no node is running, they come from the directory's member list. */
export async function namesForLogs(data: string): Promise<ReadonlyMap<string, string>> {
  const names = await nodeNamesOf(data);
  if (names.size > 0 || remoteOf()) return names;
  const { OWN_LIST } = await import('../../cluster/index.ts');
  const { nodeIdOf, openMemberList } = await import('../../transport/index.ts');
  const list = openMemberList(join(data, OWN_LIST));
  const nodes = list.ok ? list.value.lines.filter(({ kind }) => kind === 'node') : [];
  return new Map(nodes.map(({ key, name }) => [nodeIdOf(Buffer.from(key, 'base64url')), name]));
}

/** The ID of a node without a name is shortened. JSON keeps the IDs. */
export function printLogLines(
  lines: readonly LogLine[],
  names: ReadonlyMap<string, string>,
  json: boolean,
): void {
  if (json) {
    lines.forEach(printJson);
    return;
  }
  const named = renameNodes(lines, names).map((line) =>
    isNodeId(line.node) ? { ...line, node: line.node.slice(0, NODE_LENGTH) } : line,
  );
  for (const line of collapsed(named)) printLine(line);
}

const FIRST: ReadonlySet<string> = new Set(['level', 'time', 'message', 'node', 'thread']);
const NODE_LENGTH = 10;

/** Collapses consecutive identical lines into one, with a count. */
function collapsed(lines: readonly LogLine[]): readonly string[] {
  const shown: string[] = [];
  for (let at = 0; at < lines.length;) {
    const line = lines[at] as LogLine;
    let next = at + 1;
    while (lines[next] && isSame(lines[next] as LogLine, line)) next++;
    shown.push(lineOf(line, next - at));
    at = next;
  }
  return shown;
}

const isSame = (one: LogLine, other: LogLine): boolean =>
  (['message', 'level', 'node', 'correlationId'] as const).every((key) => one[key] === other[key]);

function lineOf(line: LogLine, times: number): string {
  const { level, time, message, node } = line;
  const paint = level === 'error' ? red : level === 'warn' ? bold : (text: string) => text;
  const fields = Object.entries(line)
    .filter(([key]) => !FIRST.has(key))
    .map(([key, value]) => `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`);
  const again = times === 1 ? '' : ` (repeated ${times} times; first shown)`;
  const text = printable(`${message}${again}`);
  const details = printable([...fields, `on ${node}`].join(' '));
  const head = [shortTime(Date.parse(time)), level];
  const layout = { gap: 1, widths: [0, 5] };
  // Piped output keeps each entry on one line, for grep.
  if (!process.stdout.isTTY) return table([[...head, `${text}  ${details}`]], layout).join('');
  return table(
    [
      [...head, paint(text)],
      ['', '', dim(details)],
    ],
    { ...layout, fit: 'wrap' },
  ).join('\n');
}
