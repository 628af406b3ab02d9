import { expect, it } from 'vitest';
import { failure, success, valueIn } from '../../../contracts/index.ts';
import { actionOf, serveCall } from '../../../sandbox/capabilities/dispatch.ts';

const HOST = 'examplebucket.s3.amazonaws.com';
/** The credentials, the date and the signature below are those of the GET example in the manual of S3. */
const AWS = 'aws:AKIAIOSFODNN7EXAMPLE:wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY';
const VALUES = {
  key: 'sk-$&-0123456789',
  aws: AWS,
  role: `${AWS}:a-session-token`,
  other: 'not-granted',
};
const secret = {
  find: (name) =>
    VALUES[name]
      ? success({ value: VALUES[name], hosts: [HOST] })
      : failure('SECRET_UNAVAILABLE', { name, reason: '' }),
  values: () => Object.values(VALUES),
};
const grants = {
  http: { hosts: [HOST, 'other.example.com'], methods: ['GET'], privateAddresses: true },
  secret: { names: ['key', 'aws', 'role'] },
};

/** The fake service echoes the headers. */
async function request(headers, url = `https://${HOST}/test.txt`, reply = {}) {
  let sent: Record<string, string> | undefined;
  const send = async (made) => {
    sent = made.headers;
    return {
      kind: 'answered',
      status: 200,
      headers: {},
      body: JSON.stringify(sent),
      bytes: 0,
      ...reply,
    };
  };
  const { signal } = new AbortController();
  const call = {
    name: 'http.request',
    args: [{ url, headers, redirect: 'follow' }],
    signal,
    onEgress: () => undefined,
  };
  const clock = { wallMs: () => Date.UTC(2013, 4, 24) };
  const result = await serveCall(call, grants, {
    http: { resolve: async () => ['127.0.0.1'], send },
    secret,
    clock,
  });
  return { result, sent, shown: actionOf(call).attributes.secrets };
}

const signedWith = (name: string) => ({
  Authorization: `AWS4-HMAC-SHA256 Credential={{secret.${name}}}/20010101/us-east-1/s3/aws4_request, SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, Signature=00`,
  range: 'bytes=0-9',
  'user-agent': 'an SDK',
  'x-amz-date': '20010101T000000Z',
  'x-amz-content-sha256': 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855',
});

it.each([
  ['Bearer {{secret.key}}', `Bearer ${VALUES.key}`],
  [`Basic ${btoa('api:{{secret.key}}')}`, `Basic ${btoa(`api:${VALUES.key}`)}`],
])('fills %s, shows it to the policy and redacts its echo', async (given, filled) => {
  const { result, sent, shown } = await request({ Authorization: given });
  expect([sent, shown]).toEqual([{ authorization: filled }, ['key']]);
  expect(valueIn(result).body).toContain('[secret]');
});

it.each([
  ['a secret that is not granted', { a: '{{secret.other}}' }, undefined, 'CAPABILITY_DENIED'],
  ['another host', { a: '{{secret.key}}' }, 'https://other.example.com/', 'SECRET_UNAVAILABLE'],
  [
    'a signature for another host',
    signedWith('aws'),
    'https://other.example.com/',
    'SECRET_UNAVAILABLE',
  ],
  ['a range', { a: '{{secret.key}}', Range: 'bytes=0-1' }, undefined, 'HOST_CALL_INVALID'],
  [
    'a signed range with a secret',
    { ...signedWith('aws'), a: '{{secret.key}}' },
    undefined,
    'HOST_CALL_INVALID',
  ],
  ['a secret in the URL', {}, `https://${HOST}/?key=%7B%7Bsecret.key%7D%7D`, 'HOST_CALL_INVALID'],
  [
    'AWS credentials as text',
    { 'x-amz-meta-a': { secret: 'aws' } },
    undefined,
    'SECRET_UNAVAILABLE',
  ],
  ['a signature with a plain secret', signedWith('key'), undefined, 'SECRET_UNAVAILABLE'],
])('sends nothing for %s', async (_, headers, url, code) => {
  expect(await request(headers, url)).toMatchObject({
    sent: undefined,
    result: { error: { code } },
  });
});

it('does not take a placeholder to another origin', async () => {
  const moved = { status: 302, headers: { location: 'https://other.example.com/' } };
  const { result } = await request({ 'x-api-key': '{{secret.key}}', a: 'b' }, undefined, moved);
  expect(valueIn(result).next.request.headers).toEqual({ a: 'b' });
});

it('signs for AWS at the time of sending', async () => {
  const { sent, shown } = await request(signedWith('aws'));
  expect(sent.authorization).toMatch(
    /Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41$/,
  );
  expect(shown).toEqual(['aws']);
});

it('sends the session token, and redacts its echo', async () => {
  const { sent, result } = await request({
    ...signedWith('role'),
    'x-amz-security-token': '{{secret.role}}',
  });
  expect(sent['x-amz-security-token']).toBe('a-session-token');
  expect(JSON.parse(valueIn(result).body)['x-amz-security-token']).toBe('[secret]');
});
