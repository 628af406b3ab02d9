/** People log in with OpenID Connect, and customers with a link. Their sessions expire and can be revoked. */
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { CLIENT } from '../../support/identity-provider.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startLoginPlatform } from '../../support/login.ts';
import { finished, startSkein } from '../../support/skein-command.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

let world: Awaited<ReturnType<typeof startLoginPlatform>>;
beforeAll(async () => {
  world = await startLoginPlatform({ http: { auditReads: true } });
  await world.platform.create('tea');
}, 60_000);
afterEach(() => world.configure());
afterAll(() => world.close());

const refusal = (text) => ({
  status: 401,
  code: 'LOGIN_FAILED',
  detail: expect.stringContaining(text),
});
const tokenOf = async (account) => (await world.logIn(account)).token;
const statusFor = async (token) => (await world.call(token, '/v1/caller')).status;
const cli = (...args) => skeinInProcess(args, world.platform.dataDir);
const auditText = async () => (await cli('audit', '--json', '--limit', '1000')).stdout;

describe('a login with the identity provider', () => {
  it('gives the highest role that the rules have for the person', async () => {
    const callerOf = async (account) => world.call(await tokenOf(account), '/v1/caller');
    expect(await callerOf('ada')).toEqual({
      status: 200,
      name: 'ada@example.com',
      role: 'admin',
      tenant: 'default',
    });
    expect(await callerOf('grace')).toMatchObject({ role: 'reader' });
    expect(await world.call(await tokenOf('grace'), '/v1/sessions')).toMatchObject({
      code: 'ROLE_MISSING',
    });
  });

  it('refuses a person without a role, and one whom the provider refuses', async () => {
    expect(await world.logIn('stranger')).toMatchObject(
      refusal('stranger@example.net has no role'),
    );
    expect(await world.logIn('nobody')).toMatchObject(refusal('access_denied: no such account'));
  });

  it('names the claims that the provider has not sent', async () => {
    world.configure({ rules: [{ when: { team: 'sre' }, role: 'reader' }] });
    expect(await world.logIn('ada')).toMatchObject(refusal('the provider sent no team'));
  });

  it('uses the ID token alone if the user info is refused, but not during an outage', async () => {
    world.provider.forgeNext({ groups: ['admins'] });
    world.provider.failUserInfo(401);
    expect(await world.logIn('ada')).toMatchObject({ session: { role: 'admin' } });
    world.provider.failUserInfo(503);
    expect(await world.logIn('ada')).toMatchObject(refusal('/me answered with the status 503'));
  });

  it('takes a customer to a tenant that its claim names, if that exists', async () => {
    expect(await world.logIn('customer')).toMatchObject({
      session: { role: 'runner', tenant: 'tea' },
    });
    for (const tenant of ['coffee', 'default'])
      expect(await world.logIn('customer', { tenant })).toMatchObject(
        refusal(`no role for the tenant ${tenant}`),
      );
  });

  it.each([
    ['issuer', { iss: 'https://other.example' }, '"iss"'],
    ['audience', { aud: 'another client' }, '"aud"'],
    ['nonce', { nonce: 'of another login' }, '"nonce"'],
    ['expiry', { exp: 1 }, '"exp"'],
  ])('refuses an ID token with a wrong %s', async (_, claims, text) => {
    world.provider.forgeNext(claims);
    expect(await world.logIn('ada')).toMatchObject(refusal(text));
  });

  it('refuses an ID token that the provider has not signed', async () => {
    world.provider.forgeNext({});
    expect(await world.logIn('ada')).toMatchObject({ status: 200 });
    world.provider.forgeNext({}, { hasOtherKey: true });
    expect(await world.logIn('ada')).toMatchObject(refusal('signature'));
  });

  it.each(['state', 'iss'])('refuses a response with a wrong %s', async (name) => {
    const alter = (response) => response.set(name, 'https://other.example');
    expect(await world.logIn('ada', { alter })).toMatchObject(refusal(`"${name}"`));
  });

  it('refuses the code of another login', async () => {
    const started = await world.call(undefined, '/v1/login', { redirect: `${world.url}/` });
    const stolen = (await world.provider.logIn(started.url, 'ada')).searchParams.get('code');
    const alter = (response) => response.set('code', stolen);
    expect(await world.logIn('grace', { alter })).toMatchObject(refusal('invalid_grant'));
  });

  it('sends the browser back only to a name of the server', async () => {
    const started = await world.call(undefined, '/v1/login', {
      redirect: 'https://other.example/',
    });
    expect(started).toMatchObject(refusal('is not a name of this server'));
  });

  it.each([
    ['as a public client', { clientId: 'public', clientSecret: undefined }],
    ['with basic authentication', { clientAuthentication: 'client_secret_basic' }],
    ['with the secret in a file', { clientSecret: undefined, clientSecretFile: 'secret' }],
  ])('works %s', async (_, settings) => {
    writeFileSync(join(world.folder, 'secret'), `${CLIENT.clientSecret}\r\n`);
    world.configure({ ...settings, nameClaim: 'sub' });
    expect(await world.logIn('ada')).toMatchObject({ session: { name: 'ada' } });
  });

  it('explains a wrong client secret and an unreachable provider', async () => {
    world.configure({ clientSecret: 'outdated' });
    expect(await world.logIn('ada')).toMatchObject(refusal('invalid_client'));
    world.configure({ clientSecret: 'outdated', clientAuthentication: 'client_secret_basic' });
    expect(await world.logIn('ada')).toMatchObject(refusal('invalid_client'));
    world.configure({ issuer: world.provider.issuer.replace('127.0.0.1', 'localhost') });
    expect(await world.logIn('ada')).toMatchObject(
      refusal(`calls itself ${world.provider.issuer}`),
    );
    world.configure({ issuer: `${world.provider.issuer}/elsewhere` });
    expect(await world.logIn('ada')).toMatchObject(refusal('/elsewhere'));
  });
});

describe('a session', () => {
  it('ends with its logout, and leaves the other sessions of the person', async () => {
    const [one, other] = [await tokenOf('grace'), await tokenOf('grace')];
    expect(await world.call(one, '/v1/logout', {})).toMatchObject({
      sessions: [{ role: 'reader' }],
    });
    expect(await world.call(one, '/v1/caller')).toMatchObject({
      status: 401,
      detail: expect.stringContaining('log in again'),
    });
    expect(await statusFor(other)).toBe(200);
  });

  it('expires', async () => {
    world.configure({ sessionLifetime: '300ms' });
    const { token, session } = await world.logIn('ada');
    expect(Date.parse(session.expires) - Date.parse(session.created)).toBe(300);
    await until('the session has expired', async () => (await statusFor(token)) === 401);
  });

  it('is revoked with the other names of its person', async () => {
    world.provider.forgeNext({ email: 'hopper@example.com' });
    const [renamed, other] = [await tokenOf('grace'), await tokenOf('grace')];
    await cli('keys', 'sessions', '--revoke', 'hopper@example.com');
    expect([await statusFor(renamed), await statusFor(other)]).toEqual([401, 401]);
  });

  it('is revoked by its ID or by the name of its person', async () => {
    const [admin, first, second] = [
      await tokenOf('ada'),
      await world.logIn('grace'),
      await tokenOf('grace'),
    ];
    await world.call(admin, `/v1/sessions/${first.session.id}/revoke`, {});
    expect([await statusFor(first.token), await statusFor(second)]).toEqual([401, 200]);
    expect((await cli('keys', 'sessions')).stdout).toContain('grace@example.com');
    expect(await cli('keys', 'sessions', '--revoke', 'Grace@example.com')).toMatchObject({
      code: 0,
    });
    await until('the gateway has learned of it', async () => (await statusFor(second)) === 401);
    expect(await statusFor(admin)).toBe(200);
    expect(await cli('keys', 'sessions', '--revoke', 'grace@example.com')).toMatchObject({
      code: 2,
    });
  });

  it('names its person in the audit log, for changes and for reads of payloads', async () => {
    const { token, session } = await world.logIn('ada');
    const { id } = await world.call(token, '/v1/runs', { skill: 'hello', input: { name: 'A' } });
    for (const _ of [1, 2]) await world.call(token, `/v1/runs/${id}/result?waitMs=20000`);
    const command = (body) =>
      fetch(`${world.url}/v1/control`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}` },
        body: JSON.stringify(body),
      }).then((response) => response.text());
    await command({ method: 'POST', path: '/v1/queries', body: { kind: 'run', run: id } });
    await command({ method: 'GET', path: '/v1/status' });
    const actor = {
      kind: 'cart',
      key: 'a-private-key',
      tenant: 'default',
      isOperator: true,
      sinceMs: 0,
    };
    await command({ method: 'POST', path: '/v1/actor-queries/failures', body: actor });
    await world.call(token, '/v1/tenant/keys', { name: 'k' }, { 'skein-tenant': 'tea' });
    const records = (await auditText()).split('\n').filter((line) => line.includes(session.id));
    const count = (...parts) =>
      records.filter((line) => parts.every((part) => line.includes(part))).length;
    expect(count('session.created', '"subject":"ada"', world.provider.issuer)).toBe(1);
    expect(count('createRun', 'ada@example.com')).toBe(1);
    expect(count('getResult', id, 'ada@example.com')).toBe(1);
    expect(count('"getRun"', id)).toBe(1);
    expect(count('/v1/status')).toBe(0);
    expect([count('listFailedTurns', 'cart'), count('a-private-key')]).toEqual([1, 0]);
    expect(count('key.created', `ada@example.com (session ${session.id})`)).toBe(1);
  });
});

describe("a customer's link", () => {
  const linkIn = ({ url }) => url.split('#link=')[1];
  const redeem = (link) => world.call(undefined, '/v1/login/link', { link: linkIn(link) });

  it('opens one session, which cannot leave its tenant', async () => {
    const link = await world.platform.app.tenant('tea').consoleLink('owner@tea.example');
    expect(await statusFor(linkIn(link))).toBe(401);
    expect(await statusFor(linkIn(link).replace('link', 'session'))).toBe(401);
    const opened = await Promise.all([1, 2, 3].map(() => redeem(link)));
    expect(opened.map(({ status }) => status).sort()).toEqual([200, 401, 401]);
    const { token } = opened.find(({ status }) => status === 200);
    expect(await world.call(token, '/v1/caller')).toMatchObject({ role: 'reader', tenant: 'tea' });
    const elsewhere = await world.call(token, '/v1/runs', undefined, { 'skein-tenant': 'default' });
    expect(elsewhere).toMatchObject({ status: 403 });
    expect(await world.call(token, '/v1/tenant/links', { name: 'x' })).toMatchObject({
      status: 403,
    });
  });

  it('takes its options', async () => {
    const tea = world.platform.app.tenant('tea');
    const link = await tea.consoleLink('a', {
      role: 'runner',
      sessionMs: 90_000,
      url: 'https://a.example/skein/',
    });
    expect(link.url).toMatch(/^https:\/\/a\.example\/skein\/#link=/);
    const { session } = await redeem(link);
    expect([session.role, Date.parse(session.expires) - Date.parse(session.created)]).toEqual([
      'runner',
      90_000,
    ]);
    const brief = await tea.consoleLink('a', { forMs: 1 });
    await until('the link has expired', () => Date.now() > Date.parse(brief.expires) + 1);
    expect(await redeem(brief)).toMatchObject(refusal('expired'));
    await expect(tea.consoleLink('a', { role: 'admin' })).rejects.toMatchObject({
      code: 'ARGUMENT_INVALID',
    });
  });

  it("is refused for a missing tenant and for the platform's own", async () => {
    const linkTo = (tenant) => world.platform.app.tenant(tenant).consoleLink('a');
    await expect(linkTo('missing')).rejects.toMatchObject({ code: 'TENANT_NOT_FOUND' });
    await expect(linkTo('default')).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
  });

  it('does not reach a later tenant of the same name', async () => {
    const cocoa = await world.platform.create('cocoa');
    const [used, unused] = [await cocoa.consoleLink('a'), await cocoa.consoleLink('b')];
    const { token } = await redeem(used);
    await cocoa.delete();
    await world.platform.create('cocoa');
    expect([await statusFor(token), (await redeem(unused)).status]).toEqual([401, 401]);
  });
});

it.for(['a loopback port', 'pasting'])('the CLI logs in through %s', FULL, async (way) => {
  const state = join(world.folder, way);
  const start = (...args) => {
    vi.stubEnv('XDG_STATE_HOME', state).stubEnv('SSH_CONNECTION', '');
    const child = startSkein([...args, '--url', world.url], join(state, 'no data'));
    vi.unstubAllEnvs();
    return child;
  };
  const child = start('login', ...(way === 'pasting' ? ['--paste'] : []));
  const ended = finished(child);
  let printed = '';
  child.stderr.on('data', (text) => {
    printed += text;
  });
  await until('it has printed the address', () => /^http.*\n/m.test(printed), 60_000);
  const { search, searchParams } = await world.provider.logIn(/^http.*/m.exec(printed)[0], 'ada');
  const [, port] = searchParams.get('state').split('.');
  if (way === 'pasting') child.stdin.write(`\n ${search.slice(1)} \r\n`);
  else {
    expect((await fetch(`http://127.0.0.1:${port}/?state=other&code=other`)).status).toBe(404);
    await fetch(`http://127.0.0.1:${port}/${search}`);
  }
  expect(await ended).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('ada@example.com, admin of default'),
  });
  const sessions = join(state, 'skein/sessions');
  expect(readdirSync(sessions).map((file) => statSync(join(sessions, file)).mode & 0o777)).toEqual([
    0o600,
  ]);
  const before = JSON.parse((await finished(start('keys', 'sessions', '--json'))).stdout);
  expect(await finished(start('logout'))).toMatchObject({ code: 0, stdout: 'Logged out.\n' });
  expect(JSON.parse((await cli('keys', 'sessions', '--json')).stdout)).toEqual(before.slice(0, -1));
  expect(await finished(start('keys'))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('skein login'),
  });
});

it('shows when a key was last used, and logs a refused one without its secret', async () => {
  const create = async (name) =>
    (await cli('keys', 'create', name, '--role', 'admin')).stdout.trim();
  const [used] = [await create('used'), await create('unused')];
  const customer = await world.platform.app.tenant('tea').createKey('shop');
  const sinceMs = Date.now();
  const wrong = used.replace(/.$/, (last) => (last === '0' ? '1' : '0'));
  expect([await statusFor(customer.key), await statusFor(wrong), await statusFor(used)]).toEqual([
    200, 401, 200,
  ]);
  const listed = async () =>
    (await world.call(used, '/v1/keys')).keys.map(({ lastUsed }) => lastUsed);
  await until('the use has been reported', async () => (await listed())[0] !== null);
  const [one, other] = JSON.parse((await cli('keys', '--json')).stdout);
  expect([one.lastUsedAtMs >= sinceMs, other.lastUsedAtMs]).toEqual([true, null]);
  const lastUseOfCustomer = async () =>
    (await world.platform.app.tenant('tea').status()).keys.at(-1).lastUsed;
  expect(Date.parse(await lastUseOfCustomer())).toBeGreaterThanOrEqual(sinceMs);
  const { stdout: log } = await cli('logs', '--json');
  expect(log).toMatch(/"address":"127\.0\.0\.1","reason":"key".*refused a credential/);
  expect(log).not.toContain(wrong.slice(-20));
});
