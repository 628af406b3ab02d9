/**
 * The kill switch on two nodes, with a nats-server that is killed and restarted during the test.
 */
import { afterAll, beforeAll, expect } from 'vitest';
import { isInCluster } from '../../../cluster/join/cluster-file.ts';
import type { Result } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { HaltAnswer, SkeinNode } from '../../../runtime/index.ts';
import { readReceipt } from '../../../sandbox/index.ts';
import { busySkill, startArrivals } from '../../support/busy-skills.ts';
import { type NatsCluster, startNatsCluster } from '../../support/nats-cluster.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until as untilWithin } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const data = dataDir();
let nats: NatsCluster;
const arrivals = await startArrivals();
const nodes: SkeinNode[] = [];
beforeAll(async () => {
  nats = await startNatsCluster(1);
});
afterAll(async () => {
  for (const node of nodes) await node.close();
  await nats.close();
  arrivals.close();
  data.remove();
});

const ISSUER = { reason: 'a drill', by: 'alice' };
/** This timeout catches hangs, and is far above what a busy machine needs. */
const TIMEOUT_MS = 100_000;
const TEST_MS = 300_000;
const until: typeof untilWithin = (what, check) => untilWithin(what, check, TIMEOUT_MS);

function unwrap<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(result.error.message);
  return result.value;
}

async function start(name: string, controlLeaseMs: number): Promise<SkeinNode> {
  const [first] = nodes;
  const dataDir = `${data.path}/${name}`;
  const invited = first
    ? { join: unwrap(first.invite(name)) }
    : { name: 'halted', natsUrl: nats.urls[0] ?? '' };
  const cluster = { ...(isInCluster(dataDir) ? {} : invited), controlLeaseMs };
  const log = { level: 'silent', format: 'json' } as const;
  const options = { dataDir, threads: 1, warmHosts: 0, cluster, log };
  const node = unwrap(await startNode(options));
  nodes.push(node);
  return node;
}

const run = (node: SkeinNode, kind: 'native' | 'hung') =>
  node.execute({
    target: {
      kind: 'plan',
      plan: {
        plan: kind,
        budget: { wallMs: 240_000 },
        grants: { http: { hosts: [arrivals.host], methods: ['GET'], privateAddresses: true } },
        steps: [
          {
            id: kind,
            skill: busySkill(data.path, kind, arrivals.host),
            input: kind === 'hung' ? { url: arrivals.url } : {},
          },
        ],
      },
    },
  });
const hello = (node: SkeinNode) =>
  node.execute({ target: { kind: 'skill', skill: 'hello' }, input: { name: 'you' } });

/** Returns what each node stopped, according to its signed halt acknowledgement. */
function stoppedBy({ record, confirmations }: HaltAnswer) {
  return Object.fromEntries(
    confirmations.map(({ node, receipt }) => {
      const read = readReceipt(receipt, { node, order: record.id, act: 'halt' });
      return [node, typeof read === 'string' ? null : read.stopped];
    }),
  );
}

withNats.it(
  'stops skills on all nodes, survives restarts and outages, and converges until released',
  async () => {
    const alpha = await start('alpha', 0);
    let beta = await start('beta', 0);
    for (const node of [alpha, beta]) {
      await until(
        'both nodes are members',
        async () => (await node.status()).cluster?.members.length === 2,
      );
    }
    const runs = [run(alpha, 'hung'), run(beta, 'native')];
    await until('the call hangs', () => arrivals.hanging() === 1);
    await until('the loop runs', async () => (await beta.status()).sandboxes[0]?.living === 1);

    const all = unwrap(
      await alpha.halts.order({ scope: { kind: 'all' }, reach: 'cluster', ...ISSUER }, TIMEOUT_MS),
    );
    expect(stoppedBy(all)).toEqual({
      [alpha.id]: { runs: 1, hostCalls: 1, sandboxHosts: 1, actors: 1 },
      [beta.id]: { runs: 1, hostCalls: 0, sandboxHosts: 1, actors: 1 },
    });
    for (const outcome of await Promise.all(runs)) {
      expect(outcome).toMatchObject({
        ok: false,
        error: { code: 'HALTED', details: { by: 'alice' } },
      });
    }
    await until("the call's socket is closed", () => arrivals.hanging() === 0);
    expect((await beta.status()).readiness).toMatchObject({ isReady: false });

    await beta.close();
    nodes.splice(nodes.indexOf(beta), 1);
    beta = await start('beta', 1_000);
    await until('the restarted node is halted by the order', () => {
      const { haltedBy, channel } = beta.halts.status();
      return haltedBy === all.record.id && channel === 'heard';
    });
    expect(await hello(beta)).toMatchObject({ ok: false, error: { code: 'HALTED' }, attempts: 0 });
    await until(
      'both nodes are members',
      async () => (await alpha.status()).cluster?.members.length === 2,
    );

    await nats.kill(0);
    const local = unwrap(
      await alpha.halts.order(
        { scope: { kind: 'skill', name: 'hello' }, reach: 'local', ...ISSUER },
        TIMEOUT_MS,
      ),
    );
    expect(Object.keys(stoppedBy(local))).toEqual([alpha.id]);
    await until(
      'beta halts itself when its control lease expires',
      () => beta.halts.status().haltedBy === 'lease',
    );
    expect(alpha.halts.status()).toMatchObject({ haltedBy: all.record.id, channel: 'away' });
    const duringOutage = unwrap(
      await alpha.halts.order(
        { scope: { kind: 'tenant', name: 'acme' }, reach: 'cluster', ...ISSUER },
        500,
      ),
    );

    await nats.restart(0);
    const ids = (node: SkeinNode) => node.halts.status().standing.map(({ id }) => id);
    await until('both nodes have the cluster-wide orders', () => {
      const shared = [all.record.id, duringOutage.record.id];
      return (
        ids(beta).join() === shared.join() &&
        ids(alpha).join() === [shared[0], local.record.id, shared[1]].join()
      );
    });

    const { released } = unwrap(await beta.halts.release('all', ISSUER, TIMEOUT_MS));
    expect(
      released.flatMap(({ confirmations }) => confirmations.map(({ receipt }) => receipt?.act)),
    ).toEqual(Array(4).fill('release'));
    await until('beta runs skills again', async () => (await hello(beta)).ok);
    expect(await hello(alpha)).toMatchObject({
      ok: false,
      error: { details: { order: local.record.id } },
    });
    unwrap(await alpha.halts.release(local.record.id, ISSUER, TIMEOUT_MS));
    expect(await hello(alpha)).toMatchObject({ ok: true });

    const called = run(beta, 'hung');
    await until('a run on beta has called the service', () => arrivals.hanging() === 1);
    await nats.kill(0);
    await until('the call is aborted', () => arrivals.hanging() === 0);
    expect(beta.halts.status()).toMatchObject({ haltedBy: 'lease' });
    await nats.restart(0);
    await until(
      'the call is retried once the control channel is back',
      () => arrivals.hanging() === 1,
    );
    const [running] = unwrap(await beta.query({ kind: 'runs', plan: 'hung', state: 'running' }));
    unwrap(await beta.runs.cancel(running?.runId ?? '', 'alice'));
    await called.catch(() => undefined);

    await beta.close();
    nodes.splice(nodes.indexOf(beta), 1);
    beta = await start('beta', 0);
    expect(await hello(beta), 'a released order stays released').toMatchObject({ ok: true });

    const audited = unwrap(await alpha.query({ kind: 'audit' })).map(({ type }) => type);
    for (const type of ['halt.ordered', 'halt.confirmed', 'halt.released'])
      expect(audited).toContain(type);
  },
  TEST_MS,
);
