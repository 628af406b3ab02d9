import { Socket } from 'node:net';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  checkedJson,
  decodeValue,
  encodeThrown,
  failure,
  isSameResult,
  trimmedValue,
  withoutCredentials,
} from '../../../contracts/index.ts';
import { CREDENTIAL_NAME } from '../../../contracts/text/credentials.ts';
import { GUEST_DIAGNOSTICS } from '../../../sandbox/guest/diagnostics.ts';
import { thrownDetails } from '../../../sandbox/index.ts';

const errorWith = (fields: object) => Object.assign(new Error('failed'), fields);
const stored = (thrown: unknown) => decodeValue(JSON.parse(JSON.stringify(encodeThrown(thrown))));

test('an error keeps the data of instances, and loses only cycles, functions and sockets', () => {
  const reply = new (class {
    data = { at: new Date(0), _links: { next: 2 }, parse() {} };
  })();
  const response = new Response('gone', { status: 404, headers: { 'retry-after': '3' } });
  const error = errorWith({ reply, response, socket: new Socket() });
  reply.error = error;
  expect({ ...stored(error) }).toEqual({
    reply: { data: { at: new Date(0), _links: { next: 2 } } },
    response: expect.objectContaining({
      status: 404,
      headers: expect.objectContaining({ 'retry-after': '3' }),
    }),
  });
});

test('a message about a password is not a password', () => {
  const data = { errors: { password: ['too short'] }, password: 'hunter2' };
  expect(stored(errorWith({ data })).data).toEqual({ ...data, password: '[secret]' });
});

test('an error keeps its getters, hidden properties and causes, from any realm', () => {
  class Declined extends Error {
    get reason() {
      return 'funds';
    }
    get broken() {
      throw new Error('no');
    }
    get later() {
      return Promise.reject(new Error('no'));
    }
  }
  const hidden = Object.defineProperties(new Declined('no'), {
    code: { value: 'E1' },
    issues: { value: [1] },
  });
  const cause = new DOMException('late', 'TimeoutError');
  const error = stored(
    new AggregateError([hidden, runInNewContext('new RangeError("far")')], 'all', { cause }),
  );
  expect({ ...error.errors[0] }).toEqual({ code: 'E1', issues: [1], reason: 'funds' });
  expect(error.errors[1]).toEqual(new RangeError('far'));
  expect(error.cause).toMatchObject({ name: 'TimeoutError', message: 'late', code: 23 });
});

test.each([
  ['text', 'x'.repeat(1e6)],
  ['list', Array(1e5).fill({ id: 1 })],
  [
    'graph',
    Array(40)
      .fill(0)
      .reduce((part) => ({ left: part, right: part }), {}),
  ],
])('a large %s costs an error none of its other parts', (_, data) => {
  const error = errorWith({ response: { data, status: 502 }, hint: 'retry' });
  expect(JSON.stringify(encodeThrown(error)).length).toBeLessThanOrEqual(32 * 1024);
  expect(stored(error)).toMatchObject({
    message: 'failed',
    response: { status: 502 },
    hint: 'retry',
  });
});

test('any thrown value can be stored and shortened to any length', async () => {
  const values = fc.anything({
    withMap: true,
    withSet: true,
    withBigInt: true,
    withDate: true,
    withTypedArray: true,
  });
  await fc.assert(
    fc.property(values, fc.nat(400), (value, length) => {
      const json = encodeThrown(errorWith({ value }));
      expect(checkedJson(json, 'thrown').ok).toBe(true);
      expect(JSON.stringify(trimmedValue(json, length))?.length ?? 0).toBeLessThanOrEqual(length);
    }),
    { seed: 1 },
  );
});

test.each([
  { headers: new Headers({ authorization: 'hunter2', 'set-cookie': 'a=hunter2' }) },
  { headers: new Map([['X-Api-Key', 'hunter2']]) },
  { headers: [{ name: 'Cookie', value: 'hunter2' }] },
  { config: { auth: { username: 'hunter2' }, params: { key: 'hunter2' } } },
  { config: { data: '{"user":"ada","password":"a \\"hunter2"}' } },
  { body: Buffer.from('id=1&client_secret=hunter2') },
  { url: new URL('https://hunter2@example.test/?a=1&key=hunter2') },
  { message: 'no route to postgres://ada:a@hunter2@db/shop or host=db password=hunter2' },
  { head: 'GET /?token=hunter2 HTTP/1.1\r\nCookie: a=hunter2\r\n' },
  { cause: new Error('refused Bearer hunter2abc') },
  { ssl: { key: `-----BEGIN ${'PRIVATE'} KEY-----\nhunter2` } },
])('the credentials in %o stay out', (fields) => {
  const error = errorWith(fields);
  expect(JSON.stringify(encodeThrown(error))).toContain('[secret]');
  expect(JSON.stringify([encodeThrown(error), thrownDetails(error)])).not.toContain('hunter2');
});

test.each([
  'Key (email)=(ada@example.test) exists',
  'password: too short',
  'Basic authentication failed',
  'no row with key=7',
  'https://example.test:80/@ada?page=2',
])('%s is no credential', (text) => {
  expect(withoutCredentials(text)).toBe(text);
});

test.each([
  'nextPageToken',
  'NextToken',
  'continuationToken',
  'page_token',
  '$skiptoken',
  'nextSyncToken',
])('the paging cursor %s is kept, beside a token that is not', (name) => {
  const link = `/items?${name}=page-2&access_token=hunter2`;
  const encoded = encodeThrown(errorWith({ [name]: 'page-2', pageAccessToken: 'hunter2', link }));
  expect(JSON.stringify(encoded)).toContain(`"${name}":"page-2"`);
  expect(JSON.stringify(encoded)).toContain(`?${name}=page-2&access_token=[secret]`);
  expect(JSON.stringify(encoded)).not.toContain('hunter2');
});

test('a replay matches an error that an earlier release described', () => {
  const threw = (properties: object) =>
    failure('SKILL_THREW', { skill: 's', name: 'Error', message: 'no', properties });
  const recorded = threw({ url: '/a?token=1' });
  expect(isSameResult(threw({ url: '/a?token=[secret]', issues: [] }), recorded)).toBe(true);
  expect(isSameResult(threw({ url: '/b?token=[secret]' }), recorded)).toBe(false);
  expect(isSameResult(threw({ nextToken: '2' }), threw({ nextToken: '[secret]' }))).toBe(true);
});

test('the sandbox knows the same names of credentials', () => {
  expect(GUEST_DIAGNOSTICS).toContain(String(CREDENTIAL_NAME));
});
