/**
 * `npm run drill -- notifications --crashes 200`: a node sends notes to a signed webhook and is killed with `kill -9` at random moments, 200 times. The
 * receiver refuses some, takes some without an answer, and removes repeats by their name. Ends with 1 unless it saw each note that was begun once.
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
const say = (line: string): void => void process.stdout.write(`${line}\n`);
const pause = (ms: number) => new Promise((due) => setTimeout(due, ms));
const KEY = Buffer.from('a key of twenty-four byte');

/** By name: the note that it stands for. What comes again under a name is the same note. */
const seen = new Map<string, string>();
let [requests, forged] = [0, 0];
const receiver = createServer(async (request, response) => {
  const chunks: Buffer[] = [];
  for await (const chunk of request) chunks.push(chunk as Buffer);
  const body = Buffer.concat(chunks).toString();
  const id = String(request.headers['webhook-id']);
  const said = `${id}.${request.headers['webhook-timestamp']}.${body}`;
  const expected = `v1,${createHmac('sha256', KEY).update(said).digest('base64')}`;
  requests++;
  if (request.headers['webhook-signature'] !== expected) forged++;
  const fate = Math.random();
  if (fate < 0.15) return void response.writeHead(503).end();
  seen.set(id, (JSON.parse(body) as { readonly subject: string }).subject);
  // It has taken the note, and nobody hears of that.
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
const begun = new Set<string>();
/** Its node was killed. */
const CUT: ReadonlySet<string> = new Set(['RUN_INTERRUPTED', 'NODE_UNREACHABLE']);

const start = async () => {
  const up = startSkein(['up', '--threads', '1', '--effects', effects], dataDir);
  const ended = finished(up);
  await until('the node answers', async () => (await client.get('/v1/status')).ok, 60_000);
  return { up, ended };
};
const tell = (subject: string): void => {
  const input = { channel: 'ops', subject, text: 'a note' };
  const retry = { attempts: 10, minMs: 20, maxMs: 200 };
  const steps = [{ id: 'tell', skill: 'notify', input, retry }];
  const plan = { plan: 'tell', steps, grants: { notify: { channels: ['ops'] } } };
  const hear = (event: RunEvent): void => {
    // It is on the disk: from now on it may not be lost.
    if (event.type === 'run.started') begun.add(subject);
  };
  void client.run({ target: { kind: 'plan', plan } }, hear).then((answer) => {
    const error = answer.ok
      ? answer.value.outcome.ok
        ? undefined
        : answer.value.outcome.error
      : answer.error;
    if (error && !CUT.has(error.code)) say(`${subject}: ${error.code}: ${error.message}`);
  });
};

for (let crash = 1; crash <= crashes; crash++) {
  const { up, ended } = await start();
  for (let note = 0; note < notes; note++) tell(`${crash}/${note}`);
  await pause(Math.random() * 2_500);
  up.kill('SIGKILL');
  await ended;
  if (crash % 10 === 0)
    say(`${String(crash).padStart(4)} crashes: ${begun.size} notes were begun, ${seen.size} seen`);
}
const { up, ended } = await start();
const told = () => new Set(seen.values());
await until('all have arrived', () => [...begun].every((note) => told().has(note)), 120_000).catch(
  () => undefined,
);
await pause(2_000);
up.kill('SIGINT');
await ended;
receiver.close();
rmSync(folder, { recursive: true, force: true });
const lost = [...begun].filter((note) => !told().has(note)).length;
const doubled = seen.size - told().size;
say(
  `${crashes} crashes, ${begun.size} notes begun, ${requests} requests: ${lost} lost, ${doubled} seen twice`,
);
if (forged > 0) say(`${forged} signatures were wrong`);
process.exit(lost + doubled + forged === 0 ? 0 : 1);
