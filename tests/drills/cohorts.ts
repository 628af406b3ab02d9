/**
 * `npm run drill -- cohorts`: a cluster grows to a thousand nodes on virtual time, after seven days of a hundred that do each other's jobs; then 20 real nodes
 * join one, and the next is refused. `--simulated` and `--real` do one of the two; with `--idle` the links live through the time between jobs too. Ends with 1 when a count is not as it has to be.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../chaos/world/index.ts';
import { MemberLists } from '../../cluster/index.ts';
import { valueIn } from '../../contracts/index.ts';
import * as cohorts from '../../runtime/cohorts.ts';
import { settled } from '../../testing.ts';
import { keyText, type MemberLine, nodeKeyOf, RefusedPackets } from '../../transport/index.ts';
import { delegationWorld } from '../support/delegation-world.ts';
import { dataDir, skein, startSkeinUp, type Up } from '../support/skein-command.ts';
import { recordingLog } from '../support/systems.ts';
import { until } from '../support/until.ts';

const { values } = parseArgs({
  options: { simulated: { type: 'boolean' }, real: { type: 'boolean' }, idle: { type: 'boolean' } },
});
const say = (line: string, isSo = true): void => {
  if (!isSo) process.exitCode = 1;
  process.stdout.write(`${isSo ? '' : 'WRONG: '}${line}\n`);
};
const DAY_MS = 86_400_000;

/** The signed lists of a host and its guests, of one node each, on a simulated shared state. */
function simulatedGuests(file: cohorts.Cohorts) {
  const [time, random] = [simulatedTime(), seededRandom('cohorts')];
  const state = simulatedState(time, random.fork('state'));
  const group = (name: string, own: MemberLine[]) => {
    const ports = portsOf(new SimulatedLife(), time, random.fork(name));
    const [{ log }, key] = [recordingLog(), nodeKeyOf(random.bytes(32))];
    const shown = { key: keyText(key.publicKey), all: [] as readonly MemberLine[] };
    own.push({ kind: 'node', name: 'n1', key: keyText(random.bytes(32)) });
    const lists = MemberLists.start({
      ...{ cluster: 'shop', key, state: state.join(name, new SimulatedLife()), log, ...ports },
      ...{ own: () => own, refused: new RefusedPackets({ timers: ports.timers, log }) },
      onMembers: (members) => {
        shown.all = members;
      },
    });
    return Object.assign(shown, { lists: valueIn(lists) });
  };
  const own: MemberLine[] = [];
  const host = group('host', own);
  const first = group('first', [{ kind: 'group', key: host.key, name: 'host' }]);
  own.push({ kind: 'group', key: first.key, name: 'first', seats: 1 });
  /** Guests come until one is refused. */
  const fill = async (seen: cohorts.Seen): Promise<void> => {
    for (;;) {
      const name = `volunteer-${own.length}`;
      const applicant = { key: name, seats: 1, place: undefined };
      const refusal = cohorts.judgeApplicant(applicant, { file, seen }, { own, all: host.all });
      if (refusal) {
        host.lists.changed();
        await time.advance(20_000);
        const counts = [host, first].map(
          ({ all }) => all.filter(({ kind }) => kind === 'node').length,
        );
        const { nodes } = cohorts.openCohort(file, seen);
        say(
          `  node ${own.length} is let in; the host counts ${counts[0]}, a guest ${counts[1]}`,
          counts.every((each) => each === nodes),
        );
        return say(`  node ${own.length + 1} is refused: ${refusal.reason}`);
      }
      const guest = group(name, []);
      await time.advance(100);
      guest.lists.close();
      own.push({ kind: 'group', key: guest.key, name, seats: 1 });
    }
  };
  return { fill };
}

async function simulated(): Promise<void> {
  say('SIMULATED: lists, links and pools on virtual time, no whole nodes');
  const steps = [
    { name: 'canary', nodes: 100 },
    { name: 'open', nodes: 1_000 },
  ];
  const file = { cohorts: steps, keptFor: '7d' };
  const guests = simulatedGuests(file);
  let seen = cohorts.NOTHING_SEEN;
  await guests.fill(seen);
  let isIll = false;
  const body = async (input: unknown) => {
    if (isIll) throw new Error('a bad version');
    return input as number;
  };
  const world = await delegationWorld({ echo: { body } }, { nodes: 100, seed: 1 });
  let ends: Record<string, number> = {};
  let [nowMs, jobs] = [0, 0];
  while (seen.kept.length === 0) {
    nowMs += cohorts.LOOK_EVERY_MS;
    isIll = nowMs > DAY_MS && nowMs <= DAY_MS + 3_600_000;
    if (nowMs % 60_000 === 0) {
      const job = { input: jobs, task: `run-${jobs++}/echo/0`, place: { elsewhere: true } };
      const answer = await settled(world.cluster, world.call('n-1', 'echo', job), {
        withinMs: 60_000,
      });
      const result =
        answer.kind === 'answered' ? answer.value.result : { ...answer, ok: false as const };
      const code = result.ok ? 'OK' : result.error.code;
      ends[code] = (ends[code] ?? 0) + 1;
    }
    // Links that only say that they are there would take an hour for a week.
    if (values.idle) await world.cluster.advance(cohorts.LOOK_EVERY_MS);
    seen = cohorts.afterLook(file, seen, { nowMs, alive: 100, ends });
    if (seen.watch?.sinceMs === nowMs) ends = {};
    if (nowMs % DAY_MS === 0) process.stderr.write(`  day ${nowMs / DAY_MS}\n`);
  }
  const [{ keptMs = 0, runs, notWell, misses } = {}] = seen.kept;
  say(
    `  100 nodes, a job each minute, all failing for an hour of day 2: the time began anew (${misses} x)`,
    Boolean(misses),
  );
  say(
    `  after ${(nowMs / DAY_MS).toFixed(2)} days ${keptMs / DAY_MS} were kept: ${runs} jobs, ${notWell} not well`,
    keptMs === 7 * DAY_MS,
  );
  await guests.fill(seen);
}

async function real(): Promise<void> {
  say('REAL, processes on this machine');
  const folder = dataDir();
  const data = join(folder.path, 'host');
  mkdirSync(data);
  const file = { cohorts: [{ name: 'canary', nodes: 20 }], keptFor: '7d', nodesPerDevice: 20 };
  writeFileSync(join(data, 'cohorts.yaml'), JSON.stringify(file));
  const small = ['--threads', '1', '--share-device'];
  const ups: Up[] = [await startSkeinUp(data, ['--nodes', '1', ...small])];
  const joining = async (name: string) => [
    '--join',
    (await skein(['invite', name], data)).stdout.trim(),
    ...small,
  ];
  for (let guest = 1; guest < 20; guest++)
    ups.push(await startSkeinUp(join(folder.path, `g${guest}`), await joining(`g${guest}`)));
  const late = await skein(['up', ...(await joining('late'))], join(folder.path, 'late'));
  say(`  node 21: ${/^error (.*)/m.exec(late.stderr)?.[1]}`, late.code === 2);
  const status = async () => JSON.parse((await skein(['cohort', 'status', '--json'], data)).stdout);
  await until('all are alive', async () => (await status()).alive === 20, 120_000);
  say((await skein(['cohort', 'status'], data)).stdout.trimEnd().replace(/^/gm, '  '));
  for (const { up, ended } of ups.reverse()) {
    up.kill('SIGINT');
    await ended;
  }
  folder.remove();
}

if (!values.real) await simulated();
if (!values.simulated) await real();
process.exit();
