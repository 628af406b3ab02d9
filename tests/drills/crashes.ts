/**
 * `npm run drill -- crashes --kills 20`: Kills nodes at random under durable runs. Three nodes
 * execute plans of 20 steps, each of which makes a booking at a service that honours idempotency
 * keys. Prints how long runs stalled, and exits with 1 unless every run succeeds and every booking
 * is made once.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ControlClient } from '../../api/index.ts';
import type { SkeinError } from '../../contracts/index.ts';
import type { GroupStatus } from '../../ops/groups/group-operator.ts';
import type { RunReport } from '../../runs/history/run-report.ts';
import { startSkeinGroup } from '../support/skein-command.ts';

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '20' },
    'in-flight': { type: 'string', default: '4' },
    steps: { type: 'string', default: '20' },
  },
});
const [kills, inFlight, steps] = [values.kills, values['in-flight'], values.steps].map(Number) as [
  ...[number, number, number],
];
/** A group stops restarting a node that exits five times in a minute. */
const BETWEEN_MS = 6_000;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const pause = (ms: number) => new Promise((due) => setTimeout(due, ms));

/** The number of requests per idempotency key. A repeated request is booked once. */
const bookings = new Map<string, number>();
/** The time of each run's latest request. */
const lastRequestMs = new Map<string, number>();
const gapsMs: number[] = [];
const service = createServer((request, response) => {
  const key = String(request.headers['idempotency-key']);
  const [run = ''] = key.slice(1).split('/');
  const nowMs = performance.now();
  gapsMs.push(nowMs - (lastRequestMs.get(run) ?? nowMs));
  lastRequestMs.set(run, nowMs);
  bookings.set(key, (bookings.get(key) ?? 0) + 1);
  request.resume();
  setTimeout(() => response.end('{"booked":true}'), 20 + Math.random() * 80);
});
await new Promise<void>((ready) => service.listen(0, '127.0.0.1', ready));
const host = `127.0.0.1:${(service.address() as AddressInfo).port}`;

const dataDir = mkdtempSync(join(tmpdir(), 'skein-crashes-'));
const { up, ended } = await startSkeinGroup(dataDir);

const plan = {
  plan: 'twenty bookings',
  grants: { http: { hosts: [host], methods: ['POST'], privateAddresses: true } },
  steps: Array.from({ length: steps }, (_, at) => ({
    id: `book${at}`,
    skill: 'http_call',
    needs: at === 0 ? [] : [`book${at - 1}`],
    input: { url: `http://${host}/`, method: 'POST', json: { at }, timeoutMs: 10_000 },
    retry: { attempts: 5, minMs: 100, maxMs: 2_000 },
  })),
};
const client = new ControlClient(dataDir);
const failed: SkeinError[] = [];
let runs = 0;
let isStopping = false;
/** Returns the state of a run as each node reports it. */
const viewsOf = async (run: string): Promise<string> => {
  const group = await client.get<GroupStatus>('/v1/status');
  const views = (group.ok ? group.value.nodes : []).map(async ({ name, state, dataDir: own }) => {
    const query = { kind: 'run', run, isHere: true };
    const found = await new ControlClient(own).post<RunReport>('/v1/queries', query);
    return `${name} (${state}): ${found.ok ? found.value.run.state : found.error.code}`;
  });
  return (await Promise.all(views)).join(', ');
};
const worker = async (): Promise<void> => {
  while (!isStopping) {
    const answer = await client.run({ target: { kind: 'plan', plan } }, () => undefined);
    runs++;
    const error = answer.ok
      ? answer.value.outcome.ok
        ? undefined
        : answer.value.outcome.error
      : answer.error;
    if (!error) continue;
    failed.push(error);
    const { runId = '' } = error.details as { readonly runId?: string };
    print(`      ${error.code}: ${error.message}; ${await viewsOf(runId)}`);
  }
};
const workers = Array.from({ length: inFlight }, worker);

/** A run that makes no progress for this long is reported. */
const STALLED_MS = 20_000;
const checked = new Set<string>();
const stepsOf = (run: string): number =>
  [...bookings.keys()].filter((key) => key.includes(run)).length;
const watch = setInterval(async () => {
  const nowMs = performance.now();
  for (const [run, ms] of lastRequestMs) {
    if (nowMs - ms < STALLED_MS || checked.has(run)) continue;
    // Each run is checked once, because counting the steps of finished runs would slow down the
    // service.
    checked.add(run);
    if (stepsOf(run) === steps) continue;
    print(`      ${run} is stalled at step ${stepsOf(run)}: ${await viewsOf(run)}`);
  }
}, 2_000);

const lastKill = new Map<string, number>();
const killedAt = (name: string): number => lastKill.get(name) ?? 0;
for (let kill = 1; kill <= kills; kill++) {
  await pause(BETWEEN_MS * (0.5 + Math.random()));
  const status = await client.get<GroupStatus>('/v1/status');
  const alive = status.ok ? status.value.nodes.filter(({ state }) => state === 'ready') : [];
  // Kills are spread over the nodes, because a node that is killed repeatedly backs off for a
  // minute.
  const node = alive.toSorted((a, b) => killedAt(a.name) - killedAt(b.name))[
    Math.random() < 0.5 ? 0 : 1
  ];
  if (node) lastKill.set(node.name, kill);
  if (node?.pid) process.kill(node.pid, 'SIGKILL');
  print(`${String(kill).padStart(4)}  killed ${node?.name ?? 'no node'}; ${runs} runs finished`);
}
isStopping = true;
await Promise.all(workers);
clearInterval(watch);

const sorted = gapsMs.toSorted((a, b) => a - b);
const at = (share: number): string => {
  const ms = sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  return `${(ms / 1_000).toFixed(2)} s`;
};
const again = [...bookings.values()].filter((times) => times > 1).length;
const wanted = (runs - failed.length) * steps;
print(`${runs} runs of ${steps} steps, ${failed.length} failed; ${kills} kills`);
print(
  `bookings: ${bookings.size}, expected at least ${wanted}; retried with the same key: ${again}`,
);
print(
  `between two steps of a run: median ${at(0.5)}, p99 ${at(0.99)}, p99.9 ${at(0.999)}, longest ${at(1)}`,
);
up.kill('SIGINT');
await ended;
service.close();
rmSync(dataDir, { recursive: true, force: true });
const hasPassed = failed.length === 0 && bookings.size === wanted;
process.exit(hasPassed ? 0 : 1);
