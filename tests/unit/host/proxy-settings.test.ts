import { expect, it } from 'vitest';
import { originOf, proxyFor } from '../../../host/proxy-settings.ts';

const PROXY = 'http://proxy.test:3128';
const chosen = (url: string, env: NodeJS.ProcessEnv, addresses: readonly string[] = []) =>
  proxyFor(originOf(new URL(url)), addresses, env);

it('each scheme has its own variable, and the lower-case one takes precedence', () => {
  expect(chosen('https://a.test', { HTTP_PROXY: PROXY })).toBeUndefined();
  expect(chosen('http://a.test', { HTTPS_PROXY: PROXY })).toBeUndefined();
  const env = { HTTPS_PROXY: PROXY, https_proxy: 'other.test:8080' };
  expect(chosen('https://a.test', env)).toMatchObject({ hostname: 'other.test', port: 8080 });
});

it.each([
  ['*', 'https://a.test', true],
  ['b.test, A.test', 'https://a.test', true],
  ['a.test', 'https://api.a.test.', true],
  ['.a.test', 'https://a.test', true],
  ['*.a.test', 'https://api.a.test', true],
  ['a.test', 'https://data.test', false],
  ['a.test:443', 'https://a.test', true],
  ['a.test:8443', 'https://a.test', false],
  ['10.0.0.0/8', 'https://10.2.3.4', true],
  ['10.0.0.0/99,3.4', 'https://10.2.3.4', false],
  ['fd00::/8', 'https://[fd00::1]', true],
  ['[fd00::1]:443', 'https://[fd00::1]', true],
])('NO_PROXY=%s exempts %s: %s', (NO_PROXY, url, isDirect) => {
  expect(chosen(url, { HTTPS_PROXY: PROXY, NO_PROXY }) === undefined).toBe(isDirect);
});

it('an address range in no_proxy covers the names that resolve into it', () => {
  const env = { HTTPS_PROXY: PROXY, no_proxy: '10.0.0.0/8' };
  expect(chosen('https://a.test', env, ['10.1.1.1'])).toBeUndefined();
});

it.each(['localhost', '127.0.0.2', '[::1]'])('%s bypasses a proxy on another machine', (host) => {
  expect(chosen(`http://${host}`, { HTTP_PROXY: PROXY })).toBeUndefined();
  expect(chosen(`http://${host}`, { HTTP_PROXY: 'socks5://proxy.test' })).toBeUndefined();
  expect(chosen(`http://${host}`, { HTTP_PROXY: 'localhost:3128' })).toBeDefined();
});

it.each(['socks5://me:hunter2@p.test', 'http://hunter2:12#3@p.test', 'http://me:hunter2/@p.test'])(
  'the invalid proxy %s is an error that does not quote it',
  (HTTPS_PROXY) => {
    expect(() => chosen('https://a.test', { HTTPS_PROXY })).toThrow(
      /^HTTPS_PROXY is not a valid proxy URL(?!.*hunter2)/,
    );
  },
);
