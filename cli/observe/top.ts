/** `skein top`: shows live resource use by node, skill call and actor. */

import type { ControlClient } from '../../api/control/client.ts';
import type { NodeSnapshot } from '../../api/control/group-queries.ts';
import { clusterNodesOf, memberState } from '../../api/control/members.ts';
import { printable, type Result, sleep, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type BusyActor, describeDeadlock, findDeadlocks } from '../../kernel/index.ts';
import type { NodeActivity } from '../../runtime/index.ts';
import {
  COLUMNS,
  dim,
  formatDuration,
  type GlobalOptions,
  printJson,
  printLine,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { drawLines, refreshUntilStopped } from '../shared/screen.ts';
import { type Row, table, truncate } from '../shared/table.ts';

/** The sampling interval over which CPU percentages are computed. */
const SAMPLE_MS = 1_000;
const CALLS_SHOWN = 10;
const ACTORS_SHOWN = 8;
/** An actor with an empty mailbox is listed once its turn has lasted this long. */
const LONG_MS = 1_000;

type Samples = readonly NodeSnapshot[];

export async function topCommand({ data, json }: GlobalOptions): Promise<number> {
  const client = clientOf(data);
  const sample = () => sampleCluster(client);
  const first = await sample();
  if (!first.ok) return reportError(first.error, json);
  let before = first.value;
  const show = async (print: (lines: readonly string[]) => void): Promise<number> => {
    const now = await sample();
    if (!now.ok) return reportError(now.error, json);
    if (json) printJson(now.value);
    else print(topLines(now.value, before));
    before = now.value;
    return 0;
  };
  if (!json && process.stdout.isTTY) {
    await refreshUntilStopped(SAMPLE_MS, () => show(drawLines));
    return 0;
  }
  await sleep(realPorts.timers, SAMPLE_MS);
  return show((lines) => printLine(lines.join('\n')));
}

/** Samples the nodes of the data directory, and the other members that are not guests. */
async function sampleCluster(client: ControlClient): Promise<Result<Samples>> {
  const [local, members] = await Promise.all([
    client.get<Samples>('/v1/activity'),
    clusterNodesOf(client),
  ]);
  if (!local.ok) return local;
  // A single node reports under its ID, and is among the members too.
  const group = local.value.filter(({ name }) => !members.some(({ node }) => node === name));
  const others = members
    .filter(({ isOwn }) => isOwn)
    .map((member) => ({
      name: member.name,
      state: memberState(member),
      activity: member.overview?.activity ?? null,
    }));
  return success([...group, ...others]);
}

/** Formats a sample. CPU percentages are computed against the previous one. */
export function topLines(samples: Samples, before: Samples): readonly string[] {
  const now = withNames(samples);
  const shares = new Map(before.map(({ name, activity }) => [name, activity]));
  const used = now.map(({ name, activity }) => shareOf(activity, shares.get(name) ?? null));
  return [
    ...nodeLines(now, used),
    ...callLines(now, used),
    ...actorLines(now),
    ...deadlockLines(now),
  ];
}

/** Replaces node IDs with node names. */
const withNames = (samples: Samples): Samples =>
  JSON.parse(
    samples.reduce(
      (text, { name, activity }) => (activity ? text.replaceAll(activity.node, name) : text),
      JSON.stringify(samples),
    ),
  );

/** CPU use in percent of one core, by thread and process. It is empty without a previous sample. */
type Shares = ReadonlyMap<string, number>;

function shareOf(now: NodeActivity | null, before: NodeActivity | null): Shares {
  const spanMs = (now?.atMs ?? 0) - (before?.atMs ?? 0);
  if (!now || !before || spanMs <= 0) return new Map();
  const had = new Map(usedIn(before));
  const used = usedIn(now).map(([who, cpuMs]) => {
    const usedMs = Math.max(0, cpuMs - (had.get(who) ?? 0));
    return [who, Math.round((usedMs / spanMs) * 100)] as const;
  });
  return new Map(used);
}

const usedIn = ({ threads }: NodeActivity): readonly (readonly [string, number])[] =>
  threads.flatMap(({ thread, cpuMs, calls }) => [
    [thread, cpuMs] as const,
    ...calls.map((call) => [String(call.pid), call.cpuMs] as const),
  ]);

const percent = (share: number | undefined): string => (share === undefined ? '' : `${share} %`);

function nodeLines(now: Samples, used: readonly Shares[]): readonly string[] {
  const rows = now.map(({ name, state, activity }, at) => {
    if (!activity) return [name, state === 'ready' ? 'not responding' : state];
    const shares = used[at] ?? new Map();
    const threads = activity.threads.map(
      ({ thread }) => `${thread} ${percent(shares.get(thread))}`,
    );
    return [
      name,
      percent([...shares.values()].reduce((sum, each) => sum + each, 0)),
      `${Math.round(activity.residentBytes / 2 ** 20)} MB`,
      String(activity.activeRuns),
      String(activity.waitingCalls),
      threads.join(', '),
    ];
  });
  return section(['node', 'cpu', 'memory', 'runs', 'queued calls', 'threads'], rows);
}

function callLines(now: Samples, used: readonly Shares[]): readonly string[] {
  const calls = now
    .flatMap(({ name, activity }, at) =>
      (activity?.threads ?? []).flatMap((thread) =>
        thread.calls.map((call) => ({ ...call, name, share: used[at]?.get(String(call.pid)) })),
      ),
    )
    .toSorted((a, b) => b.forMs - a.forMs);
  const shown = calls.slice(0, CALLS_SHOWN);
  const rows = shown.flatMap(({ skill, version, name, forMs, share, task, waitsFor }): Row[] => [
    [
      `${skill} ${version}`,
      name,
      formatDuration(forMs),
      percent(share),
      waitsFor === null ? 'running' : 'waiting',
    ],
    ...(task === '' ? [] : [`  ${task}${waitsFor === null ? '' : `: ${waitsFor}`}`]),
  ]);
  return section(['skill', 'node', 'elapsed', 'cpu', 'state'], rows, calls.length - shown.length);
}

function actorLines(now: Samples): readonly string[] {
  const actors = actorsIn(now).filter(
    ({ kind, waiting, turn }) => waiting > 0 || (kind !== 'skill' && (turn?.forMs ?? 0) >= LONG_MS),
  );
  const rows = actors
    .toSorted((a, b) => b.waiting - a.waiting)
    .slice(0, ACTORS_SHOWN)
    .map(({ address, waiting, turn }) => [
      shortOf(address),
      String(waiting),
      turn ? `${turn.type}, for ${formatDuration(turn.forMs)}` : '',
    ]);
  return section(['actor', 'mailbox', 'processing'], rows, actors.length - rows.length);
}

const actorsIn = (now: Samples): readonly BusyActor[] =>
  now.flatMap(({ activity }) => activity?.threads.flatMap(({ actors }) => actors) ?? []);

const shortOf = (address: string): string => address.replace('skein://', '');

/** Formats a table that never wraps, followed by a blank line. An empty table is left out. */
function section(header: readonly string[], rows: readonly Row[], omitted = 0): readonly string[] {
  if (rows.length === 0) return [];
  const safe = rows.map((row) =>
    typeof row === 'string' ? printable(row) : row.map((cell) => printable(cell)),
  );
  const lines = table(safe, { header }).map((line) => truncate(line, COLUMNS));
  return [...lines, ...(omitted > 0 ? [dim(`… ${omitted} more`)] : []), ''];
}

/** Reports deadlocks: cycles of actors that each wait for a reply from the next. */
function deadlockLines(now: Samples): readonly string[] {
  const waits = actorsIn(now).flatMap(({ address, turn, asked }) =>
    turn ? [[address, asked] as const] : [],
  );
  return findDeadlocks(new Map(waits)).map((ring) =>
    red(wrap(describeDeadlock(ring.map(shortOf)), 2)),
  );
}
