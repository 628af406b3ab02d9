/**
 * `npm run drill -- workers`: Runs a paid, spot-checked load on untrusted workers, simulated and real.
 * Exits with 1 if a check fails.
 * `--simulated`: `--workers` (default 1,000) run the real protocol and signatures on virtual time. A
 * tenth of their operators lie, fail or stall, and one of three nodes dies.
 * `--real`: `--processes` (default 20) of `skein worker` serve a group of three nodes. A quarter of
 * them and one node are killed. Then `--connections` (default 1,000) WebSockets join from this process.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { RemoteApi } from '../../api/index.ts';
import { sleep, valueIn } from '../../contracts/index.ts';
import { connectTo } from '../../features/workers/worker/connect.ts';
import { WorkerClient } from '../../features/workers/worker/worker-client.ts';
import { realPorts } from '../../host/index.ts';
import { nodeKeyOf } from '../../transport/index.ts';
import { freePortRange } from '../support/ports.ts';
import { metricAt } from '../support/scrape.ts';
import { dataDir, finished, skein, startSkein, startSkeinGroup } from '../support/skein-command.ts';
import { skillFolders } from '../support/skill-folder.ts';
import { until } from '../support/until.ts';
import { withOutput, workerHarness } from '../support/worker-harness.ts';

const { values } = parseArgs({
  options: {
    simulated: { type: 'boolean' },
    real: { type: 'boolean' },
    workers: { type: 'string', default: '1000' },
    processes: { type: 'string', default: '20' },
    connections: { type: 'string', default: '1000' },
    seed: { type: 'string', default: '1' },
  },
});
const print = (line: string, hasPassed = true): void => {
  if (!hasPassed) process.exitCode = 1;
  process.stdout.write(`${hasPassed ? '' : 'WRONG: '}${line}\n`);
};
const sum = (all: readonly number[]): number => all.reduce((total, each) => total + each, 0);
const PRICE = 10;
const FUNDS = 10_000_000;
const TERMS = { audit: { low: 0.1 }, probationCalls: 2, prices: { '*': { call: PRICE } } };

/** A liar is honest for long enough to leave its probation, and then lies about every other call. */
function liar() {
  let calls = 0;
  return (execution) => (++calls > 6 && calls % 2 === 1 ? withOutput(execution, -1) : execution);
}

const CONDUCT = {
  liar: () => ({ tamper: liar() }),
  saboteur: () => ({ rewrite: () => 'nonsense' }),
  staller: () => ({ tamper: () => new Promise(() => {}) }),
  honest: () => ({}),
};
const conductOf = (operator: number) =>
  ({ 0: 'liar', 1: 'saboteur', 2: 'staller' })[operator % 30] ?? 'honest';

async function simulated(): Promise<void> {
  const count = Number(values.workers);
  print(`SIMULATED: ${count} workers of ${Math.ceil(count / 10)} operators, on virtual time`);
  const skills = { add: { body: async (input) => input + 1 } };
  const world = await workerHarness(skills, { terms: TERMS, nodes: 3, seed: Number(values.seed) });
  const { timers, clock } = world.cluster.time;
  const owners = world.names.slice(0, 2);
  for (const owner of owners) await world.put('tenant:default', FUNDS, owner);
  const workers = Array.from({ length: count }, (_, at) => {
    const [operator, conduct] = [`${Math.floor(at / 10)}`, conductOf(Math.floor(at / 10))];
    return { conduct, ...world.startWorker({ operator, ...CONDUCT[conduct]() }) };
  });
  await world.wait(Promise.all(workers.map(({ connected }) => connected)));
  const listed = valueIn(await world.wait(world.workersOf().list()));
  print(
    `  ${listed.length} are connected to ${world.members.size} members`,
    listed.length === count,
  );

  const [total, startMs] = [count * 20, clock.monotonicMs()];
  const calls: { input: number; output; on: string }[] = [];
  let next = 0;
  const lane = async (owner: string): Promise<void> => {
    for (let input = next++; input < total; input = next++) {
      if (input === Math.floor(total / 2)) world.kill(world.names[2]);
      const { result, thread } = await world.start('add', input, {}, owner);
      calls.push({
        input,
        output: result.ok ? result.value : result.error.code,
        on: thread.split('/')[0],
      });
      if (calls.length % (total / 4) === 0) print(`  ${calls.length} of ${total} calls`);
    }
  };
  await world.wait(Promise.all(Array.from({ length: count / 5 }, (_, at) => lane(owners[at % 2]))));
  const seconds = Math.round((clock.monotonicMs() - startMs) / 1_000);
  const failed = calls.filter(({ output }) => typeof output === 'string').length;
  print(
    `  ${failed} calls failed in ${seconds} s; outcomes: ${JSON.stringify(world.counts)}`,
    failed === 0,
  );
  await world.wait(sleep(timers, 60_000));
  const again = valueIn(await world.wait(world.workersOf().list())).length;
  print(`  after the death of a node, ${again} are connected`, again === count);

  const byId = new Map(workers.map((worker) => [worker.id, worker]));
  const honest = workers.filter(({ conduct }) => conduct === 'honest');
  const used = new Set(calls.map(({ on }) => on));
  const busy = honest.filter(({ id }) => used.has(id)).length;
  print(`  ${busy} of ${honest.length} honest workers got calls`, busy > honest.length * 0.99);
  const accused = world.disputes.filter(({ claim }) => byId.get(claim.node).conduct !== 'liar');
  const late = world.disputes.filter(({ isLate }) => isLate).length;
  const wrong = calls.filter(({ input, output }) => output !== input + 1).length;
  print(
    `  ${world.disputes.length - late} lies were caught before use; of ${wrong} that were used, ${late} were revoked later`,
    world.disputes.length > 0 && late === wrong,
  );
  print(`  ${accused.length} workers that did not lie were accused`, accused.length === 0);
  const balanceOf = async (account: string) =>
    sum(await world.wait(Promise.all(owners.map((owner) => world.balanceOf(account, owner)))));
  let unpaid = 0;
  const done = Map.groupBy(calls, ({ on }) => on);
  for (const { id, conduct } of workers)
    if (
      conduct !== 'liar' &&
      (await balanceOf(`earned:${id}`)) !== PRICE * (done.get(id)?.length ?? 0)
    )
      unpaid++;
  const held = await balanceOf('held');
  print(
    `  ${unpaid} workers' pay differs from their accepted calls; ${held} units are still held`,
    unpaid + held === 0,
  );
}

const PRIMES = `export default (limit) => {
  let count = 0;
  for (let n = 2; n <= limit; n++) {
    let isPrime = true;
    for (let d = 2; d * d <= n && isPrime; d++) isPrime = n % d !== 0;
    if (isPrime) count++;
  }
  return { limit, count };
};`;

async function real(): Promise<void> {
  const count = Number(values.processes);
  print(`REAL: ${count} worker processes and 3 nodes on this machine`);
  const [folder, skills] = [dataDir(), skillFolders()];
  process.once('exit', () => [folder, skills].map((each) => each.remove()));
  const data = join(folder.path, 'cluster');
  const write = (name: string, content: string): string => {
    writeFileSync(join(folder.path, name), content);
    return join(folder.path, name);
  };
  const command = async (...args: string[]) =>
    JSON.parse((await skein([...args, '--json'], data)).stdout);
  const port = await freePortRange(4);
  const url = `http://127.0.0.1:${port}`;
  const terms = write('terms.yaml', JSON.stringify(TERMS));
  const group = await startSkeinGroup(data, [
    '--http-port',
    `${port}`,
    '--metrics-port',
    `${port + 1}`,
    '--terms',
    terms,
  ]);
  await command('accounts', 'deposit', 'tenant:default', `${FUNDS}`);
  const keyOf = async (name: string) =>
    (await skein(['keys', 'create', name, '--role', 'worker'], data)).stdout.trim();
  const keys = [];
  for (const name of ['a', 'b', 'c', 'd']) keys.push(write(`${name}.key`, await keyOf(name)));
  const workers = Array.from({ length: count }, (_, at) => {
    const args = ['worker', url, '--key-file', keys[at % keys.length], '--concurrency', '1'];
    const child = startSkein(args, join(folder.path, `w${at}`));
    return { child, ended: finished(child) };
  });
  const untilConnected = (wanted: number) =>
    until(
      `${wanted} workers are connected`,
      async () => (await command('workers')).workers?.length === wanted,
      300_000,
    );
  await untilConnected(count);
  print(`  ${count} are connected`);

  const manifest = { name: 'primes', input: true, output: true, resources: { cpuMs: 2_000 } };
  await command('skills', 'add', skills.make(manifest, { 'index.ts': PRIMES }));
  const load = async (title: string, calls = count * 75, inFlight = count): Promise<void> => {
    const step = { id: 'count', skill: 'primes', input: '${item}', place: { worker: true } };
    const steps = [{ ...step, forEach: { items: '${input}', inFlight } }];
    const plan = write('plan.yaml', JSON.stringify({ plan: 'primes', steps }));
    const args = ['run', plan, '--input', JSON.stringify(Array(calls / 3).fill(20_000))];
    const startMs = performance.now();
    const runs = await Promise.all([1, 2, 3].map(() => skein(args, data)));
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const outputs = runs.flatMap(({ code, stdout }) => (code === 0 ? JSON.parse(stdout) : []));
    const right = outputs.filter((each) => each.count === 2_262).length;
    print(`  ${title}: ${right} of ${calls} results are right, in ${seconds} s`, right === calls);
  };
  const completedAt = (at: number) =>
    metricAt(`http://127.0.0.1:${port + at}/metrics`, 'skein_worker_calls_total', {
      outcome: 'completed',
    });
  const balances = async () => {
    const accounts = await command('accounts');
    const of = (prefix: string) =>
      accounts
        .filter(({ account }) => account.startsWith(prefix))
        .map(({ balance }) => Number(balance));
    return { earned: of('earned:'), held: sum(of('held')) };
  };
  // Twenty sandboxes that start at once would starve each other on one small machine.
  await load('warming up', count * 9, 1);
  await load('undisturbed');
  const paidCalls = sum((await Promise.all([1, 2, 3].map(completedAt))).map((calls) => calls ?? 0));
  const first = await balances();
  print(
    `  ${first.earned.length} workers earned ${sum(first.earned)} units for ${paidCalls} calls`,
    first.earned.length === count && sum(first.earned) === paidCalls * PRICE,
  );
  const disturbed = load(`with ${count / 4} workers and a node killed`);
  await until(
    'the load has started',
    async () => sum((await balances()).earned) > sum(first.earned),
    120_000,
  );
  for (const { child } of workers.splice(0, count / 4)) child.kill('SIGKILL');
  process.kill((await command('status')).nodes[2].pid, 'SIGKILL');
  await disturbed;
  await untilConnected(workers.length);
  const status = await command('status');
  print(
    `  ${workers.length} are connected again, and the cluster has ${status.nodes.length} members`,
    status.nodes.length === 3,
  );
  const disputes = await command('dispute');
  print(`  ${disputes.length} disputes`, disputes.length === 0);

  const api = new RemoteApi({ url, key: await keyOf('crowd'), tls: {} });
  const options = { slots: 1, labels: {}, version: '1', connect: () => connectTo(api) };
  const startMs = performance.now();
  const crowd = Array.from({ length: Number(values.connections) }, () => {
    const key = nodeKeyOf(realPorts.random.bytes(32));
    return new WorkerClient({ ports: realPorts, key, answer: async () => 'nonsense' }, options);
  });
  for (const worker of crowd) void worker.run();
  await untilConnected(workers.length + crowd.length);
  print(
    `  ${crowd.length} more connected in ${((performance.now() - startMs) / 1_000).toFixed(1)} s`,
  );
  await load('while those fail every call');
  for (const worker of crowd) worker.stop();
  for (const { child } of workers) child.kill('SIGINT');
  const codes = await Promise.all(workers.map(async ({ ended }) => (await ended).code));
  print(
    '  the workers stopped on Ctrl-C',
    codes.every((code) => code === 0),
  );
  group.up.kill('SIGINT');
  await group.ended;
}

if (!values.real) await simulated();
if (!values.simulated) await real();
process.exit();
