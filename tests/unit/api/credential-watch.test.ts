/** How a gateway finds the address of a client, and limits and reports those without a valid credential. */
import { expect, it } from 'vitest';
import { addressReader, networkOf } from '../../../api/http/client-address.ts';
import { CredentialWatch } from '../../../api/http/credential-watch.ts';
import { failure, sleep, success, valueIn } from '../../../contracts/index.ts';
import { settled, testCluster } from '../../../entry/testing.ts';

const from = (remoteAddress, headers = {}) => ({ socket: { remoteAddress }, headers });

it.each([
  [false, [], '1.1.1.1', '10.0.0.9'],
  [true, [], '6.6.6.6, 1.1.1.1', '1.1.1.1'],
  [true, [], '1.1.1.1:4711', '1.1.1.1'],
  [true, [], '[2001:DB8:0::1]:4711', '2001:db8::1'],
  [true, [], 'unknown', '10.0.0.9'],
  [true, [], '0000:0000:0000:0000:0000:ffff:192.168.100.200%x', '192.168.100.200'],
  [true, [], undefined, '10.0.0.9'],
  [true, ['10.0.0.0/8'], '6.6.6.6, 1.1.1.1, 10.1.1.1', '1.1.1.1'],
  [false, ['10.0.0.9'], '1.1.1.1', '1.1.1.1'],
  [true, ['192.168.0.0/16'], '1.1.1.1', '10.0.0.9'],
])(
  'with behindProxy %s and the proxies %j, X-Forwarded-For %s gives %s',
  (behindProxy, proxies, header, expected) => {
    const addressOf = valueIn(addressReader(behindProxy, proxies));
    expect(addressOf(from('::ffff:10.0.0.9', { 'x-forwarded-for': header }))).toBe(expected);
  },
);

it.each(['proxy.example', '10.0.0.0/33', '10.0.0.0/', ''])('refuses the proxy "%s"', (proxy) => {
  expect(addressReader(true, [proxy])).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
});

it('counts an IPv6 subscriber as one client', () => {
  const networks = ['2001:db8::1', '2001:db8:0:0:1:2:3:4', '2001:db8:0:1::', '::1', '1.1.1.1'].map(
    networkOf,
  );
  expect(networks).toEqual([
    '2001:db8:0:0::/64',
    '2001:db8:0:0::/64',
    '2001:db8:0:1::/64',
    '0:0:0:0::/64',
    '1.1.1.1',
  ]);
});

function open() {
  const cluster = testCluster({ nodes: 1, seed: 1 });
  const { clock, timers } = cluster.node('n-1').system;
  const reports = [];
  const node = { post: async (_path, report) => success(reports.push(report)) };
  const watch = new CredentialWatch({
    node,
    ports: { clock, timers },
    addressOf: valueIn(addressReader(false)),
  });
  const refuse = async (address) => {
    const sinceMs = clock.monotonicMs();
    const request = from(address, { authorization: 'Bearer skein_0123abcd_secret' });
    const { error } = await watch.refused(
      request,
      failure('API_KEY_REFUSED', { reason: 'unknown' }),
    );
    return `${error.code} after ${Math.round(clock.monotonicMs() - sinceMs)}`;
  };
  const finish = (work) => settled(cluster, work, { withinMs: 600_000 });
  const reported = async (field) => {
    await finish(sleep(timers, 2_000));
    return reports.flatMap((report) => report[field]);
  };
  return { watch, refuse, finish, reported, wait: (ms) => finish(sleep(timers, ms)) };
}
const sum = (counts) => counts.reduce((total, count) => total + count, 0);

it('delays and then rejects the refusals of one address, and not those of another', async () => {
  const { refuse, finish, reported, wait } = open();
  const flood = Array.from({ length: 500 }, () => refuse('6.6.6.6'));
  expect(await refuse('1.1.1.1')).toBe('API_KEY_REFUSED after 0');
  const kinds = Object.entries(Object.groupBy(await finish(Promise.all(flood)), String));
  expect(kinds.map(([kind, all]) => [kind, all.length])).toEqual([
    ['API_KEY_REFUSED after 0', 200],
    ['API_KEY_REFUSED after 1000', 256],
    ['OVERLOADED after 0', 44],
  ]);
  expect(sum((await reported('refused')).map(({ count }) => count))).toBe(501);
  expect(sum(await reported('limited'))).toBe(300);
  await wait(10_000);
  expect(await refuse('6.6.6.6')).toBe('API_KEY_REFUSED after 0');
});

it('logs each address once a minute, and at most 60, with the ID of the key and not its secret', async () => {
  const { refuse, reported, wait } = open();
  for (let host = 0; host < 200; host++) for (const _ of [1, 2]) await refuse(`6.6.6.${host}`);
  const lines = await reported('lines');
  expect(new Set(lines.map(({ address }) => address)).size).toBe(60);
  expect(lines).toHaveLength(60);
  expect(lines[0]).toMatchObject({ address: '6.6.6.0', reason: 'key', key: '0123abcd' });
  expect(JSON.stringify(lines)).not.toContain('secret');
  await wait(60_000);
  await refuse('6.6.6.0');
  expect(await reported('lines')).toHaveLength(61);
});

it('limits the logins of an address apart from its refusals', async () => {
  const { watch, refuse } = open();
  for (let count = 0; count < 200; count++) await refuse('6.6.6.6');
  const codes = [];
  for (let count = 0; count < 201; count++)
    codes.push((await watch.admitLogin(from('6.6.6.6'), async () => success(1))).error?.code);
  expect(codes.filter(Boolean)).toEqual(['OVERLOADED']);
});

it('limits the logins that an address keeps open, and those of one person', async () => {
  const { watch } = open();
  const slow = Promise.withResolvers();
  const logIn = (address) => watch.admitLogin(from(address), async () => success(1));
  const held = Array.from({ length: 50 }, () =>
    watch.admitLogin(from('6.6.6.6'), () => slow.promise),
  );
  expect(await logIn('6.6.6.6')).toMatchObject({ error: { code: 'OVERLOADED' } });
  expect(await logIn('1.1.1.1')).toEqual(success(1));
  slow.resolve(success(1));
  await Promise.all(held);
  expect(await logIn('6.6.6.6')).toEqual(success(1));

  const refusals = Array.from({ length: 101 }, () => watch.admitPerson('ada')).filter(Boolean);
  expect([refusals.length, watch.admitPerson('bob')]).toEqual([1, undefined]);
});

it('reports the use of a key once in ten minutes', async () => {
  const { watch, reported, wait } = open();
  for (let minute = 0; minute < 25; minute++) {
    watch.accepted({ id: '0123abcd', tenant: 'default' });
    await wait(60_000);
  }
  expect(await reported('used')).toHaveLength(3);
});
