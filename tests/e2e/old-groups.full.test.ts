/** Opens group data directories that were written by released commits, through the CLI. */
import fs from 'node:fs';
import { join } from 'node:path';
import { jetstream } from '@nats-io/jetstream';
import { expect, it, onTestFinished } from 'vitest';
import { DATA_FORMAT, valueIn } from '../../contracts/index.ts';
import { findProgram, realPorts, realProcesses } from '../../host/index.ts';
import { prepareDataDir } from '../../runtime/data-directory/formats/migrate.ts';
import { migrationsFrom } from '../../runtime/data-directory/formats/migrations.ts';
import { silentLog } from '../../telemetry/index.ts';
import { dialNats, startNatsServer } from '../../transport/index.ts';
import {
  type Answer,
  crashImages,
  digestsOf,
  expectApprovals,
  expectAudit,
  expectRuns,
  expectSkills,
  type Fixture,
  KEEP_DAYS,
  unpack,
} from '../support/data-fixtures.ts';
import { finished, skein, startSkein } from '../support/skein-command.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const KEEP = ['--keep-runs', `${KEEP_DAYS}d`, '--keep-failed-runs', `${KEEP_DAYS}d`];
const SLOW_MS = 900_000;

async function lines(fixture: Fixture, ...args: string[]): Promise<Answer[]> {
  const { code, stdout, stderr } = await skein([...args, '--json'], fixture.dataDir);
  // On a busy machine a group can miss the initial liveness check, before the command has done
  // anything.
  if (stdout.includes('NODE_UNRESPONSIVE')) return lines(fixture, ...args);
  expect(code, `${args.join(' ')}: ${stdout}${stderr}`).toBe(0);
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}
const ask = async (fixture: Fixture, ...args: string[]): Promise<Answer> =>
  (await lines(fixture, ...args)).at(-1);

/** Starts `skein up` without naming the nodes, so they must be read from the data directory. */
function up({ dataDir }: Fixture, ...more: string[]) {
  const child = startSkein(['up', '--threads', '1', ...KEEP, ...more], dataDir);
  const ended = finished(child);
  const started = { child, ended, said: '' };
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk) => {
      started.said += chunk;
    });
  onTestFinished(async () => {
    child.kill('SIGINT');
    await ended;
  });
  return started;
}
type Started = ReturnType<typeof up>;

const isReady = ({ said }: Started): boolean => /Ctrl-C (ends|to stop)/.test(said);
const settled = (started: Started) =>
  until(
    'the group is ready or has exited',
    () => isReady(started) || (started.child.exitCode ?? started.child.signalCode) !== null,
    SLOW_MS,
  );

/** `halt --list` groups the orders by node only while the group runs. */
const orderIdsIn = (list: Answer) => new Set(JSON.stringify(list).match(/h-[0-9a-f]{16}/g));

async function expectHistory(fixture: Fixture): Promise<void> {
  expectRuns(await ask(fixture, 'runs', '--limit', '1000'), fixture);
  expectAudit(await lines(fixture, 'audit', '--limit', '1000'), fixture);
  expectSkills(await ask(fixture, 'skills', 'ls'), fixture);
  expect(orderIdsIn(fixture.expected.halts).size).toBe(2);
  expect(orderIdsIn(await ask(fixture, 'halt', '--list'))).toEqual(
    orderIdsIn(fixture.expected.halts),
  );
}

/** A message would activate the actor, and so hide a reminder that the cluster has lost. */
async function reminderHasFired(fixture: Fixture): Promise<void> {
  const hasRung = async () => (await ask(fixture, 'actors', 'show', 'tally', 'alarm')).state?.rung;
  await until('the overdue reminder has fired', hasRung, 120_000);
}

async function expectIntact(fixture: Fixture, started: Started): Promise<void> {
  const { expected, folder, dataDir } = fixture;
  await settled(started);
  expect(started.said).toMatch(/Ctrl-C (ends|to stop)/);
  await expectHistory(fixture);
  expectApprovals(await ask(fixture, 'approvals', 'ls'), fixture);

  const onNode = (name: string): Fixture => ({ ...fixture, dataDir: join(dataDir, 'nodes', name) });
  const third = await ask(onNode('n3'), 'status');
  expect(third.node.startsWith(expected.nodes[2])).toBe(true);
  expect(third.halts.haltedBy).toMatch(/^h-/);
  const release = await ask(fixture, 'halt', '--release', 'all', '--timeout', '30s');
  expect(release.ok).toBe(true);
  expect(release.orders.map(({ nodes }: Answer) => nodes.length)).toEqual([3, 3]);

  // The third node had only its own values, and none of the registered skills.
  for (const { skill, key, value } of expected.values) {
    const target = skill.startsWith('./') ? join(folder, skill) : skill;
    const outcome = await ask(onNode('n3'), 'run', target, '--input', JSON.stringify({ key }));
    expect(outcome.value).toEqual(value);
  }
  expect((await ask(fixture, 'run', 'greeter')).value).toBe('hello from 1.0.0');
  await reminderHasFired(fixture);
  const read = (key: string) => ask(fixture, 'actors', 'ask', 'tally', key, 'read');
  expect([await read('north'), await read('south'), await read('alarm')]).toEqual([
    expected.actors.north,
    expected.actors.south,
    { ...expected.actors.alarm, rung: true },
  ]);
  expect(started.said).not.toMatch(
    /acknowledgement is invalid|untrusted halt order|restored to the cluster index|published skill rejected|result of a delegated call rejected|was discarded/,
  );
}

withNats.it(
  'a group of format 1 opens intact after a kill at every migration step and two concurrent starts',
  { ...NIGHTLY, timeout: SLOW_MS },
  async () => {
    const fixture = unpack(1, 'group');
    const { dataDir } = fixture;
    await expectHistory(fixture);
    await ask(fixture, 'validate');
    const stores = async () =>
      (await ask(fixture, 'doctor')).checks.find(({ layer }: Answer) => layer === 'stores');
    expect(await stores()).toMatchObject({
      verdict: 'warn',
      found: expect.stringContaining(`data format 1, migration to format ${DATA_FORMAT} pending`),
    });
    expect(fs.existsSync(join(dataDir, 'format.json'))).toBe(false);

    const steps = migrationsFrom(1).flatMap((each) => [
      ...each.diskSteps,
      ...(each.clusterSteps ?? []),
    ]);
    for (const { name } of steps) {
      const started = up(fixture);
      started.child.stderr?.on('data', () => {
        if (started.said.includes(name)) started.child.kill('SIGKILL');
      });
      // On a busy machine the kill can come after the last step. Then no step is left to interrupt.
      await settled(started);
      if (isReady(started)) {
        started.child.kill('SIGINT');
        await started.ended;
        break;
      }
      expect(started.child.signalCode).toBe('SIGKILL');
    }

    const both = [up(fixture), up(fixture)];
    await Promise.all(both.map(settled));
    const [winner, loser] = both.sort((a, b) => Number(isReady(b)) - Number(isReady(a)));
    expect(loser?.said).toContain('NODE_RUNNING');
    await expectIntact(fixture, winner as Started);

    const conflicts = JSON.parse(
      fs.readFileSync(join(dataDir, 'format-1/conflicts-values.json'), 'utf8'),
    );
    expect(conflicts).toMatchObject([
      { node: 'n1', key: 'shared', value: 'first on node 1' },
      { node: 'n3', key: 'shared', value: 'first on node 3' },
    ]);
    expect((await stores()).advice).toContain('conflicts-values.json');
  },
);

withNats.it(
  'a group of format 1 has the same files after a crash at any point of its migration',
  { ...NIGHTLY, timeout: SLOW_MS },
  async () => {
    const { dataDir } = unpack(1, 'group');
    const migrate = async (dir: string, onProgress?: () => void) =>
      valueIn(await prepareDataDir(dir, { ports: realPorts, onProgress }));
    const images = await crashImages(dataDir, (snapshot) => migrate(dataDir, snapshot));
    expect(images.length).toBeGreaterThan(40);
    // Databases differ in the time of the migration and in their pages; their content is checked by the test above.
    const comparable = (dir: string) =>
      Object.entries(digestsOf(dir)).flatMap(([name, digest]) =>
        /\.new$/.test(name) ? [] : [[name, /\.db(-head)?$/.test(name) ? 'a database' : digest]],
      );
    for (const image of images) {
      await migrate(image);
      expect(comparable(image).filter(([name]) => name !== 'migration.lock')).toEqual(
        comparable(dataDir),
      );
    }
  },
);

withNats.it(
  'a group of format 1 on an external NATS opens intact once its old nodes have stopped',
  { ...NIGHTLY, timeout: SLOW_MS },
  async () => {
    const fixture = unpack(1, 'group');
    const external = join(fixture.folder, 'external-nats');
    fs.renameSync(join(fixture.dataDir, 'nats'), external);
    const program = valueIn(
      await findProgram({ program: 'nats-server', debianPackage: 'nats-server' }),
    );
    const log = silentLog(realPorts.clock);
    const server = valueIn(
      await startNatsServer({
        ...realPorts,
        processes: realProcesses,
        program,
        dataDir: external,
        log,
      }),
    );
    onTestFinished(server.close);
    const flags = ['--nats', server.url, '--cluster', 'shop'];

    // A node of format 1 follows the halt orders with such a consumer.
    const oldNode = valueIn(await dialNats({ url: server.url, name: 'old node', log }));
    const consumer = await jetstream(oldNode.connection).consumers.get('KV_SKEIN_shop_HALTS');
    const messages = await consumer.consume({ callback: () => undefined });
    await until('the consumer waits', async () => (await consumer.info()).num_waiting > 0);
    const refused = up(fixture, ...flags);
    await settled(refused);
    expect(refused.said).toContain('nodes of an older release still use it');
    await messages.close();
    await oldNode.close();

    await expectIntact(fixture, up(fixture, ...flags));
  },
);

withNats.it(
  'a group of format 2 opens intact and resumes its runs',
  { ...NIGHTLY, timeout: SLOW_MS },
  async () => {
    const fixture = unpack(2, 'group');
    await expectHistory(fixture);
    await expectIntact(fixture, up(fixture));
    // The signal's run was on the halted node, so it is listed only after the release.
    const runIn = (plan: string, state: string): Promise<Answer> =>
      until(
        `the run of "${plan}" is ${state}`,
        async () => (await ask(fixture, 'runs', '--plan', plan, '--state', state))[0],
        120_000,
      );
    const { runId } = await runIn('waits for a signal', 'waiting');
    await ask(fixture, 'runs', 'signal', runId, 'go', '"now"');
    await runIn('waits for a signal', 'succeeded');
    await runIn('sleeps briefly', 'succeeded');
    expect((await ask(fixture, 'memory', 'clerk')).facts).toEqual(fixture.expected.memory.facts);
  },
);

for (const [format, tier] of [
  [3, NIGHTLY],
  [4, {}],
  [5, NIGHTLY],
])
  withNats.it(
    `a group of format ${format} opens intact`,
    { ...tier, timeout: SLOW_MS },
    async () => {
      const fixture = unpack(format, 'group');
      await expectIntact(fixture, up(fixture));
    },
  );

it(
  'commands refuse a group of a newer format, and leave it untouched',
  async () => {
    const { dataDir, folder } = unpack(DATA_FORMAT, 'group');
    fs.writeFileSync(join(dataDir, 'format.json'), JSON.stringify({ format: DATA_FORMAT + 1 }));
    const before = digestsOf(dataDir);
    const commands = [
      'up',
      'run hello',
      'runs',
      'audit',
      'doctor',
      'validate',
      'skills ls',
      'approvals ls',
      'halt --local --all',
      'halt --release all',
      'keys create other',
      'invite other',
      'nuke --yes',
      `backup ${join(folder, 'backup')}`,
    ];
    for (const command of commands) {
      const { code, stdout, stderr } = await skein([...command.split(' '), '--json'], dataDir);
      expect(code, command).not.toBe(0);
      expect(stdout + stderr, command).toContain(
        `its format is ${DATA_FORMAT + 1}, and this release reads formats up to ${DATA_FORMAT}`,
      );
    }
    expect(digestsOf(dataDir)).toEqual(before);
  },
  SLOW_MS,
);
