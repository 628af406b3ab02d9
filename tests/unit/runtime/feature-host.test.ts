import { describe, expect, it } from 'vitest';
import { failure, success } from '../../../contracts/index.ts';
import { FeatureHost } from '../../../runtime/features/feature-host.ts';

/** Three features with one hook each, which record what the host does with them. */
function hostWith(neededBy, read = async () => success([])) {
  const calls: string[] = [];
  const features = ['models', 'receipts', 'accounts'].map((name) => ({
    name,
    provides: [name],
    neededBy: neededBy[name],
    load: () => ({
      attach: () => ({
        hooks: { [name]: { name } },
        start: () => void calls.push(`start ${name}`),
        ready: () => void calls.push(`ready ${name}`),
        stop: () => void calls.push(`stop ${name}`),
      }),
    }),
  }));
  const parts = {
    features,
    options: { dataDir: 'memory' },
    journal: { read },
    context: () => ({}),
  };
  return { host: new FeatureHost(parts), calls };
}

const ALWAYS = { options: () => true };

describe('the feature host', () => {
  it('starts the needed features in the order of the list', async () => {
    const { host, calls } = hostWith({ accounts: ALWAYS, models: ALWAYS });
    await host.start();
    host.ready();
    expect(calls).toEqual(['start models', 'start accounts', 'ready models', 'ready accounts']);
    expect(host.active('receipts')).toBeUndefined();
  });

  it('starts a feature once at its first use, and stops all in reverse list order', async () => {
    const { host, calls } = hostWith({ accounts: ALWAYS, models: ALWAYS });
    await host.start();
    host.ready();
    calls.length = 0;
    expect(host.load('receipts')).toBe(host.load('receipts'));
    await host.stop();
    expect(calls).toEqual([
      'start receipts',
      'ready receipts',
      'stop accounts',
      'stop receipts',
      'stop models',
    ]);
  });

  it('does not start a feature that is first used after the node has stopped', async () => {
    const { host, calls } = hostWith({});
    await host.stop();
    host.load('models');
    expect(calls).toEqual(['stop models']);
  });

  it.each([
    ['has no events', success([]), []],
    ['has events', success([{}]), ['start accounts']],
    ['cannot be read', failure('JOURNAL_UNAVAILABLE', { reason: 'I/O' }), ['start accounts']],
  ])('decides by a stream that %s', async (_, page, expected) => {
    const { host, calls } = hostWith({ accounts: { streams: ['ledger'] } }, async () => page);
    await host.start();
    expect(calls).toEqual(expected);
  });
});
