import { expect, it } from 'vitest';
import {
  checkServerUrls,
  isTlsWanted,
  serverUrlsOf,
  withoutPassword,
} from '../../../transport/index.ts';

it('splits a list of NATS URLs at commas, but not inside a password', () => {
  expect(serverUrlsOf('nats://a:1, nats://b:2')).toEqual(['nats://a:1', 'nats://b:2']);
  expect(serverUrlsOf('nats://u:x,y@a:1,tls://b:2')).toEqual(['nats://u:x,y@a:1', 'tls://b:2']);
});

it('hides the password of every URL in a list', () => {
  expect(withoutPassword('nats://u:x,y@a:1,nats://u:z@b:2')).toBe('nats://a:1,nats://b:2');
  expect(withoutPassword('nats://u:12/x#@a:1')).toBe('nats://a:1');
  expect(withoutPassword('u:x@a:1')).toBe('nats://a:1');
  expect(withoutPassword('nats://a:1,nats://u:z@b:port')).toBe('the NATS URL');
});

it('requires TLS if any URL of a list does', () => {
  expect(isTlsWanted({ url: 'nats://a:1,tls://b:2' })).toBe(true);
  expect(isTlsWanted({ url: 'nats://a:1,nats://b:2' })).toBe(false);
});

it('ignores empty entries', () => {
  expect(serverUrlsOf(',nats://a:1,, b:2, ')).toEqual(['nats://a:1', 'b:2']);
  expect(serverUrlsOf('nats://u:x,y@a:1,,nats://b:2,')).toEqual(['nats://u:x,y@a:1', 'nats://b:2']);
});

it.each(['a', 'a:1,', '::1', 'tls://[::1]:4222', 'nats://u:1/x#@a_b:1'])('accepts %s', (urls) => {
  expect(checkServerUrls(urls).ok).toBe(true);
});

it.each([
  ['nats://u:hunter2@a:1,nats://b:99999', 'an invalid URL in entry 2 of 2 (not shown)'],
  ['nats://u:hunter2', 'an invalid URL (not shown)'],
  ['nats://a:0', 'an invalid URL (not shown)'],
  ['ws://a:1', 'an invalid URL (not shown)'],
  [' , ', 'no URL'],
])('refuses %s without quoting it', (urls, found) => {
  const checked = checkServerUrls(urls);
  expect(checked).toMatchObject({ error: { code: 'ARGUMENT_INVALID', details: { found } } });
  expect(JSON.stringify(checked)).not.toContain('hunter2');
});
