/**
 * Measures how long after `kill -9` every other member has declared a member dead, and counts false
 * deaths. Each member is a process connected to a real nats-server.
 *
 *     node dev/bench/cluster/death.ts [--rounds=10]
 */
import { type ChildProcess, fork } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { findProgram, realPorts, realProcesses } from '../../../host/index.ts';
import { createLog } from '../../../telemetry/index.ts';
import { startNatsServer } from '../../../transport/index.ts';
import { printLatencies, printResult } from './parts/results.ts';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '10' }, only: { type: 'string' } },
});
const ROUNDS = Number(values.rounds);
const BUDGETS_MS = { 5: 3_000, 20: 5_000 } as const;
/** Twenty processes can take a minute to start on two cores. */
const WAIT_MS = 180_000;
const MEMBER = new URL('./parts/member.ts', import.meta.url);

interface Process {
  readonly id: string;
  readonly child: ChildProcess;
  members: number;
  sentBytes: number;
  readonly gone: Map<string, number>;
}

const { clock } = realPorts;
const nowMs = clock.monotonicMs;
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function until(what: string, holds: () => boolean): Promise<void> {
  const endMs = nowMs() + WAIT_MS;
  while (!holds()) {
    if (nowMs() > endMs) throw new Error(`timed out after ${WAIT_MS} ms waiting until ${what}`);
    await sleep(5);
  }
}

const program = await findProgram({ program: 'nats-server', debianPackage: 'nats-server' });
if (!program.ok) throw new Error(program.error.message);
const dataDir = await mkdtemp(join(tmpdir(), 'skein-bench-'));
const log = createLog({ level: 'silent', format: 'json', clock, bindings: {} });
const ports = { ...realPorts, processes: realProcesses };
const nats = await startNatsServer({ ...ports, program: program.value, dataDir, log });
if (!nats.ok) throw new Error(nats.error.message);

let started = 0;
function start(): Process {
  const id = `n-${++started}`;
  const child = fork(MEMBER, [id, nats.ok ? nats.value.url : ''], { stdio: 'inherit' });
  const process: Process = { id, child, members: 0, sentBytes: 0, gone: new Map() };
  child.on('message', (message: { gone?: string; members?: number; sentBytes?: number }) => {
    if (message.gone !== undefined) process.gone.set(message.gone, nowMs());
    process.members = message.members ?? process.members;
    process.sentBytes = message.sentBytes ?? process.sentBytes;
  });
  return process;
}

async function measure(size: 5 | 20): Promise<void> {
  const all: Process[] = Array.from({ length: size }, start);
  const times: number[] = [];
  const killed = new Set<string>();
  for (let round = 0; round < ROUNDS; round++) {
    await until('all members know each other', () => all.every(({ members }) => members === size));
    await sleep(500 + 100 * round);
    const victim = all.shift() as Process;
    killed.add(victim.id);
    const killedMs = nowMs();
    victim.child.kill('SIGKILL');
    await until(`all members have declared ${victim.id} dead`, () =>
      all.every(({ gone }) => gone.has(victim.id)),
    );
    times.push(...all.map(({ gone }) => (gone.get(victim.id) as number) - killedMs));
    all.push(start());
  }
  await until('all members know each other', () => all.every(({ members }) => members === size));
  const before = all.reduce((sum, { sentBytes }) => sum + sentBytes, 0);
  await sleep(5_000);
  const bytes = all.reduce((sum, { sentBytes }) => sum + sentBytes, 0) - before;
  const falseDeaths = all.flatMap(({ gone }) => [...gone.keys()]).filter((id) => !killed.has(id));
  for (const { child } of all) child.kill('SIGKILL');
  printLatencies(`failure detection, N=${size}`, times, { budget: BUDGETS_MS[size] });
  printResult({
    metric: `false deaths, N=${size}`,
    unit: 'deaths',
    value: falseDeaths.length,
    n: times.length,
    budget: 1,
  });
  printResult({
    metric: `gossip sent by a node, N=${size}`,
    unit: 'bytes per second',
    value: bytes / size / 5,
    n: size,
    budget: 4_000,
  });
}

await measure(5);
await measure(20);
await nats.value.close();
await rm(dataDir, { recursive: true, force: true });
process.exit(0);
