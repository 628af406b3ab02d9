/**
 * `npm run drill -- alerts`: Checks alert delivery to a real SMTP server. A group of three nodes
 * reports failing runs and a frozen node. Prints each email and its delay, and exits with 1 if one
 * takes more than a minute.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SMTPServer } from 'smtp-server';
import { ControlClient } from '../../api/index.ts';
import type { GroupStatus } from '../../ops/groups/group-operator.ts';
import { refusingHost } from '../support/own-addresses.ts';
import { startSkeinGroup } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const MINUTE_MS = 60_000;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const inbox: string[] = [];
const server = new SMTPServer({
  authOptional: true,
  disabledCommands: ['STARTTLS'],
  onData: async (stream, _session, done) => {
    const chunks: Buffer[] = [];
    for await (const chunk of stream) chunks.push(chunk as Buffer);
    inbox.push(Buffer.concat(chunks).toString());
    done();
  },
});
await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
const folder = mkdtempSync(join(tmpdir(), 'skein-alerts-'));
const effects = join(folder, 'effects.yaml');
const { port } = server.server.address() as AddressInfo;
const mail = { from: 'skein@example.com', to: ['ops@example.com'], privateAddresses: true };
writeFileSync(
  effects,
  JSON.stringify({ notify: { ops: { ...mail, smtp: `smtp://127.0.0.1:${port}` } } }),
);
const dataDir = join(folder, 'data');
const { up, ended } = await startSkeinGroup(dataDir, ['--effects', effects, '--alerts-to', 'ops']);
const client = new ControlClient(dataDir);

let hasPassed = true;
/** Waits for a matching email, and prints it with its delay. */
async function expectMail(cause: string, about: RegExp): Promise<void> {
  const startMs = performance.now();
  const found = () => inbox.find((each) => about.test(each.replace(/=\r\n/g, '')));
  const email = await until(cause, found, 2 * MINUTE_MS).catch(() => undefined);
  const tookMs = performance.now() - startMs;
  hasPassed &&= email !== undefined && tookMs < MINUTE_MS;
  print(`${cause}: ${email ? `email after ${(tookMs / 1_000).toFixed(1)} s` : 'no email'}\n`);
  if (email) print(email.split('\r\n').slice(0, 16).join('\n').replace(/^/gm, '    '));
}

const broken = { plan: 'broken', steps: [{ id: 'a', skill: 'hello', input: { name: 1 } }] };
const unreachable = {
  plan: 'too slow',
  steps: [{ id: 'a', skill: 'http_call', input: { url: `http://${await refusingHost()}/` } }],
};
// Invalid input is the caller's error, so it must not raise an alert.
await client.run({ target: { kind: 'plan', plan: broken } }, () => undefined);
for (let run = 0; run < 10; run++)
  await client.run({ target: { kind: 'plan', plan: unreachable } }, () => undefined);
await expectMail('ten runs failed', /runs failed in the last (minute|five minutes)/);

const status = await client.get<GroupStatus>('/v1/status');
const nodes = status.ok
  ? status.value.nodes.toSorted((a, b) => ((a.node ?? '') < (b.node ?? '') ? -1 : 1))
  : [];
const frozen = nodes.at(-1);
// The supervisor eventually replaces the frozen node.
if (frozen?.pid) process.kill(frozen.pid, 'SIGSTOP');
await expectMail(`${frozen?.name} is frozen`, new RegExp(`${frozen?.name} is unreachable`));

up.kill('SIGINT');
await ended;
await new Promise<void>((closed) => server.close(() => closed()));
rmSync(folder, { recursive: true, force: true });
process.exit(hasPassed ? 0 : 1);
