/**
 * `npm run drill -- stops --rounds 1`: Stops and restarts a group in every common way. Some runs
 * wait for a signal, and others are about to make an at-most-once call. Exits with 1 unless every
 * run survives and finishes and no call is repeated. After a forced stop, an interrupted call may
 * fail with EFFECT_UNKNOWN.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ControlClient } from '../../api/index.ts';
import type { GroupStatus } from '../../ops/groups/group-operator.ts';
import type { RunSummary } from '../../runs/history/run-summary.ts';
import { startSkeinGroup } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '1' },
    only: { type: 'string' },
  },
});
// As in production, nodes keep running for a while without their supervisor.
process.env.SKEIN_UNSUPERVISED = '10s';
const WAITING = 20;
const PAYING = 12;
const CALL_MS = 3_000;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const pause = (ms: number) => new Promise((due) => setTimeout(due, ms));

/** Per idempotency key: the number of requests, and how many overlapped with another. */
const paid = new Map<string, { times: number; inFlight: number; together: number }>();
const service = createServer((request, response) => {
  const key = String(request.headers['idempotency-key']);
  const known = paid.get(key) ?? { times: 0, inFlight: 0, together: 0 };
  paid.set(key, known);
  known.times++;
  if (known.inFlight++ > 0) known.together++;
  request.resume();
  setTimeout(() => {
    known.inFlight--;
    response.end('{"paid":true}');
  }, CALL_MS);
});
await new Promise<void>((ready) => service.listen(0, '127.0.0.1', ready));
const host = `127.0.0.1:${(service.address() as AddressInfo).port}`;

const dataDir = mkdtempSync(join(tmpdir(), 'skein-stops-'));
const skill = join(dataDir, 'pay');
mkdirSync(skill);
writeFileSync(
  join(skill, 'skill.json'),
  JSON.stringify({
    name: 'pay',
    version: '1.0.0',
    description: 'Pays once.',
    effects: 'once',
    input: { type: 'object' },
    output: { type: 'object' },
    capabilities: { http: { hosts: [host], methods: ['POST'] } },
  }),
);
writeFileSync(
  join(skill, 'index.js'),
  `export default async (input, ctx) => {
  const answer = await ctx.http.request({ url: 'http://${host}/', method: 'POST', timeoutMs: 20000 });
  return { status: answer.status };
};\n`,
);

const start = () => startSkeinGroup(join(dataDir, 'group'));
type Group = Awaited<ReturnType<typeof start>>;

const client = new ControlClient(join(dataDir, 'group'));
const nodes = async (): Promise<readonly number[]> => {
  const status = await client.get<GroupStatus>('/v1/status');
  return status.ok ? status.value.nodes.flatMap(({ pid }) => pid ?? []) : [];
};
const killAll = (pids: readonly (number | undefined)[]): void => {
  for (const pid of pids) if (pid !== undefined) process.kill(pid, 'SIGKILL');
};

const STOP_METHODS: Readonly<Record<string, (group: Group) => Promise<void>>> = {
  'Ctrl-C': async ({ up }) => void up.kill('SIGINT'),
  'Ctrl-C twice': async ({ up }) => {
    up.kill('SIGINT');
    await pause(700);
    up.kill('SIGINT');
  },
  SIGTERM: async ({ up }) => void up.kill('SIGTERM'),
  'kill -9 of all nodes': async ({ up }) => {
    killAll(await nodes());
    await pause(3_000);
    up.kill('SIGINT');
  },
  'kill -9 of everything': async ({ up }) => killAll([up.pid, ...(await nodes())]),
};

const waitPlan = {
  plan: 'wait',
  steps: [{ id: 'go', skill: 'signal', input: { name: 'go', within: '3h' } }],
};
const payPlan = {
  plan: 'pay',
  grants: { http: { hosts: [host], methods: ['POST'], privateAddresses: true } },
  steps: [
    { id: 'before', skill: 'sleep', input: { for: '4s' } },
    { id: 'pay', skill, needs: ['before'], input: {} },
  ],
};
/** Starts a run and disconnects. */
const startDetached = (plan: object): Promise<string> =>
  new Promise((begun, failed) => {
    const left = new AbortController();
    const onEvent = (event: { readonly type: string; readonly runId?: string }): void => {
      if (event.type !== 'run.started') return;
      begun(event.runId ?? '');
      left.abort();
    };
    const asked = client.run({ target: { kind: 'plan', plan } }, onEvent as never, left.signal);
    void asked.then((answer) => failed(new Error(JSON.stringify(answer).slice(0, 500))));
  });

let hasPassed = true;
const fail = (line: string): void => {
  hasPassed = false;
  print(`      ${line}`);
};
const runsOf = async (plan: string): Promise<readonly RunSummary[]> => {
  const query = { kind: 'runs', plan, limit: 1_000 };
  const found = await client.post<readonly RunSummary[]>('/v1/queries', query);
  return found.ok ? found.value : [];
};

for (let round = 0; round < Number(values.rounds); round++) {
  for (const [name, end] of Object.entries(STOP_METHODS)) {
    if (values.only !== undefined && values.only !== name) continue;
    const group = await start();
    const waiting = await Promise.all(
      Array.from({ length: WAITING }, () => startDetached(waitPlan)),
    );
    const paying = await Promise.all(Array.from({ length: PAYING }, () => startDetached(payPlan)));
    // After this pause, some runs are in their call and others are about to start it.
    await pause(2_000 + Math.random() * 4_000);
    await end(group);
    await group.ended;
    await pause(name === 'Ctrl-C twice' ? 12_000 : 2_000);
    const next = await start();
    const there = new Set((await runsOf('wait')).map(({ runId }) => runId as string));
    const lost = waiting.filter((run) => !there.has(run));
    if (lost.length > 0) fail(`${lost.length} of ${WAITING} waiting runs were lost: ${lost[0]}`);
    for (const run of waiting)
      await client.post(`/v1/runs/${run}/signal`, { name: 'go', by: 'drill' });
    const ends = async () => {
      const all = [...(await runsOf('wait')), ...(await runsOf('pay'))];
      const own = all.filter(({ runId }) => [...waiting, ...paying].includes(runId));
      return (
        own.length === WAITING + PAYING && own.every(({ elapsedMs }) => elapsedMs !== null) && own
      );
    };
    const finishedRuns = await until('all runs have finished', ends, 60_000).catch(() => []);
    if (finishedRuns.length === 0) fail('not all runs finished');
    const failed = finishedRuns.filter(({ state }) => state !== 'succeeded');
    const mayFail = /kill|twice/.test(name);
    const wrong = failed.filter(({ code }) => !mayFail || code !== 'EFFECT_UNKNOWN');
    if (wrong.length > 0)
      fail(`${wrong.length} runs failed unexpectedly: ${wrong[0]?.runId} ${wrong[0]?.code}`);
    const again = [...paid.values()].filter(({ times }) => times > 1).length;
    if (again > 0) fail(`${again} payments were made more than once`);
    print(
      `${name}: ${finishedRuns.length} of ${WAITING + PAYING} runs finished, ${failed.length} failed, ${paid.size} paid`,
    );
    paid.clear();
    next.up.kill('SIGINT');
    await next.ended;
    rmSync(join(dataDir, 'group'), { recursive: true, force: true });
  }
}
service.close();
rmSync(dataDir, { recursive: true, force: true });
process.exit(hasPassed ? 0 : 1);
