import type { PeerInfo, StreamConfig } from '@nats-io/jetstream';
import { describe, expect, it } from 'vitest';
import { copiesOf, replicationOf } from '../../../store/jetstream/replication-report.ts';

const config = (name: string, replicas: number) =>
  ({ name, num_replicas: replicas }) as StreamConfig;
const follower = (name: string, more: Partial<PeerInfo> = {}) =>
  ({ name, current: true, active: 1e8, ...more }) as PeerInfo;
const stream = (name: string, ...replicas: PeerInfo[]) =>
  copiesOf({
    config: config(name, replicas.length + 1),
    cluster: { name: 'c', leader: 's0', replicas },
  });

describe('the copies of a stream', () => {
  it.each([
    ['is current', {}, { current: 2 }],
    ['is a few writes behind', { current: false, lag: 64 }, { current: 2 }],
    ['is far behind', { current: false, lag: 65 }, { current: 1, lagging: ['s1'] }],
    ['is reported offline', { offline: true }, { current: 1, offline: ['s1'] }],
    ['has gone silent', { active: 6e9 }, { current: 1, offline: ['s1'] }],
    ['has never answered', { active: 0 }, { current: 1, offline: ['s1'] }],
  ])('account for a follower that %s', (_what, state, expected) => {
    const none = { stream: 'A', configured: 2, lagging: [], offline: [] };
    expect(stream('A', follower('s1', state))).toEqual({ ...none, ...expected });
  });

  it('are one on a single server, whatever is configured', () => {
    expect(copiesOf({ config: config('A', 3) })).toMatchObject({ configured: 1, current: 1 });
  });

  it('are none without a leader', () => {
    const copies = copiesOf({ config: config('A', 3), cluster: { name: 'c' } });
    expect(replicationOf([copies], '2.9.10')).toMatchObject({
      current: 0,
      warnings: ['no leader answers for A'],
    });
  });
});

describe('the replication of a cluster', () => {
  const healthy = stream('A', follower('s1'), follower('s2'));

  it('is that of its least replicated stream', () => {
    expect(replicationOf([healthy, stream('B')], '2.9.10')).toMatchObject({
      configured: 1,
      current: 1,
      warnings: ['fewer than 3 replicas are configured for B'],
      powerLoss: expect.stringContaining('on one NATS server'),
    });
  });

  it.each([
    ['2.9.10', 'cannot sync more often'],
    ['2.10.0', 'unless sync_interval is set'],
    ['3.0.0-beta.1', 'unless sync_interval is set'],
  ])('states the cost of a power loss on nats-server %s', (version, remedy) => {
    const { powerLoss } = replicationOf([healthy], version);
    expect(powerLoss).toContain('on several NATS servers');
    expect(powerLoss).toContain(remedy);
  });
});
