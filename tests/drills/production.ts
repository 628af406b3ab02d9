/**
 * `npm run drill -- production`: Runs the commands of docs/guides/rehearsal.md on ten network
 * namespaces, under load. It needs root, iproute2 and nats-server.
 *
 *     --rate=15      requests per second: one run for every two actor writes
 *     --skein=FILE   the `skein` command of an installed package (default: this checkout's)
 *
 * Exits with 1 and keeps the logs if a command differs from the guide, or acknowledged work is lost.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { isAbsolute, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../dev/run.ts';
import { matchOutput } from '../support/tutorial.ts';
import { Network } from './network/bridge.ts';
import type { Findings, Order } from './production/clients.ts';
import { type Step, stepsOf } from './production/guide.ts';
import { Machine } from './production/machine.ts';
import { restartLeftOut } from './production/nats-members.ts';
import { Service } from './production/services.ts';

const { values } = parseArgs({
  options: {
    rate: { type: 'string', default: '15' },
    skein: { type: 'string', default: join(root, 'bin/skein.js') },
  },
});
const NATS = ['nats-1', 'nats-2', 'nats-3'];
const NODES = [1, 2, 3, 4, 5, 6].map((at) => `skein-${at}`);
const print = (line: string): boolean =>
  process.stdout.write(`${(performance.now() / 1_000).toFixed(1).padStart(6)} s  ${line}\n`);

const folder = mkdtempSync(join(tmpdir(), 'skein-production-'));
for (const each of ['bin', 'etc/skein', 'mnt/backups'])
  mkdirSync(join(folder, each), { recursive: true });
const launcher = `#!/bin/sh\nexec '${process.execPath}' '${resolve(values.skein)}' "$@"\n`;
writeFileSync(join(folder, 'bin/skein'), launcher, { mode: 0o755 });
const network = new Network();
const machines = new Map(
  ['admin', ...NATS, ...NODES].map((name) => [name, new Machine(network.add(name), folder)]),
);
writeFileSync(join(folder, 'hosts'), network.hostsFile());
const machineOf = (name: string): Machine => machines.get(name) ?? assert.fail(`no ${name}`);
const services = new Map([...NATS, ...NODES].map((name) => [name, new Service(machineOf(name))]));
for (const name of NODES)
  machineOf(name).env.SKEIN_DATA_DIR = machineOf(name).mapped('/var/lib/skein/data');
process.once('exit', () => {
  for (const service of services.values()) service.destroy();
  network.remove();
});
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(2));

const admin = machineOf('admin');
/** The values that the guide's placeholders have matched. */
const words: Record<string, string> = {};
const fill = (text: string): string =>
  text.replace(/<([a-z]+)>/g, (all, name) => words[name] ?? all);

async function execute(machine: Machine, command: string, expected: string): Promise<void> {
  const [program, ...args] = command.split(' ');
  if (program === 'systemctl') return services.get(machine.name)?.control(args[0] ?? '');
  if (program === 'export') {
    const pairs = args.map((pair) => machine.mapped(pair).split(/=(.*)/, 2));
    return void Object.assign(machine.env, Object.fromEntries(pairs));
  }
  const { isOk, output } = await machine.shell(command);
  const matched = matchOutput(output, expected);
  if (machine === admin) process.stdout.write(output);
  const report = `${machine.name}$ ${command}\nexpected:\n${expected}\nfound:\n${output}`;
  assert.ok(matched && isOk !== command.endsWith('# fails'), report);
  Object.assign(words, matched);
}

const completeNats = (): Promise<void> =>
  restartLeftOut(NATS.map(machineOf), async ({ name }) => {
    print(`NATS has left out ${name}`);
    await services.get(name)?.control('restart');
  });

async function follow(step: Exclude<Step, { kind: 'section' }>): Promise<void> {
  if (step.kind === 'file') {
    const home = join(machineOf('skein-1').folder, 'home', step.path);
    return writeFileSync(isAbsolute(step.path) ? admin.mapped(step.path) : home, step.text);
  }
  print(`${step.machines.join(' ')}$ ${step.command}`);
  await Promise.all(
    step.machines.map((name) => execute(machineOf(name), fill(step.command), fill(step.expected))),
  );
  if (step.command === 'systemctl start nats-server') await completeNats();
}

let clients: ReturnType<Machine['spawn']> | undefined;

async function tellClients(order: Order): Promise<Findings> {
  clients ??= admin.spawn(
    [process.execPath, join(import.meta.dirname, 'production/clients.ts')],
    { NODE_EXTRA_CA_CERTS: admin.mapped('/etc/skein/tls/ca.pem') },
    ['ignore', 'inherit', 'inherit', 'ipc'],
  );
  clients.send(order);
  return (await once(clients, 'message'))[0];
}

async function check(when: string, beforeMs: number): Promise<void> {
  const { problems, ...counts } = await tellClients({ kind: 'check', beforeMs });
  print(`${when}: ${problems.length} problems in ${JSON.stringify(counts)}`);
  assert.deepEqual(problems.slice(0, 20), []);
  assert.ok(counts.runs > 0 && counts.writes > 0, 'the clients had nothing to check');
}

/** What the clients do before a section of the guide. */
const BEFORE: Readonly<Record<string, () => Promise<unknown>>> = {
  'Grow to six nodes': () =>
    tellClients({ kind: 'start', key: words.shop ?? '', perSecond: Number(values.rate) }),
  'Inject faults': () => check('after the replacement of every node', Date.now()),
  'Destroy everything, and restore': async () => {
    await tellClients({ kind: 'stop' });
    await check('before the destruction', Date.now());
  },
};

try {
  for (const name of NATS) await services.get(name)?.control('start');
  await completeNats();
  for (const step of stepsOf(readFileSync(join(root, 'docs/guides/rehearsal.md'), 'utf8'))) {
    if (step.kind === 'section') await BEFORE[step.title]?.();
    else await follow(step);
  }
  const backup = JSON.parse(readFileSync(admin.mapped('/mnt/backups/shop/backup.json'), 'utf8'));
  await check('after the restore', backup.atMs);
  const restarts = NODES.reduce((sum, name) => sum + (services.get(name)?.restarts ?? 0), 0);
  print(`passed, with ${restarts} nodes restarted after a crash`);
} catch (thrown) {
  print(`${thrown.message}\nThe logs are in ${folder}`);
  process.exit(1);
}
for (const service of services.values()) service.destroy();
rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
process.exit(0);
