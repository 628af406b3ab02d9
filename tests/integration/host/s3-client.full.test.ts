/** The S3 client against what S3 and the sources of credentials ordinarily do. */
import { writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { S3Client } from '../../../host/index.ts';
import { refuse, serveOnLoopback, startS3Mock } from '../../support/s3-mock.ts';
import { dataDir } from '../../support/skein-command.ts';

const root = dataDir();
const { signal } = new AbortController();
const BYTES = Buffer.from('content');
afterAll(root.remove);
afterEach(() => vi.unstubAllEnvs());
beforeEach(() => {
  for (const name of Object.keys(process.env))
    if (/^AWS_|_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  for (const name of ['AWS_SHARED_CREDENTIALS_FILE', 'AWS_CONFIG_FILE'])
    vi.stubEnv(name, join(root.path, 'none'));
});

it.each<[string, (response: ServerResponse) => unknown]>([
  ['throttling', (response) => refuse(response, 503, 'SlowDown')],
  ['throttling with status 400', (response) => refuse(response, 400, 'ThrottlingException')],
  ['a request timeout', (response) => refuse(response, 400, 'RequestTimeout')],
  ['a closed connection', (response) => response.destroy()],
  ['a body that is cut', (response) => response.write('con', () => response.destroy())],
])('repeats every kind of request after %s', async (_, fault) => {
  let requests = 0;
  const s3 = await startS3Mock((_, response) => ++requests % 2 === 1 && fault(response));
  const client = new S3Client(s3.address);
  await client.put('a/1', BYTES, signal);
  await client.create('a/2', BYTES, signal);
  expect(await client.get('a/1', 100, signal)).toEqual(BYTES);
  await client.remove('a/1', signal);
  expect(await client.list('a', signal)).toEqual(['a/2']);
  expect(requests).toBe(10);
});

it('does not take an error with status 200 for success', async () => {
  let requests = 0;
  const s3 = await startS3Mock(
    (_, response) => ++requests % 2 === 1 && refuse(response, 200, 'InternalError'),
  );
  await new S3Client(s3.address).put('a/1', BYTES, signal);
  expect(await new S3Client(s3.address).list('a', signal)).toEqual(['a/1']);
});

it('reports a refusal at once, with its explanation and without the credentials', async () => {
  const deny = vi.fn((_, response) =>
    refuse(response, 403, 'AccessDenied', 'AKID may not &quot;put&quot;'),
  );
  const client = new S3Client((await startS3Mock(deny)).address);
  await expect(client.put('a', BYTES, signal)).rejects.toThrow(
    'HTTP 403: AccessDenied (… may not "put")',
  );
  expect(deny).toHaveBeenCalledOnce();
});

it("signs with the server's time once it has been told that its own is wrong", async () => {
  const s3 = await startS3Mock(({ headers }, response) => {
    response.setHeader('date', 'Sat, 01 Jan 2000 12:00:00 GMT');
    return (
      !`${headers['x-amz-date']}`.startsWith('20000101T12') &&
      refuse(response, 403, 'RequestTimeTooSkewed')
    );
  });
  await new S3Client(s3.address).put('a', BYTES, signal);
  expect(s3.objects.size).toBe(1);
});

it.each(['a file', 'a container', 'a web identity'])(
  'renews credentials from %s',
  async (source) => {
    let token = '';
    const file = join(root.path, source);
    const host = await serveOnLoopback(({ method }, response) => {
      const keys = {
        AccessKeyId: 'id',
        SecretAccessKey: 'secret',
        Expiration: '2099-01-01T00:00:00Z',
      };
      if (method === 'GET') return response.end(JSON.stringify({ ...keys, Token: token }));
      const tag = (name: string, text: string): string => `<${name}>${text}</${name}>`;
      const fields = Object.entries({ ...keys, SessionToken: token }).map((field) => tag(...field));
      const result = tag('AssumeRoleWithWebIdentityResult', tag('Credentials', fields.join('')));
      return response.end(tag('AssumeRoleWithWebIdentityResponse', result));
    });
    vi.stubEnv('AWS_ENDPOINT_URL', `http://${host}`);
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    vi.stubEnv('AWS_ROLE_ARN', 'arn:aws:iam::1:role/backup');
    if (source === 'a container')
      vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `http://${host}/`);
    else
      vi.stubEnv(
        source === 'a file' ? 'AWS_SHARED_CREDENTIALS_FILE' : 'AWS_WEB_IDENTITY_TOKEN_FILE',
        file,
      );
    const s3 = await startS3Mock(
      ({ headers }, response) =>
        headers['x-amz-security-token'] !== token && refuse(response, 400, 'ExpiredToken'),
    );
    const client = new S3Client(s3.keyless);
    for (token of ['first', 'second']) {
      writeFileSync(
        file,
        `[default]\naws_access_key_id=id\naws_secret_access_key=secret\naws_session_token=${token}\n`,
      );
      await client.put(token, BYTES, signal);
    }
    expect(s3.objects.size).toBe(2);
  },
);

it('asks for instance metadata only if that is enabled', async () => {
  const keys = {
    AccessKeyId: 'a',
    SecretAccessKey: 'b',
    Token: 'c',
    Expiration: '2099-01-01T00:00:00Z',
  };
  const metadata = vi.fn(({ url }, response) =>
    response.end(url.endsWith('/role') ? JSON.stringify(keys) : 'role'),
  );
  // The provider reads the environment of the process, so it can reach only this server.
  vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', `http://${await serveOnLoopback(metadata)}`);
  const { keyless } = await startS3Mock();
  await expect(new S3Client(keyless, {}).put('a', BYTES, signal)).rejects.toThrow(
    'no S3 credentials: set',
  );
  expect(metadata).not.toHaveBeenCalled();
  await new S3Client(keyless, { AWS_EC2_METADATA_DISABLED: 'false' }).put('a', BYTES, signal);
  expect(metadata).toHaveBeenCalled();
});
