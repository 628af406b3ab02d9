import { expect, it } from 'vitest';
import { isTlsWanted, serverUrlsOf, withoutPassword } from '../../../transport/index.ts';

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
