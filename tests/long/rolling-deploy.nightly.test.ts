/** Three replicas of a program are replaced one by one under load, and then rolled back. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, expect, onTestFinished } from 'vitest';
import { valueIn } from '../../contracts/index.ts';
import { NatsNodes } from '../support/nats-nodes.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';
import { workflowFiles } from '../support/workflows.ts';

/** The tools of each release, which its workflow calls in this order. */
const RELEASES = { old: ['charge', 'ship'], new: ['charge', 'invoice', 'ship'] };
type Release = keyof typeof RELEASES;
const ORDER_INTERVAL_MS = 100;
const WAIT_MS = 90_000;

const files = workflowFiles();
afterAll(() => files.remove());
for (const [release, tools] of Object.entries(RELEASES))
  files.write(
    `${release}/order.ts`,
    `import { workflow } from 'skein/workflow';
    export default workflow('order', async (ctx, order) => {
      if (order.isHeld && !(await ctx.signal('go'))) return '${release}';
      for (const tool of ${JSON.stringify(tools)}) await ctx.call(tool, tool === 'charge' ? order : { id: order.id });
      return '${release}';
    });`,
  );
const effectsFile = files.write('effects', '');
const effects = () => readFileSync(effectsFile, 'utf8').trim().split('\n');

async function startReplica(nats: NatsNodes, name: string, release: Release) {
  const cluster = { natsUrl: nats.url, joinSecret: 'the-join-secret-of-this-deployment' };
  const settings = {
    options: { ...nats.standalone(name), cluster },
    toolNames: RELEASES[release],
    effectsFile,
  };
  const child = fork(
    join(import.meta.dirname, '../support/replica-program.ts'),
    [JSON.stringify(settings)],
    {
      cwd: join(files.folder, release),
      execArgv: ['--no-warnings'],
    },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  child.on('message', ({ id, reply }) => child.emit(`reply ${id}`, reply));
  await once(child, 'reply ready');
  let calls = 0;
  const call = async (method: string, ...args: unknown[]) => {
    child.send({ id: ++calls, method, args });
    return (await once(child, `reply ${calls}`))[0];
  };
  await until(`${name} owns partitions`, () => call('owned'), WAIT_MS);
  const target = { kind: 'skill', skill: './order.ts' };
  return {
    name,
    release,
    call,
    order: async (input) =>
      valueIn(await call('start', { target, input, idempotencyKey: `order-${input.id}` })),
    stop: () => child.kill('SIGTERM') && once(child, 'exit'),
  };
}

withNats.it(
  'a rolling deploy and its rollback fail no run, repeat no effect and need no operator',
  { timeout: 600_000 },
  async () => {
    await using nats = await NatsNodes.open();
    const replicas = [];
    for (const name of ['a', 'b', 'c']) replicas.push(await startReplica(nats, name, 'old'));
    const runs = async (filter = {}) =>
      valueIn(await replicas[0].call('query', { kind: 'runs', limit: 1_000, ...filter }));
    const orders: Release[] = [];
    const runIds: string[] = [];
    let accepted: Promise<string>;

    /** Replaces every replica, and returns the runs that are left waiting for a tool. */
    const rollOut = async (release: Release, afterwards?: () => Promise<unknown>) => {
      let isLoaded = true;
      const load = async (): Promise<void> => {
        for (; isLoaded; await delay(ORDER_INTERVAL_MS)) {
          const replica = replicas[orders.length % replicas.length];
          const id = orders.push(replica.release) - 1;
          // Some calls outlast a node's lease, so a closing node must keep renewing it.
          accepted = replica.order({ id, callMs: id >= 10 && id < 20 ? 8_000 : 300 });
          runIds.push(await accepted);
        }
      };
      const loading = load();
      for (let replaced = 0; replaced < 3; replaced++) {
        const wanted = orders.length + 20;
        await Promise.race([
          loading,
          until('more orders arrive', () => orders.length >= wanted, WAIT_MS),
        ]);
        // As behind a load balancer, a replica gets no more requests before it is stopped.
        const replica = replicas.shift();
        await accepted;
        await replica.stop();
        replicas.push(await startReplica(nats, replica.name, release));
      }
      isLoaded = false;
      await loading;
      await afterwards?.();
      const mayWait = ({ code }) => release === 'old' && code === 'TOOL_MISSING';
      const open = await until(
        'the runs have settled',
        async () => {
          const found = await runs({ isOpen: true });
          return found.every(mayWait) && found;
        },
        WAIT_MS,
      );
      expect(await runs({ state: 'failed' })).toEqual([]);
      expect(new Set(effects()).size).toBe(effects().length);
      console.log(
        `${release} release: ${orders.length} orders, ${effects().length} effects, ${open.length} waiting`,
      );
      return open;
    };

    expect(await rollOut('new')).toEqual([]);
    const late = await replicas[0].order({ id: orders.push('new') - 1, isHeld: true });
    runIds.push(late);
    // After the rollback no replica has the new tool, so the runs of the new code wait for the next deploy.
    const waiting = await rollOut('old', () =>
      replicas[0].call('signal', late, 'go', { by: 'a customer', value: true }),
    );
    expect(new Set(waiting.map(({ runId }) => orders[runIds.indexOf(runId)]))).toEqual(
      new Set(['new']),
    );

    const last = await startReplica(nats, 'd', 'new');
    await Promise.all(replicas.splice(0, 3, last).map(({ stop }) => stop()));
    await until(
      'all runs have finished',
      async () => (await runs({ isOpen: true })).length === 0,
      WAIT_MS,
    );
    expect(await runs({ state: 'failed' })).toEqual([]);
    const expected = orders.flatMap((release, id) =>
      RELEASES[release].map((tool) => `${tool} ${id}`),
    );
    expect(effects().sort()).toEqual(expected.sort());
    await Promise.all(replicas.map(({ stop }) => stop()));
  },
);

withNats.it(
  'an upgrade takes the code of the replica that is asked, whichever owns the run',
  async () => {
    await using nats = await NatsNodes.open();
    const old = await startReplica(nats, 'a', 'old');
    const next = await startReplica(nats, 'b', 'new');
    const by = 'test';
    for (let id = 0; id < 12; id++) {
      const run = await old.order({ id, isHeld: true });
      expect(valueIn(await next.call('upgrade', run, { by })).isChanged).toBe(true);
      valueIn(await old.call('signal', run, 'go', { by }));
      expect(valueIn(await old.call('follow', run)).value).toBe('new');
    }
    await Promise.all([old.stop(), next.stop()]);
  },
);
