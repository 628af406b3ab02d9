/**
 * A secret is inserted into a header only if the grant, the secret's hosts and the checked
 * destination all agree.
 */
import { expect, it } from 'vitest';
import type { CapabilityGrants, Json, TenantId } from '../../../contracts/index.ts';
import type { HttpSend } from '../../../host/http-client.ts';
import { actionOf, serveCall } from '../../../sandbox/capabilities/dispatch.ts';
import { SecretStore, type Secrets } from '../../../sandbox/secrets/secret-store.ts';

const VALUE = 'a value of a secret';
const secrets: Secrets = new SecretStore({
  env: { SKEIN_SECRET_API: VALUE, SKEIN_SECRET_API_HOSTS: 'api.test,api.test:8443' },
});
const HTTP = { hosts: ['api.test', 'api.test:8443', 'other.test'], methods: ['GET'] };

async function request(
  url: string,
  value: Json,
  grants: CapabilityGrants = { http: HTTP, secret: { names: ['api', 'none'] } },
) {
  const sent: HttpSend[] = [];
  const http = {
    resolve: async () => ['93.184.215.14'],
    send: async (asked: HttpSend) => {
      sent.push(asked);
      const body = `you sent ${asked.headers['x-key']}`;
      return { kind: 'answered', status: 200, headers: {}, body, bytes: 0 } as const;
    },
  };
  const call = {
    name: 'http.request',
    args: [{ url, headers: { 'X-Key': value } }],
    tenant: 'acme' as TenantId,
    skill: 'orders',
    signal: new AbortController().signal,
    onEgress: () => undefined,
  };
  const result = await serveCall(call, grants, { http, secret: secrets });
  return { result, header: sent[0]?.headers['x-key'], sends: sent.length, action: actionOf(call) };
}

it('secrets are sent to their hosts and redacted from the response', async () => {
  for (const url of ['https://api.test/a', 'https://api.test:8443/']) {
    const { result, header, action } = await request(url, { secret: 'api', prefix: 'Bearer ' });
    expect(header).toBe(`Bearer ${VALUE}`);
    expect(result).toMatchObject({ ok: true, value: { body: 'you sent Bearer [secret]' } });
    expect(action?.attributes.secrets).toEqual(['api']);
  }
});

it.each([
  ['another host', 'https://other.test/', { secret: 'api' }, 'SECRET_UNAVAILABLE'],
  ['http', 'http://api.test/', { secret: 'api' }, 'SECRET_UNAVAILABLE'],
  [
    'a secret that is not configured',
    'https://api.test/',
    { secret: 'none' },
    'SECRET_UNAVAILABLE',
  ],
  ['a secret that is not granted', 'https://api.test/', { secret: 'root' }, 'CAPABILITY_DENIED'],
  ['a malformed reference', 'https://api.test/', { secret: 1 }, 'HOST_CALL_INVALID'],
  [
    'a prefix with a line break',
    'https://api.test/',
    { secret: 'api', prefix: 'a\r\nb: c' },
    'HOST_CALL_INVALID',
  ],
])('no request is sent for %s', async (_what, url, value, code) => {
  const { result, sends } = await request(url, value);
  expect(result).toMatchObject({ ok: false, error: { code } });
  expect(sends).toBe(0);
});

it('a secret can be read only with reveal', async () => {
  const read = async (reveal: boolean) => {
    const call = {
      name: 'secret.get',
      args: ['api'],
      tenant: 'acme' as TenantId,
      skill: 'orders',
      signal: new AbortController().signal,
      onEgress: () => undefined,
    };
    return serveCall(call, { secret: { names: ['api'], reveal } }, { secret: secrets });
  };
  expect(await read(true)).toEqual({ ok: true, value: VALUE });
  expect(await read(false)).toMatchObject({ ok: false, error: { code: 'CAPABILITY_DENIED' } });
});
