/**
 * `npm run drill -- notifications --crashes 200`: Kills a node at random while it sends signed
 * webhooks. The receiver rejects some requests, accepts some without responding, and deduplicates
 * by webhook ID. Exits with 1 unless every started notification arrives exactly once.
 */
import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ControlClient } from '../../api/index.ts';
import type { RunEvent } from '../../runs/history/events.ts';
import { finished, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const { values } = parseArgs({
  options: {
    crashes: { type: 'string', default: '20' },
    notes: { type: 'string', default: '5' },
  },
});
const [crashes, notes] = [Number(values.crashes), Number(values.notes)];
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const pause = (ms: number) => new Promise((due) => setTimeout(due, ms));
const KEY = Buffer.from('a key of twenty-four byte');

/** The subject of each notification, by webhook ID. */
const seen = new Map<string, string>();
let [requests, forged] = [0, 0];
const receiver = createServer(async (request, response) => {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk as Buffer);
  const body = Buffer.concat(chunks).toString();
  const id = String(request.headers['webhook-id']);
  const signed = `${id}.${request.headers['webhook-timestamp']}.${body}`;
  const expected = `v1,${createHmac('sha256', KEY).update(signed).digest('base64')}`;
  requests++;
  if (request.headers['webhook-signature'] !== expected) forged++;
  const fate = Math.random();
  if (fate < 0.15) return void response.writeHead(503).end();
  seen.set(id, (JSON.parse(body) as { readonly subject: string }).subject);
  // The notification is accepted, but the response is lost.
  if (fate < 0.3) return void request.socket.destroy();
  response.end();
});
await new Promise<void>((ready) => receiver.listen(0, '127.0.0.1', ready));
const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;

const folder = mkdtempSync(join(tmpdir(), 'skein-notifications-'));
const dataDir = join(folder, 'data');
const effects = join(folder, 'effects.yaml');
const channel = { url, sign: 'hook', privateAddresses: true, perMinute: 100_000 };
writeFileSync(effects, JSON.stringify({ notify: { ops: channel } }));
process.env.SKEIN_SECRET_HOOK = `whsec_${KEY.toString('base64')}`;
const client = new ControlClient(dataDir);
const started = new Set<string>();
/** The error codes that a killed node causes. */
const CRASH_CODES: ReadonlySet<string> = new Set(['RUN_INTERRUPTED', 'NODE_UNREACHABLE']);

const start = async () => {
  const up = startSkein(['up', '--threads', '1', '--effects', effects], dataDir);
  const ended = finished(up);
  await until('the node responds', async () => (await client.get('/v1/status')).ok, 60_000);
  return { up, ended };
};
const notify = (subject: string): void => {
  const input = { channel: 'ops', subject, text: 'a note' };
  const retry = { attempts: 10, minMs: 20, maxMs: 200 };
  const steps = [{ id: 'tell', skill: 'notify', input, retry }];
  const plan = { plan: 'tell', steps, grants: { notify: { channels: ['ops'] } } };
  const onEvent = (event: RunEvent): void => {
    // The run is now durable, so its notification must not be lost.
    if (event.type === 'run.started') started.add(subject);
  };
  void client.run({ target: { kind: 'plan', plan } }, onEvent).then((answer) => {
    const error = answer.ok
      ? answer.value.outcome.ok
        ? undefined
        : answer.value.outcome.error
      : answer.error;
    if (error && !CRASH_CODES.has(error.code)) print(`${subject}: ${error.code}: ${error.message}`);
  });
};

for (let crash = 1; crash <= crashes; crash++) {
  const { up, ended } = await start();
  for (let note = 0; note < notes; note++) notify(`${crash}/${note}`);
  await pause(Math.random() * 2_500);
  up.kill('SIGKILL');
  await ended;
  if (crash % 10 === 0)
    print(
      `${String(crash).padStart(4)} crashes: ${started.size} notifications started, ${seen.size} received`,
    );
}
const { up, ended } = await start();
const received = () => new Set(seen.values());
await until(
  'all notifications have arrived',
  () => [...started].every((note) => received().has(note)),
  120_000,
).catch(() => undefined);
await pause(2_000);
up.kill('SIGINT');
await ended;
receiver.close();
rmSync(folder, { recursive: true, force: true });
const lost = [...started].filter((note) => !received().has(note)).length;
const doubled = seen.size - received().size;
print(
  `${crashes} crashes, ${started.size} notifications started, ${requests} requests: ${lost} lost, ${doubled} duplicated`,
);
if (forged > 0) print(`${forged} signatures were invalid`);
process.exit(lost + doubled + forged === 0 ? 0 : 1);
