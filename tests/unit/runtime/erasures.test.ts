/** The rules of erasures and storage quotas that need no node. */
import { expect, test } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, success, valueIn } from '../../../contracts/index.ts';
import { ErasureLog, LOG_START } from '../../../runtime/erasure/erasure-log.ts';
import { ErasureStore } from '../../../runtime/erasure/erasure-store.ts';
import { LocalCopies } from '../../../runtime/erasure/local-copies.ts';
import { NodeErasures } from '../../../runtime/erasure/node-erasures.ts';
import { TenantStorage } from '../../../runtime/storage/tenant-storage.ts';
import { withHashedKeys } from '../../../sandbox/policy/hashed-keys.ts';
import { memoryKeyValue, memoryState, SharedKeyValue } from '../../../store/index.ts';
import { recordingLog } from '../../support/systems.ts';

/** A leader whose tenants have these numbers of labelled runs. Deleting a batch takes a second. */
function leaderWith(counts: Record<string, number>) {
  const time = simulatedTime();
  const { clock, timers } = time;
  const values = memoryKeyValue(clock);
  const notices = new ErasureLog(values, clock, 1e9);
  const nothing = async () => undefined;
  const data = {
    search: async ({ tenant, labels, limit }) =>
      Array.from({ length: labels ? Math.min(counts[tenant], limit) : 0 }, (_, at) => ({
        runId: `run-${at}`,
        correlationId: 'a',
      })),
    withdrawRuns: async () => 0,
    endRuns: nothing,
    deleteRuns: async (tenant, runs) => {
      await new Promise((resolve) => timers.after(1_000, resolve));
      counts[tenant] -= runs.length;
      return runs.length;
    },
    purge: async () => [],
    nodes: () => ({
      running: ['a'],
      names: new Map([
        ['a', 'first'],
        ['b', 'second'],
      ]),
    }),
  };
  const erasures = new NodeErasures({
    store: new ErasureStore(values),
    notices,
    data,
    copies: new LocalCopies({
      logFolders: [],
      node: 'a',
      log: notices,
      timers,
      own: values,
      dropRun: nothing,
      scrub: nothing,
    }),
    ports: { clock, timers, random: seededRandom(1) },
    log: recordingLog().log,
    audit: nothing,
    stopping: new AbortController().signal,
    isLeader: () => true,
  });
  erasures.start();
  const request = (tenant: string) =>
    erasures.request(tenant, { target: { label: 'customer=ada' }, by: 'bob' });
  const pass = async (seconds: number) => {
    for (let step = 0; step < 2 * seconds; step++) {
      await new Promise(setImmediate);
      await time.advance(500);
    }
  };
  return { pass, data, erasures, request, values };
}

test("a tenant's erasures are bounded, and do not hold up another's", async () => {
  const { pass, erasures, request } = leaderWith({ flood: 1e6, acme: 150 });
  for (let at = 0; at < 20; at++) valueIn(await request('flood'));
  expect(await request('flood')).toMatchObject({ error: { code: 'OVERLOADED' } });
  const { id } = valueIn(await request('acme'));
  await pass(10);
  expect(valueIn(await erasures.report('acme', id))).toMatchObject({
    state: 'done',
    erased: { runs: 150 },
  });
});

test('an erasure shows its problem, drops its label, and ends with the nodes that are down', async () => {
  const { pass, data, erasures, request, values } = leaderWith({ acme: 1 });
  data.purge = async () => valueIn(failure('CLUSTER_UNAVAILABLE', { reason: 'a failover' }));
  const { id } = valueIn(await request('acme'));
  await pass(2);
  expect(valueIn(await erasures.report('acme', id))).toMatchObject({
    state: 'purging',
    problem: 'CLUSTER_UNAVAILABLE',
  });
  expect(JSON.stringify(await new ErasureStore(values).read('acme', id))).not.toContain('customer');
  data.purge = async () => [];
  await pass(6);
  const { state, problem, remains } = valueIn(await erasures.report('acme', id));
  expect([state, problem, remains.flatMap(({ name }) => name ?? [])]).toEqual([
    'done',
    undefined,
    ['second'],
  ]);
});

test('a node reads the whole erasure log if that has been replaced', async () => {
  const time = simulatedTime();
  const [lost, log] = [1, 2].map(() => new ErasureLog(memoryKeyValue(time.clock), time.clock, 1e9));
  const stale = await lost.append({ kind: 'purged' });
  await time.advance(1);
  const [first, second] = await Promise.all([1, 2].map(() => log.append({ kind: 'purged' })));
  const read = await Promise.all(
    [LOG_START, stale, first, second].map((position) => log.after(position)),
  );
  expect(read.map(({ length }) => length)).toEqual([2, 2, 1, 0]);
});

test.each([
  ['memory', memoryKeyValue],
  [
    'a cluster',
    (clock) => new SharedKeyValue({ clock, openState: async () => success(memoryState()) }),
  ],
])("a store in %s lists, measures and erases a tenant's namespaces", async (_, open) => {
  const store = open(simulatedTime().clock);
  const { ofTenant, bytesOf, erase } = store.spaces;
  for (const round of [1, 2]) {
    for (const space of ['skill/a/sync', 'skill/ab/sync', 'skill/_calls/a'])
      await store.put(space, 'key', round);
    const answers = [
      await ofTenant('a'),
      await bytesOf('skill/a/sync'),
      await erase('skill/a/sync'),
      await ofTenant('a'),
      await bytesOf('skill/ab/sync'),
    ];
    expect(answers.map(valueIn)).toEqual([['skill/a/sync'], 4, 1, [], 4]);
  }
});

test('only a tenant that writes under a limit is measured, and its writes count meanwhile', async () => {
  const time = simulatedTime();
  const measured: string[] = [];
  const storage = new TenantStorage({
    ports: time,
    limitsOf: (tenant) => (tenant === 'acme' ? { storageBytes: 100 } : {}),
    measure: async (tenant) => {
      measured.push(tenant);
      return { runs: 0, kv: 50, actors: 0, memory: 0, deployments: 0 };
    },
  });
  const write = async (tenant: string) => (await storage.admit(tenant, 'kv', 30)).ok;
  expect([await write('free'), await write('acme'), await write('acme')]).toEqual([
    true,
    true,
    false,
  ]);
  await time.advance(86_400_000);
  expect(measured).toEqual(['acme']);
  expect(await write('acme')).toBe(true);
});

test('hashed audit records have no keys in their reasons and lists of targets', () => {
  const request = (type: string, id: string, attributes = {}) => ({
    resource: { type, id },
    attributes,
  });
  const records = [
    {
      request: request('Path', 'MARK', { to: 'MARK' }),
      reasons: ['no policy permits fs.rename on Path MARK'],
    },
    { request: request('Operation', 'askActor'), correlationId: '', targets: { 'cart/MARK/a': 2 } },
  ];
  const text = JSON.stringify(records.map(withHashedKeys));
  expect(text).not.toContain('MARK');
  expect(text).toMatch(/"cart\/sha256:[0-9a-f]{16}":2/);
});
