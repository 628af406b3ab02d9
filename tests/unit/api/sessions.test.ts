/** What becomes of a session while the store is unavailable, and when its tenant is replaced. */
import { expect, it } from 'vitest';
import { newToken, SessionCache } from '../../../api/http/login/session-cache.ts';
import { failure, sleep, success, valueIn } from '../../../contracts/index.ts';
import { settled, testCluster } from '../../../entry/testing.ts';
import { Sessions } from '../../../runtime/access/sessions.ts';
import { memoryKeyValue } from '../../../store/index.ts';

function open() {
  const cluster = testCluster({ nodes: 1, seed: 1 });
  const { clock, timers } = cluster.node('n-1').system;
  const state = { isDown: false, tenant: { state: 'active', createdAtMs: 1 } };
  const findTenant = () => success(state.tenant);
  const sessions = new Sessions({
    values: memoryKeyValue(clock),
    clock,
    audit: async () => {},
    findTenant,
  });
  const postFrequent = async (_path, { hash }) =>
    state.isDown ? failure('NODE_AWAY', { reason: 'down' }) : sessions.find(hash);
  const cache = new SessionCache({ postFrequent }, { clock, timers });
  const finish = (work) => settled(cluster, work, { withinMs: 600_000 });
  const logIn = async (name = 'ada') => {
    const { token, hash } = newToken('session');
    valueIn(
      await sessions.open(hash, {
        name,
        role: 'reader',
        tenant: 'tea',
        isHosted: true,
        lifetimeMs: 3_600_000,
        by: '',
      }),
    );
    return async () =>
      (await finish(cache.load(token)))?.error?.code ?? cache.callerOf(token)?.name;
  };
  return { state, sessions, logIn, wait: (ms) => finish(sleep(timers, ms)) };
}

it('keeps a session that is in use through an outage, and not one that was revoked while it was idle', async () => {
  const { state, sessions, logIn, wait } = open();
  const [busy, idle] = [await logIn('ada'), await logIn('grace')];
  expect(await idle()).toBe('grace');
  valueIn(await sessions.revoke('grace', 'an admin'));
  for (let poll = 0; poll < 8; poll++) {
    expect(await busy()).toBe('ada');
    await wait(30_000);
    state.isDown = poll >= 2;
  }
  expect(await idle()).toBe('NODE_AWAY');
});

it('ends with its tenant, also if the node that deleted it knows no sessions', async () => {
  const { state, logIn } = open();
  const caller = await logIn();
  state.tenant = { state: 'active', createdAtMs: 2 };
  expect(await caller()).toBeUndefined();
});

it('lists more sessions than one page of the store holds', async () => {
  const { sessions } = open();
  const grant = {
    name: 'a',
    role: 'reader',
    tenant: 'tea',
    isHosted: false,
    lifetimeMs: 1_000,
    by: '',
  };
  for (let count = 0; count < 1_200; count++)
    await sessions.open(`0${newToken('session').hash.slice(1)}`, grant);
  expect(valueIn(await sessions.list())).toHaveLength(1_200);
});
