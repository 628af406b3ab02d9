/**
 * `npm run drill -- postgres --imports 20`: Imports CSV files into a real PostgreSQL while nodes
 * crash. It runs `examples/orders` on three nodes and kills the run's node as the write step
 * starts. Exits with 1 unless every row is stored exactly once.
 */

import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ControlClient } from '../../api/index.ts';
import type { SkeinError } from '../../contracts/index.ts';
import type { GroupStatus } from '../../ops/groups/group-operator.ts';
import { readPlan } from '../../runs/index.ts';
import { startPostgres } from '../support/postgres.ts';
import { root, startSkeinGroup } from '../support/skein-command.ts';

const { values } = parseArgs({ options: { imports: { type: 'string', default: '20' } } });
const imports = Number(values.imports);
const ROWS = 50;
const PAUSE_MS = 4_000;
const print = (line: string): void => void process.stdout.write(`${line}\n`);

const folder = mkdtempSync(join(tmpdir(), 'skein-orders-'));
const project = join(folder, 'orders');
cpSync(join(root, 'examples/orders'), project, { recursive: true });
const install = ['install', '--ignore-scripts', '--no-audit', '--no-fund'];
spawnSync('npm', install, { cwd: project, stdio: 'ignore' });
const postgres = await startPostgres();
postgres.ask('create table calls (id text primary key)');
postgres.ask('create table orders (id text not null, item text not null, amount integer not null)');
print('PostgreSQL is ready');

const dataDir = join(folder, 'skein');
writeFileSync(join(folder, 'signers.yaml'), 'signers: []\nwithoutSandbox: [orders/keep_orders]\n');
process.env.SKEIN_SECRET_ORDERS_DB = postgres.url;
const signers = ['--signers', join(folder, 'signers.yaml')];
const { up, ended } = await startSkeinGroup(dataDir, signers);

// A skill can import packages only from the working project, which the client passes to the group.
process.chdir(project);
const client = new ControlClient(dataDir);
const plan = readPlan(
  readFileSync(join(project, 'import-orders.yaml'), 'utf8'),
  'import-orders.yaml',
);
if (!plan.ok) throw new Error(plan.error.message);
const failed: SkeinError[] = [];
let killed = 0;

/** Kills the node that executes the run. */
const killNodeOf = async (node: string | undefined): Promise<void> => {
  const status = await client.get<GroupStatus>('/v1/status');
  const found = status.ok ? status.value.nodes.find((each) => each.node === node) : undefined;
  if (!found?.pid) return;
  process.kill(found.pid, 'SIGKILL');
  killed++;
};

for (let at = 0; at < imports; at++) {
  const lines = Array.from({ length: ROWS }, (_, row) => `${at}-${row},"tea, green",${row + 1}`);
  const csv = ['id,item,amount', ...lines].join('\n');
  const target = { kind: 'plan', plan: plan.value, folder: project } as const;
  let node: string | undefined;
  let isKilled = false;
  const answer = await client.run({ target, input: { csv } }, (event) => {
    if (event.type === 'run.started') node = event.node;
    if (event.type !== 'step.started' || event.step !== 'keep' || isKilled) return;
    isKilled = true;
    setTimeout(() => void killNodeOf(node), Math.random() * 400);
  });
  if (!answer.ok) failed.push(answer.error);
  else if (!answer.value.outcome.ok) failed.push(answer.value.outcome.error);
  // A group stops restarting a node that exits five times in a minute.
  await new Promise((due) => setTimeout(due, PAUSE_MS));
  print(
    `${String(at + 1).padStart(4)}  ${killed} nodes were killed, ${failed.length} imports failed`,
  );
}
const rows = Number(postgres.ask('select count(*) from orders'));
const distinct = Number(postgres.ask('select count(distinct id) from orders'));
print(`${imports} imports of ${ROWS} rows: ${rows} rows, ${distinct} distinct`);
for (const { code, message } of failed) print(`  ${code}: ${message}`);
up.kill('SIGINT');
await ended;
await postgres.stop();
rmSync(folder, { recursive: true, force: true });
process.exit(failed.length === 0 && rows === distinct && rows === imports * ROWS ? 0 : 1);
