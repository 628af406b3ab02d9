/** `skein logs --follow`: prints new lines until it is interrupted, also across restarts of nodes. */
import { ERROR_TABLE, printable, type SkeinError, sleep } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { NamedMember } from '../../runtime/index.ts';
import type { LogFilter, LogLine } from '../../telemetry/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { type GlobalOptions, printNote, reportError } from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { membersOf } from '../shared/running.ts';
import { LogCursors, type ReadPage } from './log-cursors.ts';
import { namesForLogs, printLogLines } from './log-text.ts';

const POLL_MS = 500;
/**
 * The cursor of a live node trails the present by at most this, so that a node without matching lines
 * does not search ever more files. It far exceeds the difference between clocks.
 */
const TRAIL_MS = 600_000;

/** `shown` are the lines that have been printed. Returns only for an error that will not pass. */
export async function followLogs(
  filter: LogFilter,
  shown: readonly LogLine[],
  { data, json }: GlobalOptions,
): Promise<number> {
  const { clock, timers } = realPorts;
  const sinceMs = shown[0]
    ? Date.parse(shown[0].time)
    : (filter.sinceMs ?? clock.wallMs() - TRAIL_MS);
  const cursors = new LogCursors(clock, sinceMs, shown);
  const read: ReadPage = (page) => askJournals(data, { kind: 'logs', ...filter, ...page });
  let members = await membersOf(data);
  let names = await namesForLogs(data);
  for (let isConnected = true; ; await sleep(timers, POLL_MS)) {
    const before = members;
    members = await membersOf(data);
    names = new Map([...members.map(({ node, name }) => [node, name] as const), ...names]);
    const startedMs = clock.wallMs();
    const polled = await cursors.poll(read, (lines) => printLogLines(lines, names, json));
    if (!polled.ok && !isTemporary(polled.error)) return reportError(polled.error, json);
    if (polled.ok !== isConnected)
      printNote(polled.ok ? 'Reconnected.' : `warning: ${polled.error.message}; reconnecting`);
    isConnected = polled.ok;
    if (!polled.ok) continue;
    noteChanges(before, members, data);
    // A node that has just returned may not have answered this poll yet.
    for (const { node } of members.filter(isAlive))
      if (before.some((each) => each.node === node && isAlive(each)))
        cursors.advance(node, startedMs - TRAIL_MS);
  }
}

const isAlive = ({ status }: NamedMember): boolean => status === 'alive';

const isTemporary = ({ code, retryable }: SkeinError): boolean =>
  retryable || ERROR_TABLE[code]?.exitCode === ERROR_TABLE.API_UNREACHABLE.exitCode;

function noteChanges(
  before: readonly NamedMember[],
  now: readonly NamedMember[],
  data: string,
): void {
  if (!remoteOf() && before.length > 0 && now.length === 0)
    printNote(`warning: the node is not running; following only ${data} until it returns`);
  for (const { node, name, status } of now)
    if (status === 'dead' && before.some((each) => each.node === node && each.status !== 'dead'))
      printNote(`warning: ${printable(name)} is dead; its last lines follow when it returns`);
}
