/** A plan step sends notifications as mail to a real SMTP server. */
import type { AddressInfo } from 'node:net';
import { SMTPServer } from 'smtp-server';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { SkeinNode } from '../../../runtime/index.ts';
import { startNode } from '../../../start.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const inbox: string[] = [];
let isFull = false;
const server = new SMTPServer({
  authOptional: true,
  disabledCommands: ['STARTTLS'],
  onRcptTo: (_address, _session, done) =>
    isFull ? done(Object.assign(new Error('try later'), { responseCode: 451 })) : done(),
  onData: async (stream, _session, done) => {
    const chunks: Buffer[] = [];
    for await (const chunk of stream) chunks.push(chunk as Buffer);
    inbox.push(Buffer.concat(chunks).toString());
    done();
  },
});
let node: SkeinNode;

beforeAll(async () => {
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  const { port } = server.server.address() as AddressInfo;
  const mail = { from: 'skein@example.com', to: ['ops@example.com'], privateAddresses: true };
  const notify = { mail: { ...mail, smtp: `smtp://127.0.0.1:${port}` } };
  node = valueIn(await startNode({ dataDir: 'memory', threads: 1, effects: { notify } }));
});
afterAll(async () => {
  await node.close();
  await new Promise<void>((closed) => server.close(() => closed()));
});

const send = (subject: string) =>
  node.execute({
    target: {
      kind: 'plan',
      plan: {
        plan: 'tell',
        grants: { notify: { channels: ['mail'] } },
        steps: [
          {
            id: 'tell',
            skill: 'notify',
            input: { channel: 'mail', subject, text: 'order 7 is late' },
          },
        ],
      },
    },
  });

it('a mail has a stable Message-ID, and its subject cannot inject headers', async () => {
  const outcome = await send('late\r\nBcc: eve@example.com');
  expect(outcome).toMatchObject({ ok: true });
  const [mail = ''] = inbox;
  const [head = ''] = mail.split('\r\n\r\n');
  expect(head).toContain(`Message-ID: <${outcome.runId}.tell.0.1@skein>`);
  expect(head).not.toMatch(/^Bcc:/im);
  expect(mail).toContain('order 7 is late');
});

it('a temporary SMTP failure is retryable', async () => {
  isFull = true;
  expect(await send('late')).toMatchObject({ error: { code: 'SERVICE_FAILED', retryable: true } });
});
