/** What a trim asks of NATS first. `lagging-replica.full.test.ts` shows the effect on real servers. */
import { JetStreamApiError } from '@nats-io/jetstream';
import { nanos } from '@nats-io/transport-node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { protectLaggingReplicas } from '../../../store/jetstream/lagging-replicas.ts';

const CURRENT = { current: true, active: nanos(5) };
const COPYING = { current: false, active: nanos(5) };
const DOWN = { current: false, active: nanos(10_000) };
const UNHEARD = { current: false, active: 0 };
const OLD_CLUSTER = { version: '2.10.27', cluster: 'c' };

/** The replica goes through the states, one for each request, and stays in the last. */
async function requestsBeforeTrim(info: object, ...states: object[]): Promise<string[]> {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const requests: string[] = [];
  const connection = { info, getServer: () => 'own', getServers: () => [{ listen: 'own' }] };
  const streamInfo = async () => {
    requests.push('info');
    const state = states.length > 1 ? states.shift() : states[0];
    return {
      cluster: {
        replicas: [
          { name: 'a', ...CURRENT },
          { name: 'b', ...state },
        ],
      },
    };
  };
  const publish = async () => {
    requests.push('snapshot');
    throw new JetStreamApiError({
      code: 400,
      err_code: 10_071,
      description: 'wrong last sequence',
    });
  };
  const jsm = { streams: { info: streamInfo }, jetstream: () => ({ publish }) };
  const done = protectLaggingReplicas(connection, jsm, { stream: 'S', subject: 's.a' });
  await Promise.all([done, vi.runAllTimersAsync()]);
  return requests;
}

it.for([{ version: '2.10.27' }, { version: '2.12.0', cluster: 'c' }])(
  'asks nothing of the unaffected server %j',
  async (info) => expect(await requestsBeforeTrim(info, DOWN)).toEqual([]),
);

it('causes no snapshot for a replica that is behind for a moment', async () => {
  expect(await requestsBeforeTrim(OLD_CLUSTER, COPYING, CURRENT)).toEqual(['info', 'info']);
});

it.for([DOWN, UNHEARD])(
  'causes a snapshot for the replica %j, and does not wait',
  async (state) => {
    const requests = await requestsBeforeTrim(OLD_CLUSTER, state);
    expect(requests.slice(-2)).toEqual(['snapshot', 'info']);
  },
);

it('waits for a replica that has returned just before the snapshot', async () => {
  const requests = await requestsBeforeTrim(
    OLD_CLUSTER,
    DOWN,
    DOWN,
    DOWN,
    COPYING,
    COPYING,
    CURRENT,
  );
  expect(requests.slice(-4)).toEqual(['snapshot', 'info', 'info', 'info']);
});

it('stops waiting for a replica that is always behind', async () => {
  const requests = await requestsBeforeTrim(OLD_CLUSTER, COPYING);
  expect(requests.slice(requests.indexOf('snapshot') + 1)).toHaveLength(50);
});
