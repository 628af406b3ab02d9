/** `skein logs`: prints the logs of all nodes, including stopped ones. */

import { isNodeId, renameNodes } from '../../api/control/members.ts';
import {
  failure,
  findMember,
  printable,
  type Result,
  type RunId,
  sleep,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { LogFilter, LogLine } from '../../telemetry/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { membersOf, nodeNamesOf, nodesOf } from '../shared/running.ts';
import { table } from '../shared/table.ts';

export interface LogsOptions extends GlobalOptions, Omit<LogFilter, 'of' | 'sinceMs' | 'untilMs'> {
  readonly run?: string;
  /** A node's name or ID. */
  readonly node?: string;
  /** Unix time in milliseconds. */
  readonly since?: number;
  readonly until?: number;
  readonly follow?: boolean;
}

const POLL_MS = 500;

export async function logsCommand(options: LogsOptions): Promise<number> {
  const { run, skill, level, since, until, limit, follow = false, data, json } = options;
  const about = run === undefined ? undefined : await findRun(run, data);
  const of: string[] = about?.ok ? [about.value.run.runId, about.value.run.correlationId] : [];
  // Log lines can outlive their run's retention.
  if (about?.ok === false && run !== undefined) of.push(run);
  const node = options.node === undefined ? success(undefined) : await idOf(options.node, data);
  if (!node.ok) return reportError(node.error, json);
  if (node.value === undefined) await warnOfDeadMembers(data);
  const filter = {
    ...(node.value === undefined ? {} : { node: node.value }),
    of,
    limit,
    ...(skill === undefined ? {} : { skill }),
    ...(level === undefined ? {} : { level }),
    ...(until === undefined ? {} : { untilMs: until }),
  };
  let printed = new Set<string>();
  for (let sinceMs = since ?? 0; ; ) {
    const found = await askJournals(data, { kind: 'logs', ...filter, sinceMs });
    if (!found.ok) return reportError(found.error, json);
    const texts = found.value.map((line) => JSON.stringify(line));
    const fresh = found.value.filter((_, at) => !printed.has(texts[at] ?? ''));
    if (about?.ok === false && printed.size + fresh.length === 0)
      return reportError(about.error, json);
    if (json) fresh.forEach(printJson);
    else if (fresh.length > 0)
      for (const line of collapsed(await named(fresh, data))) printLine(line);
    if (!follow) {
      if (fresh.length === limit)
        printNote(
          `Showing the newest ${limit} lines, since ${fresh[0]?.time}. Use --limit to see more.`,
        );
      if (fresh.length === 0 && !json) printLine('No matching log lines.');
      return 0;
    }
    // Several nodes can log in the same millisecond, so the next poll overlaps and skips
    // duplicates.
    const last = found.value.at(-1);
    if (last) [sinceMs, printed] = [Date.parse(last.time), new Set(texts)];
    await sleep(realPorts.timers, POLL_MS);
  }
}

/** Fails with ARGUMENT_INVALID, or with NODE_AWAY if the node is dead and in another directory. */
async function idOf(wanted: string, data: string): Promise<Result<string>> {
  const names = await nodeNamesOf(data);
  const [exact] = isNodeId(wanted) ? [wanted] : ([...names].find(([, is]) => is === wanted) ?? []);
  const id = exact ?? findMember(wanted, await membersOf(data))?.node;
  if (id === undefined) {
    const expected = names.size > 0 ? [...names.values()].join(', ') : 'the ID of a node';
    return failure('ARGUMENT_INVALID', { argument: '--node', found: wanted, expected });
  }
  const isDead = (await deadMembers(data)).some(({ node }) => node === id);
  const reason = `${wanted} is dead; run \`skein logs\` on its data directory to read its logs`;
  return isDead ? failure('NODE_AWAY', { reason }) : success(id);
}

/** The logs of a group's own nodes are read from disk. */
async function deadMembers(data: string) {
  const dead = (await membersOf(data)).filter(({ status }) => status === 'dead');
  const group = dead.length > 0 ? await nodesOf(data) : [];
  return dead.filter((member) => !group.some(({ node }) => node === member.node));
}

async function warnOfDeadMembers(data: string): Promise<void> {
  for (const { name } of await deadMembers(data))
    printNote(`warning: ${printable(name)} is dead, so its lines are missing`);
}

/** Shows nodes by name. The ID of a node without one is shortened. */
async function named(lines: readonly LogLine[], data: string): Promise<readonly LogLine[]> {
  return renameNodes(lines, await nodeNamesOf(data)).map((line) =>
    isNodeId(line.node) ? { ...line, node: line.node.slice(0, NODE_LENGTH) } : line,
  );
}

/** Looks up a run, because its log lines carry either its run ID or its correlation ID. */
const findRun = (id: string, data: string) =>
  askJournals(data, { kind: 'budget', runId: id as RunId });

const FIRST: ReadonlySet<string> = new Set(['level', 'time', 'message', 'node', 'thread']);
const NODE_LENGTH = 10;

/** Collapses consecutive identical lines into one, with a count. */
function collapsed(lines: readonly LogLine[]): readonly string[] {
  const shown: string[] = [];
  for (let at = 0; at < lines.length; ) {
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
