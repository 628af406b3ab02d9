import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { success, valueIn } from '../../../contracts/index.ts';
import {
  checkEncryptedSecret,
  SecretCipher,
} from '../../../runtime/cluster-config/secret-cipher.ts';
import { actionOf, refuseCall, serveCall } from '../../../sandbox/capabilities/dispatch.ts';
import { withOwnSecrets } from '../../../sandbox/secrets/call-secrets.ts';

const HOST = 'login.example.com';
const VALUE = 'a "secret" & $& more+';
const CRM = '{{secret.crm}}';
const FORM = 'application/x-www-form-urlencoded;charset=UTF-8';
const JSON_TYPE = 'application/json';
const FIELDS = { crm: ['client_secret', 'auth.password'], header: undefined };
const secret = {
  find: (name) => success({ value: VALUE, hosts: [HOST], bodyFields: FIELDS[name] }),
  values: () => [VALUE],
};
const grants = {
  http: { hosts: [HOST, 'other.example.com'], methods: ['POST'], privateAddresses: true },
  secret: { names: ['header', 'crm'] },
  notify: { channels: ['ops'] },
  llm: { models: ['small'] },
};
const form = (fields: Record<string, string>) => `${new URLSearchParams(fields)}`;

/** The fake service echoes the body. */
async function post(
  type: string,
  body: string,
  more: { headers?: object; url?: string; encoding?: string } = {},
) {
  let sent: string | undefined;
  const send = async (made) => {
    sent = String(made.body);
    return { kind: 'answered', status: 200, headers: {}, body: sent, bytes: 0 };
  };
  const headers = { 'Content-Type': type, ...more.headers };
  const args = [{ url: `https://${HOST}/token`, method: 'POST', body, ...more, headers }];
  const call = {
    name: 'http.request',
    args,
    signal: new AbortController().signal,
    onEgress: () => undefined,
  };
  const result = await serveCall(call, grants, {
    http: { resolve: async () => ['127.0.0.1'], send },
    secret,
  });
  return { result, sent, shown: actionOf(call).attributes.secrets };
}

it.each([
  [FORM, form({ id: 'a b', client_secret: CRM }), form({ id: 'a b', client_secret: VALUE })],
  [FORM, `client_secret=${CRM}`, form({ client_secret: VALUE })],
  [
    JSON_TYPE,
    `{"n":820982911946154508,"auth":{"password":"${CRM}"}}`,
    `{"n":820982911946154508,"auth":{"password":${JSON.stringify(VALUE)}}}`,
  ],
])(
  'fills a listed field of %s, shows it to the policy and redacts its echo',
  async (type, body, filled) => {
    for (const made of [
      await post(type, body),
      await post(type, btoa(body), { encoding: 'base64' }),
    ]) {
      expect([made.sent, made.shown]).toEqual([filled, ['crm']]);
      expect(valueIn(made.result).body).toContain('[secret]');
    }
  },
);

it.each([
  ['a field that is not listed', FORM, form({ note: CRM }), {}, 'SECRET_UNAVAILABLE'],
  [
    'a listed name at another depth',
    JSON_TYPE,
    `{"a":{"client_secret":"${CRM}"}}`,
    {},
    'SECRET_UNAVAILABLE',
  ],
  ['a secret without fields', FORM, 'client_secret={{secret.header}}', {}, 'SECRET_UNAVAILABLE'],
  [
    'another host',
    FORM,
    `client_secret=${CRM}`,
    { url: 'https://other.example.com/' },
    'SECRET_UNAVAILABLE',
  ],
  ['a misspelt name', FORM, 'client_secret={{secret.cmr}}', {}, 'CAPABILITY_DENIED'],
  [
    'a range',
    FORM,
    `client_secret=${CRM}`,
    { headers: { range: 'bytes=0-1' } },
    'HOST_CALL_INVALID',
  ],
  ['a part of a field', JSON_TYPE, `{"client_secret":"a ${CRM}"}`, {}, 'HOST_CALL_INVALID'],
  ['a key', JSON_TYPE, `{"client_secret":"${CRM}","${CRM}":1}`, {}, 'HOST_CALL_INVALID'],
  ['a repeated key', JSON_TYPE, `{"a":"${CRM}","a":1}`, {}, 'HOST_CALL_INVALID'],
  ['invalid JSON', JSON_TYPE, `{"client_secret":"${CRM}"`, {}, 'HOST_CALL_INVALID'],
  ['JSON in a form', FORM, form({ a: JSON.stringify({ b: CRM }) }), {}, 'HOST_CALL_INVALID'],
  ['XML', 'text/xml', '<a>&#123;&#123;secret.crm&#125;&#125;</a>', {}, 'HOST_CALL_INVALID'],
  ['base64', JSON_TYPE, `{"a":"${btoa(`id:${CRM}`)}"}`, {}, 'HOST_CALL_INVALID'],
  ['bytes', 'multipart/form-data', btoa(`\xff${CRM}`), { encoding: 'base64' }, 'HOST_CALL_INVALID'],
  ['an encoded header', FORM, '', { headers: { cookie: form({ a: CRM }) } }, 'HOST_CALL_INVALID'],
  [
    "OAuth's form encoding within Basic authentication",
    FORM,
    '',
    { headers: { authorization: `Basic ${btoa(`id:${encodeURIComponent(CRM)}`)}` } },
    'HOST_CALL_INVALID',
  ],
  [
    'an encoded dot within Basic authentication',
    FORM,
    '',
    { headers: { authorization: `Basic ${btoa('id:%7B%7Bsecret%2Ecrm%7D%7D')}` } },
    'HOST_CALL_INVALID',
  ],
  [
    'a later one in a URL',
    FORM,
    '',
    { url: `https://${HOST}/{{secret.no}}/${CRM}` },
    'HOST_CALL_INVALID',
  ],
])('sends nothing for a placeholder with %s', async (_, type, body, more, code) => {
  expect(await post(type, body, more)).toMatchObject({
    sent: undefined,
    result: { error: { code } },
  });
});

it.each(['{{ secret.crm }}', '{{secrets.crm}}', `$${'{{ secrets.crm }}'}`, '{{SECRET:crm}}'])(
  'refuses %s in a header with the right spelling, and leaves it in a template',
  async (text) => {
    for (const authorization of [`Bearer ${text}`, `Basic ${btoa(`id:${text}`)}`])
      expect(await post(FORM, '', { headers: { authorization } })).toMatchObject({
        sent: undefined,
        result: { error: { message: expect.stringContaining(`Write ${CRM}`) } },
      });
    const body = JSON.stringify({ template: `token: ${text}` });
    expect((await post(JSON_TYPE, body)).sent).toBe(body);
  },
);

it('leaves text that only resembles a placeholder as it is', async () => {
  const body = '{ "template": "Hello {{secret.santa}}" }';
  expect((await post(JSON_TYPE, body)).sent).toBe(body);
});

it.each([
  ['notify.send', (text) => ({ channel: 'ops', subject: 'A key', text })],
  ['llm.complete', (text) => ({ model: 'small', messages: [{ role: 'user', content: text }] })],
  ['llm.embed', (text) => ({ model: 'small', texts: [text] })],
])('%s refuses a placeholder', (name, argument) => {
  expect(refuseCall({ name, args: [argument('hello')] }, grants)).toBeUndefined();
  expect(refuseCall({ name, args: [argument(`use ${CRM}`)] }, grants)?.error.message).toContain(
    'the placeholder of the secret crm',
  );
});

it("code that has a channel but no HTTP access cannot send its tenant's placeholder either", () => {
  const operator = { grants: { notify: grants.notify }, secrets: secret };
  const own = withOwnSecrets(operator, { manifest: {}, deployment: {} }, [
    ['crm', { value: VALUE, hosts: [HOST] }],
  ]);
  const call = { name: 'notify.send', args: [{ channel: 'ops', subject: 'A key', text: CRM }] };
  expect(refuseCall(call, own.grants)?.error.code).toBe('HOST_CALL_INVALID');
});

it('stores the fields under the keys of release 454d930a, where they cannot be widened', () => {
  const random = seededRandom('secrets');
  const cipher = new SecretCipher({ directory: [random.bytes(32)] }, random);
  const given = { value: VALUE, hosts: [HOST], bodyFields: ['a', 'b.c'] };
  const item = valueIn(checkEncryptedSecret(cipher.encrypt('crm', given), 'crm'));
  expect(Object.keys(item)).toEqual(['hosts', 'plain', 'share', 'digest', 'encrypted']);
  expect(cipher.decrypt('crm', item)).toMatchObject(given);
  expect(
    cipher.decrypt('crm', {
      ...item,
      hosts: item.hosts.map((host) => host.replace('b.c', 'note')),
    }),
  ).toBeUndefined();
});
