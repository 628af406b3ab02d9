/** A plan step sends notifications as mail to a real SMTP server, and a mail parser reads them. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import PostalMime, { type Email } from 'postal-mime';
import { SMTPServer } from 'smtp-server';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { Json } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { readEffects, type SkeinNode } from '../../../runtime/index.ts';
import { actionHash } from '../../../sandbox/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { decide, pendingApprovals, writePolicy } from '../../support/approver.ts';
import { NIGHTLY } from '../../support/tiers.ts';

const POLICY = `
permit (principal, action, resource);
@risk("medium")
permit (principal, action == Action::"notify.send", resource)
when { context.domains.contains("partner.test") };
forbid (principal, action == Action::"notify.send", resource)
when { context.recipients.contains("all@example.com") && context.attachments > 0 };`;

const inbox: { recipients: string[]; mail: Email }[] = [];
let isFull = false;
const server = new SMTPServer({
  authOptional: true,
  disableReverseLookup: true,
  disabledCommands: ['STARTTLS'],
  onRcptTo: (_address, _session, done) =>
    isFull ? done(Object.assign(new Error('try later'), { responseCode: 451 })) : done(),
  onData: async (stream, { envelope }, done) => {
    const mail = await PostalMime.parse(await buffer(stream));
    inbox.push({ recipients: envelope.rcptTo.map(({ address }) => address), mail });
    done();
  },
});
const folder = mkdtempSync(join(tmpdir(), 'skein-mail-'));
let node: SkeinNode;

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.server.address() as AddressInfo;
  const base = {
    smtp: `smtp://127.0.0.1:${port}`,
    from: 'skein@example.com',
    privateAddresses: true,
  };
  const notify = {
    mail: { ...base, to: ['ops@example.com'], allow: ['*@example.com', 'bea@partner.test'] },
    fixed: { ...base, to: ['Ops <ops@example.com>, dev@example.com'] },
    open: { ...base, to: [], allow: ['*'] },
    typo: { ...base, to: ['ops@example.com', 'nobody'] },
    hook: { url: `http://127.0.0.1:${port}/`, privateAddresses: true },
  };
  const options = { dataDir: join(folder, 'data'), policyFile: writePolicy(folder, POLICY) };
  node = valueIn(await startNode({ ...options, threads: 1, effects: { notify } }));
});
beforeEach(() => {
  inbox.length = 0;
  isFull = false;
});
afterAll(async () => {
  await node.close();
  await new Promise<void>((closed) => server.close(() => closed()));
  rmSync(folder, { recursive: true });
});

const send = (fields: Record<string, Json>) =>
  node.execute({
    target: {
      kind: 'plan',
      plan: {
        plan: 'tell',
        grants: { notify: { channels: ['mail', 'fixed', 'open', 'typo', 'hook'] } },
        steps: [{ id: 'tell', skill: 'notify', input: '${input}' }],
      },
    },
    input: { channel: 'mail', subject: 'late', text: 'order 7 is late', ...fields },
  });
const failed = (code: string, text: string) => ({
  error: { code, message: expect.stringContaining(text) },
});
const BYTES = Buffer.from(Array.from({ length: 256 }, (_, at) => at));
const contentOf = (at: number) =>
  Buffer.from(inbox[0]?.mail.attachments[at]?.content as ArrayBuffer);

it('a mail has a stable Message-ID, and its subject cannot inject headers', async () => {
  const outcome = await send({ subject: 'late\r\nBcc: eve@example.com' });
  expect(outcome).toMatchObject({ ok: true });
  const messageId = `<${outcome.runId}.tell.0.1@skein>`;
  const mail = { messageId, text: 'order 7 is late\n' };
  expect(inbox).toMatchObject([{ recipients: ['ops@example.com'], mail }]);
  expect(inbox[0]?.mail.bcc).toBeUndefined();
});

it('a temporary SMTP failure is retryable', async () => {
  isFull = true;
  expect(await send({})).toMatchObject({ error: { code: 'SERVICE_FAILED', retryable: true } });
});

it('a mail has recipients, HTML and attachments, and hides its blind copies', async () => {
  const outcome = await send({
    to: 'Müller, Zoë <zoe@example.com>',
    cc: ['a@example.com', 'b@example.com'],
    bcc: 'hidden@example.com',
    replyTo: 'customer@other.test',
    html: '<p>Größe <img src="cid:logo"></p>',
    attachments: [
      { name: 'logo.png', data: BYTES.toString('base64'), cid: 'logo' },
      { name: 'Übersicht "1".csv', text: 'a,b\r\n€,\n.\n' },
      { name: 'raw', data: BYTES.toString('base64').replace(/.{76}/g, '$&\n'), contentType: 'a/b' },
      { name: 'empty.txt', text: '' },
      { name: 'old.eml', text: 'Subject: old\r\n\r\nbody' },
    ],
  });
  expect(outcome).toMatchObject({ ok: true });
  const recipients = ['zoe', 'a', 'b', 'hidden'].map((name) => `${name}@example.com`);
  const mail = {
    to: [{ name: 'Müller, Zoë', address: 'zoe@example.com' }],
    cc: [{ address: 'a@example.com' }, { address: 'b@example.com' }],
    replyTo: [{ address: 'customer@other.test' }],
    text: expect.stringContaining('order 7 is late'),
    html: expect.stringContaining('<p>Größe <img src="cid:logo"></p>'),
    attachments: [
      { filename: 'logo.png', mimeType: 'image/png', contentId: '<logo>', related: true },
      { filename: 'Übersicht "1".csv', mimeType: 'text/csv' },
      { filename: 'raw', mimeType: 'a/b' },
      { filename: 'empty.txt' },
      { filename: 'old.eml', disposition: 'attachment' },
    ],
  };
  expect(inbox).toMatchObject([{ recipients, mail }]);
  expect(JSON.stringify(inbox[0]?.mail.headers)).not.toContain('hidden');
  const contents = [BYTES, Buffer.from('a,b\r\n€,\n.\n'), BYTES, Buffer.alloc(0)];
  expect([0, 1, 2, 3].map(contentOf)).toEqual(contents);
});

it.each([
  [{ cc: 'a@example.com' }, ['ops@example.com', 'a@example.com']],
  [{ to: [], bcc: 'a@example.com' }, ['a@example.com']],
  [{ channel: 'fixed', to: 'DEV@example.com', cc: '' }, ['DEV@example.com']],
  [{ channel: 'open', to: 'eve@other.test' }, ['eve@other.test']],
])('%j reaches %j', async (fields, recipients) => {
  expect(await send(fields)).toMatchObject({ ok: true });
  expect(inbox).toMatchObject([{ recipients }]);
});

it.each<[Record<string, Json>, string, string]>([
  [{ to: ['a@example.com', 'eve@other.test'] }, 'CAPABILITY_DENIED', 'mail to eve@other.test;'],
  [{ cc: 'eve@other.test' }, 'CAPABILITY_DENIED', 'eve@other.test'],
  [{ bcc: '"a@example.com" <eve@other.test>' }, 'CAPABILITY_DENIED', 'eve@other.test'],
  [{ channel: 'fixed', to: 'a@example.com' }, 'CAPABILITY_DENIED', 'a@example.com'],
  [{ to: 'ALL@example.com', attachments: [{ name: 'a', text: '' }] }, 'POLICY_DENIED', 'notify'],
  [{ channel: 'open' }, 'SERVICE_REFUSED', 'no recipient'],
  [{ channel: 'typo' }, 'SERVICE_REFUSED', '"nobody" in its `from` or `to`'],
  [{ to: '' }, 'SERVICE_REFUSED', 'no recipient'],
  [{ channel: 'hook', cc: [], html: '<p>' }, 'SERVICE_REFUSED', 'only a mail channel takes `html`'],
  [{ to: 'a@example.com, b@example.com' }, 'HOST_CALL_INVALID', '/to: found'],
  [{ attachments: [{ name: 'a' }] }, 'HOST_CALL_INVALID', 'either `text` or `data`'],
  [{ attachments: [{ name: 'a', data: 'not base64' }] }, 'HOST_CALL_INVALID', 'not valid base64'],
  [{ attachments: [{ name: '../a', text: '' }] }, 'HOST_CALL_INVALID', 'without a folder'],
  [
    { attachments: [{ name: 'a', text: '', contentType: 'a/b\r\nBcc: e@other.test' }] },
    'HOST_CALL_INVALID',
    'a media type',
  ],
  [
    { attachments: [{ name: 'a', text: 'é', contentType: 'text/csv; charset=latin1' }] },
    'HOST_CALL_INVALID',
    'sent as UTF-8',
  ],
])('%j fails with %s, and nobody receives it', async (fields, code, text) => {
  expect(await send(fields)).toMatchObject(failed(code, text));
  expect(inbox).toEqual([]);
});

it.each([
  ['to: [], allow: [example.com]', '/notify/mail/allow/0', '*@example.com'],
  ['to: [], alow: []', '/notify/mail/alow', 'expected allow'],
  ['allow: []', '/notify/mail', 'the field to'],
])('a channel with %s is refused at %s', async (fields, pointer, text) => {
  const file = join(folder, 'effects.yaml');
  writeFileSync(
    file,
    `notify: { mail: { smtp: 'smtp://localhost', from: a@example.com, ${fields} } }`,
  );
  const { error } = failed('CONFIG_INVALID', text);
  expect(await readEffects(file)).toMatchObject({ error: { ...error, details: { pointer } } });
});

it('an approver sees a large attachment by its hash, and the mail is sent after the vote', async () => {
  const bytes = Buffer.alloc(200_000, BYTES);
  const short = { name: 'note.txt', text: 'hello' };
  const attachments = [{ name: 'a.pdf', data: bytes.toString('base64') }, short];
  const outcome = send({ to: 'bea@partner.test', attachments });
  const [pending] = await pendingApprovals(node);
  const shown = valueIn(await node.approvals.show(pending?.approval ?? ''));
  const summary = { name: 'a.pdf', bytes: 200_000, sha256: hash('sha256', bytes) };
  expect(shown.args).toMatchObject([{ to: 'bea@partner.test', attachments: [summary, short] }]);
  expect(actionHash({ name: shown.call, args: shown.args }, shown.request.principal)).toBe(
    shown.actionHash,
  );
  expect(inbox).toEqual([]);
  await decide(node, shown.approval, 'approve');
  expect(await outcome).toMatchObject({ ok: true });
  expect(contentOf(0).equals(bytes)).toBe(true);
});

it.each<[Record<string, Json>, string]>([
  [{ cc: 'eve@other.test' }, 'CAPABILITY_DENIED'],
  [{ channel: 'hook' }, 'SERVICE_REFUSED'],
])('nobody is asked to approve a mail with %j', async (fields, code) => {
  const asked = valueIn(await node.approvals.list()).length;
  expect(await send({ to: 'bea@partner.test', ...fields })).toMatchObject({ error: { code } });
  expect(valueIn(await node.approvals.list())).toHaveLength(asked);
  expect(inbox).toEqual([]);
});

it('an attachment of 23 MiB arrives whole', { ...NIGHTLY, timeout: 180_000 }, async () => {
  const bytes = Buffer.alloc(23 * 1024 * 1024, BYTES);
  const attachments = [{ name: 'a.bin', data: bytes.toString('base64') }];
  const { ok, error } = await send({ attachments });
  expect({ ok, error }).toEqual({ ok: true });
  expect(contentOf(0).equals(bytes)).toBe(true);
});
