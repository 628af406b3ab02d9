/** The mail channel against a real SMTP server: recipients, retries and TLS. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { DEFAULT_TENANT, success } from '../../../contracts/index.ts';
import { realHttpClient } from '../../../host/index.ts';
import { Mailer } from '../../../sandbox/services/mail.ts';
import { testCertificates } from '../../support/certificates.ts';
import { FULL } from '../../support/tiers.ts';

const certificates = await testCertificates();
beforeEach(() => void vi.stubEnv('SSL_CERT_FILE', certificates.caFile));
afterEach(() => void vi.unstubAllEnvs());
afterAll(certificates.remove);

const NOTE = { channel: 'mail', subject: 's', text: 't', tenant: DEFAULT_TENANT, skill: 'tell' };
const NO_TLS = { disabledCommands: ['STARTTLS'], allowInsecureAuth: true };
const OK = { ok: true, value: null };

async function mailWorld(options: SMTPServerOptions = {}, plain = false) {
  const rejected = new Map<string, number>();
  const inbox: { to: string[]; mail: string }[] = [];
  const logins: { password: unknown; isEncrypted: boolean }[] = [];
  const server = new SMTPServer({
    ...certificates.server,
    authOptional: true,
    disableReverseLookup: true,
    onAuth: ({ password }, { secure }, done) => {
      logins.push({ password, isEncrypted: secure });
      done(null, { user: 'me' });
    },
    onRcptTo: ({ address }, _session, done) => {
      const responseCode = rejected.get(address);
      done(responseCode ? Object.assign(new Error('no'), { responseCode }) : undefined);
    },
    onData: async (stream, { envelope }, done) => {
      inbox.push({ to: envelope.rcptTo.map(({ address }) => address), mail: await text(stream) });
      done();
    },
    ...options,
  }).on('error', () => undefined);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => new Promise<void>((closed) => server.close(closed)));
  const { port } = server.server.address() as AddressInfo;
  const secrets = {
    find: () => success({ value: 'a-password', hosts: [], plain }),
    values: () => ['a-password'],
  };
  const mailer = new Mailer({ http: realHttpClient, secrets });
  const channel = {
    smtp: `${options.secure ? 'smtps' : 'smtp'}://me@127.0.0.1:${port}`,
    from: 'a@example.com',
    to: ['Bea <b@example.com>', 'c@example.com, d@example.com'],
    privateAddresses: true,
  };
  const send = (
    more: { secret?: string; smtp?: string; to?: string[] } = {},
    id = 'run/tell/0/1',
  ) => mailer.send({ ...channel, ...more }, { ...NOTE, id });
  const sendTo = (...to: string[]) => mailer.send(channel, { ...NOTE, id: 'run/tell/0/1', to });
  return { rejected, inbox, logins, port, send, sendTo };
}

it('a deferred recipient is a retryable failure, and the retry goes only to that one', async () => {
  const { rejected, inbox, send } = await mailWorld(NO_TLS);
  rejected.set('c@example.com', 450);
  const message = expect.stringContaining('2 of its recipients, but not for c@example.com: 450');
  const deferred = { error: { code: 'SERVICE_FAILED', retryable: true, message } };
  expect(await send()).toMatchObject(deferred);
  expect(await send()).toMatchObject(deferred);
  rejected.clear();
  expect(await Promise.all([send(), send()])).toEqual([OK, OK]);
  expect(inbox.map(({ to }) => to)).toEqual([
    ['b@example.com', 'd@example.com'],
    ['c@example.com'],
  ]);
  expect(inbox[1]?.mail).toContain('To: Bea <b@example.com>, c@example.com, d@example.com');
});

it('a refused recipient is a permanent failure once no other is deferred', async () => {
  const { rejected, inbox, send } = await mailWorld(NO_TLS);
  rejected.set('c@example.com', 550).set('d@example.com', 451);
  expect(await send()).toMatchObject({ error: { code: 'SERVICE_FAILED' } });
  rejected.delete('d@example.com');
  const message = expect.stringContaining('c@example.com: 550');
  expect(await send()).toMatchObject({
    error: { code: 'SERVICE_REFUSED', message, details: { isPartial: true } },
  });
  expect(inbox.map(({ to }) => to)).toEqual([['b@example.com'], ['d@example.com']]);
});

it.each(['"c@example.com"', 'c@example.com, <d@example.com> Dan'])(
  'a channel with the malformed recipient %s sends nothing',
  async (malformed) => {
    const { inbox, send } = await mailWorld(NO_TLS);
    expect(await send({ to: ['b@example.com', malformed] })).toMatchObject({
      error: { code: 'SERVICE_REFUSED', message: expect.stringContaining('is not an address') },
    });
    expect(inbox).toEqual([]);
  },
);

it('a retry that drops the deferred recipient succeeds without a second mail', async () => {
  const { rejected, inbox, sendTo } = await mailWorld(NO_TLS);
  rejected.set('c@example.com', 450);
  expect(await sendTo('b@example.com', 'c@example.com')).toMatchObject({ ok: false });
  expect(await sendTo('b@example.com')).toEqual(OK);
  expect(inbox.map(({ to }) => to)).toEqual([['b@example.com']]);
});

it('a password is sent without TLS only if its secret allows that', async () => {
  const strict = await mailWorld(NO_TLS);
  expect(await strict.send({ secret: 'mail' })).toMatchObject({
    error: { code: 'SERVICE_REFUSED', message: expect.stringContaining('`plain: true`') },
  });
  expect(strict.logins).toEqual([]);
  const lenient = await mailWorld(NO_TLS, true);
  expect(await lenient.send({ secret: 'mail' })).toEqual(OK);
  expect(lenient.logins).toEqual([{ password: 'a-password', isEncrypted: false }]);
});

it.each([false, true])('TLS to an IP address is verified (implicit: %s)', async (secure) => {
  const { logins, send } = await mailWorld({ secure });
  vi.stubEnv('SSL_CERT_FILE', '');
  expect(await send({ secret: 'mail' })).toMatchObject({ error: { code: 'SERVICE_FAILED' } });
  vi.stubEnv('SSL_CERT_FILE', certificates.caFile);
  expect(await send({ secret: 'mail' })).toEqual(OK);
  expect(logins).toEqual([{ password: 'a-password', isEncrypted: true }]);
});

it('a URL with the wrong scheme, or without the user of its secret, is a permanent failure', async () => {
  const { port, send } = await mailWorld();
  const refused = (text: string) => ({
    error: { code: 'SERVICE_REFUSED', message: expect.stringContaining(text) },
  });
  expect(await send({ smtp: `smtps://127.0.0.1:${port}` })).toMatchObject(refused('use smtp://'));
  const anonymous = { smtp: `smtp://127.0.0.1:${port}`, secret: 'mail' };
  expect(await send(anonymous)).toMatchObject(refused('needs a user'));
});

it('the Message-ID is valid whatever an actor’s key contains', async () => {
  const { inbox, send } = await mailWorld(NO_TLS);
  await send({}, 'cart/zoë@example.com#1/1');
  expect(inbox[0]?.mail).toMatch(/^Message-ID:\s+<[0-9a-f]{64}@skein>/m);
});

it('a server may take longer than ten seconds to confirm a mail', FULL, async () => {
  const { send } = await mailWorld({
    ...NO_TLS,
    onData: (stream, _session, done) =>
      void stream.resume().on('end', () => setTimeout(done, 12_000)),
  });
  expect(await send()).toEqual(OK);
});
