import { describe, expect, it } from 'vitest';
import { judgeReadiness, type ReadinessFacts } from '../../../runtime/readiness.ts';

const HEALTHY: ReadinessFacts = {
  work: 'ready',
  threads: { wanted: 2, linked: 2 },
  isConnected: null,
};

describe('a node', () => {
  it.each<[string, Partial<ReadinessFacts>, readonly string[]]>([
    ['is ready without a cluster', {}, []],
    ['is ready with NATS', { isConnected: true }, []],
    ['is not ready while NATS is unreachable', { isConnected: false }, ['NATS is unreachable']],
    [
      'is not ready while JetStream is unavailable',
      { isConnected: true, isStateAway: true },
      ['the cluster state in JetStream is unavailable'],
    ],
    ['is not ready while it is draining', { work: 'draining' }, ['the node is draining']],
    ['is not ready once it is drained', { work: 'drained' }, ['the node is drained']],
    [
      'lists every reason why it is not ready',
      { work: 'draining', isConnected: false, threads: { wanted: 4, linked: 1 } },
      ['3 of 4 worker threads are down', 'NATS is unreachable', 'the node is draining'],
    ],
    [
      'is not ready while its journal is not writable',
      { fault: 'the journal is not writable: database or disk is full' },
      ['the journal is not writable: database or disk is full'],
    ],
    [
      'is not ready while its policy denies everything',
      { policy: { decidedBy: 'denied', problem: 'line 3' } },
      ['everything is denied: line 3'],
    ],
    [
      'is ready while the previous policy is in force',
      { policy: { decidedBy: 'file', problem: 'line 3' } },
      [],
    ],
  ])('%s', (_name, facts, reasons) => {
    const isReady = reasons.length === 0;
    expect(judgeReadiness({ ...HEALTHY, ...facts })).toMatchObject({ isReady, reasons });
  });
});
