/** Which node carries out a control operation on a run, and for which callers. */
import { expect, it } from 'vitest';
import { failure, type RunId, success, valueIn } from '../../../contracts/index.ts';
import { ClusterRuns, type ClusterRunsParts } from '../../../runs/cluster/cluster-runs.ts';
import { settled, testCluster } from '../../../testing.ts';

const runId = 'run-0123456789abcdef' as RunId;

it('a run is retried by the node that has its newest history', async () => {
  const cluster = testCluster({ nodes: ['n-1', 'n-2'], seed: 1 });
  const tried: string[] = [];
  const [asked] = ['n-1', 'n-2'].map((name, at) => {
    const { system } = cluster.node(name);
    const state = at === 0 ? 'running' : 'failed';
    const run = {
      runId,
      plan: 'p',
      correlationId: 'c',
      tenant: 't',
      node: name,
      state,
      code: null,
    };
    const times = { startedAtMs: 1, changedAtMs: 10 + at, elapsedMs: null };
    const parts = {
      system,
      members: () => ['n-1', 'n-2'].map((node) => ({ node, status: 'alive' })),
      query: async () => success({ run: { ...run, ...times } }),
      control: {
        retry: async () => {
          tried.push(name);
          return at === 0
            ? failure('RUN_CONFLICT', { runId, state, wish: 'retry' })
            : success(undefined);
        },
      },
    } as unknown as ClusterRunsParts;
    return new ClusterRuns(parts);
  });
  const retried = await settled(cluster, (asked as ClusterRuns).retry(runId, { by: 'ada' }));
  expect([retried.ok, tried]).toEqual([true, ['n-1', 'n-2']]);
});

it('only nodes of the same operator may fork a run', async () => {
  const names = ['n-1', 'n-2', 'n-3'];
  const cluster = testCluster({ nodes: names, seed: 1 });
  const missing = async () => failure('RUN_NOT_FOUND', { runId });
  const [own, , stranger] = names.map((name) => {
    const answer = name === 'n-2' ? async () => success({ runId }) : missing;
    return new ClusterRuns({
      system: cluster.node(name).system,
      members: () => names.map((node) => ({ node, status: 'alive' })),
      query: answer,
      control: { fork: answer },
      isOwn: (node: string) => node === 'n-1',
    } as unknown as ClusterRunsParts);
  });
  const forkBy = (asker?: ClusterRuns) =>
    settled(cluster, (asker as ClusterRuns).fork(runId, { by: 'ada' }));
  expect(await forkBy(own)).toMatchObject({ ok: true });
  expect(await forkBy(stranger)).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
});

it('a tenant sees only its own approvals, on every node', async () => {
  const names = ['n-1', 'n-2'];
  const cluster = testCluster({ nodes: names, seed: 1 });
  const [asked] = names.map((name) => {
    const list = async (_limit: number, wanted?: string) =>
      success(
        ['ada', 'eve']
          .filter((tenant) => (wanted ?? tenant) === tenant)
          .map((tenant) => ({
            approval: `${tenant} on ${name}`,
            state: 'waiting',
            requestedAtMs: 1,
            approvedBy: [],
            actionHash: '',
            call: '',
            correlationId: '',
            risk: 'high',
            expiresAtMs: 2,
            approversNeeded: 1,
            args: [],
            request: {
              principal: { name: 'pay', version: '1.0.0', tenant, contentHash: '' },
              resource: { type: 'Host', id: 'bank' },
            },
          })),
      );
    return new ClusterRuns({
      system: cluster.node(name).system,
      approvals: { list },
      members: () => names.map((node) => ({ node, status: 'alive' })),
    } as unknown as ClusterRunsParts);
  });
  const found = valueIn(await settled(cluster, (asked as ClusterRuns).approvals.list(9, 'eve')));
  expect(found.map(({ approval }) => approval).sort()).toEqual(['eve on n-1', 'eve on n-2']);
});
