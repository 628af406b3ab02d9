/**
 * `skein top` and `skein profile` on a real node, with a hanging call and two deadlocked actors.
 */
import { readFileSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { costsIn } from '../../../cli/observe/profile.ts';
import { topLines } from '../../../cli/observe/top.ts';
import { startNode } from '../../../entry/start.ts';
import { type ActorContext, type ActorRef, defineActor } from '../../../kernel/index.ts';
import { busySkill, startArrivals } from '../../support/busy-skills.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';

const data = dataDir();
const arrivals = await startArrivals();
afterAll(() => {
  arrivals.close();
  data.remove();
});

const caller = defineActor({
  kind: 'caller',
  initial: () => null,
  receive: {
    call: async (_state, other: ActorRef, ctx: ActorContext) => ctx.ask(other, 'call', ctx.self),
    rest: () => null,
  },
});

it('shows what a skill waits for and which actors are deadlocked, and profiles a thread', async () => {
  const log = { level: 'silent', format: 'json' } as const;
  const options = { dataDir: data.path, threads: 1, warmHosts: 0, log };
  const started = await startNode(options);
  if (!started.ok) throw new Error(started.error.message);
  const node = started.value;
  const skill = busySkill(data.path, 'hung', arrivals.host);
  const grants = { http: { hosts: [arrivals.host], methods: ['GET'], privateAddresses: true } };
  const steps = [{ id: 'wait', skill, input: { url: arrivals.url } }];
  const run = node.execute({
    target: { kind: 'plan', plan: { plan: 'waits', grants, budget: { wallMs: 240_000 }, steps } },
  });
  await until('the call hangs', () => arrivals.hanging() === 1);
  const [ada, ben] = ['ada', 'ben'].map((name) => node.system.spawn(caller, undefined, { name }));
  if (!ada || !ben) throw new Error('expected two actors');
  void node.system.ask(ada, 'call', ben);
  void node.system.ask(ben, 'call', ada);
  node.system.tell(ada, 'rest');

  const sample = async () => [{ name: 'n1', state: 'ready', activity: await node.activity() }];
  const before = await sample();
  const lines = topLines(await sample(), before).join('\n');
  expect(lines).toMatch(
    /busy_hung 1\.0\.0 +n1 .* waiting\n {2}run-\w+\/wait\/0: http\.request http:\/\/127/,
  );
  expect(lines).toMatch(/n1\/main\/root\/ada +2 +call, for/);
  expect(lines.replaceAll(/\s+/g, ' ')).toContain(
    'n1/main/root/ada waits for n1/main/root/ben, which waits for n1/main/root/ada',
  );
  for (const line of lines.split('\n')) expect(line.length).toBeLessThanOrEqual(80);

  const file = `${data.path}/t1.cpuprofile`;
  const request = { kind: 'cpu', forMs: 50, file } as const;
  expect(await node.profile('t1', request)).toEqual({ ok: true, value: null });
  const [most] = costsIn(JSON.parse(readFileSync(file, 'utf8')));
  expect(most?.share).toBeGreaterThan(0);
  expect(await node.profile('t1', request)).toMatchObject({ error: { code: 'FILE_UNWRITABLE' } });
  expect(await node.profile('t9', request)).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
  const heap = { kind: 'heap', file: `${data.path}/t1.heapsnapshot` } as const;
  expect(await node.profile('t1', heap)).toEqual({ ok: true, value: null });
  expect(JSON.parse(readFileSync(heap.file, 'utf8'))).toHaveProperty('snapshot');
  await node.close();
  expect(await run).toMatchObject({ ok: false });
}, 120_000);
