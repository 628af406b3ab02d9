/**
 * Reports and diagnostics contain counts of what happened on a node, and none of the node's input
 * data.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { preAuthentication } from '../../skills/index.ts';
import { isSignedBy } from '../../transport/index.ts';
import { refusingHost } from '../support/own-addresses.ts';
import { handlerOf } from '../support/sandbox.ts';
import { dataDir, skein, startSkeinUp, type Up } from '../support/skein-command.ts';
import { skillFolders } from '../support/skill-folder.ts';

const CANARY = 'canary7f3a';
const [folder, skills] = [dataDir(), skillFolders()];
const data = join(folder.path, CANARY);
let node: Up;
const received: string[] = [];
const helper = createServer(async (request, response) => {
  received.push(await text(request));
  response.end();
});

beforeAll(async () => {
  await new Promise<void>((listens) => helper.listen(0, '127.0.0.1', listens));
  node = await startSkeinUp(data, ['--threads', '1']);
  const loud = skills.make(
    { name: CANARY, input: true, output: true },
    { 'index.js': handlerOf('ctx.log.error(input.name); throw new Error(input.name);') },
  );
  const input = ['--input', JSON.stringify({ name: CANARY }), '--tenant', CANARY];
  writeFileSync(join(data, 'peers.yaml'), `${CANARY}: [`);
  await skein(['run', 'hello', ...input], data);
  writeFileSync(join(data, 'peers.yaml'), 'name: sound');
  await skein(['peers', 'init', CANARY], data);
  for (const target of ['hello', loud]) await skein(['run', target, '--yes', ...input], data);
  await skein(
    ['run', 'http_call', '--input', `{"url":"https://${await refusingHost()}/${CANARY}"}`],
    data,
  );
  await skein(['run', 'hello', '--input', '{"name":7}'], data);
  await skein(['accounts', 'deposit', `tenant:${CANARY}`, '700'], data);
  await skein(['halt', '--all', '--reason', CANARY, '--by', CANARY], data);
});
afterAll(async () => {
  node.up.kill('SIGINT');
  await node.ended;
  helper.close();
  folder.remove();
  skills.remove();
});

it('builds a transparency report from runs, the audit log and accounts', async () => {
  const { stdout, code } = await skein(['report'], data);
  expect(code).toBe(0);
  for (const line of ['succeeded: 1', 'with SKILL_THREW: 1', 'halt.ordered: 1', 'tenant: 700'])
    expect(stdout).toContain(`- ${line}\n`);
  const countsOf = (lines: RegExp) => [...stdout.matchAll(lines)].map(([, count]) => Number(count));
  const outcomes = countsOf(/^- (?:succeeded|with \w+): (\d+)$/gm);
  expect(countsOf(/^- ended: (\d+)$/gm)).toEqual([outcomes.reduce((all, each) => all + each)]);
  expect(stdout).toMatch(/^ {4}[0-9a-f]{64}$/m);
  expect(stdout).not.toContain(CANARY);
});

it('sends diagnostics only with consent, signed, exactly as shown, and without input data', async () => {
  const send = [
    'diagnose',
    '--send',
    `http://127.0.0.1:${(helper.address() as AddressInfo).port}/in`,
  ];
  expect([(await skein(send, data)).code, received]).toEqual([1, []]);
  const { stdout, code } = await skein([...send, '--yes'], data);
  const { payload, payloadType, signatures } = JSON.parse(received[0] ?? '');
  const [shown, bytes] = [JSON.parse(stdout), Buffer.from(payload, 'base64')];
  expect([code, JSON.parse(bytes.toString())]).toEqual([0, shown]);
  const [key, sig] = [
    Buffer.from(shown.key, 'base64url'),
    Buffer.from(signatures[0].sig, 'base64'),
  ];
  expect(isSignedBy(key, preAuthentication(payloadType, bytes), sig)).toBe(true);
  expect(shown).toMatchObject({
    nodes: [{ halts: 1 }],
    runsOfLastDay: { OK: 1, SKILL_THREW: 1 },
    warningsOfLastDay: { 'run failed: SKILL_THREW': 1, 'of a skill or an actor': 1 },
  });
  expect((await skein(['logs'], data)).stdout).toContain(CANARY);
  expect(stdout).not.toContain(CANARY);
});

it.each([
  [['report', '--data', join(folder.path, 'none')], 'FILE_UNREADABLE'],
  [['report', '--since', '9999-01-01'], 'ARGUMENT_INVALID'],
  [['report', '--since', '2026-02-30'], 'Expected a duration'],
  [
    ['diagnose', '--yes', '--send', `http://me:${CANARY}@${await refusingHost()}/`],
    'a URL with credentials',
  ],
])('refuses %j', async (args, why) => {
  const { code, stdout, stderr } = await skein(args, data);
  expect([code === 0, stdout]).toEqual([false, '']);
  expect(stderr.replace(/\s+/g, ' ')).toContain(why);
  expect(stderr).not.toContain(CANARY);
});

it('collects diagnostics when the key and journal are damaged, and refuses a report without a journal', async () => {
  const broken = join(folder.path, 'broken');
  expect((await skein(['run', 'hello', '--input', '{"name":"Ada"}'], broken)).code).toBe(0);
  expect((await skein(['report'], broken)).stdout).toContain('- succeeded: 1\n');
  for (const file of ['node.key', 'journal.db'])
    writeFileSync(join(broken, file), 'x'.repeat(9_000));
  const { code, stdout } = await skein(['diagnose'], broken);
  expect([code, JSON.parse(stdout)]).toMatchObject([
    0,
    { key: 'NODE_KEY_UNUSABLE', nodes: [{ journal: 'JOURNAL_CORRUPT' }] },
  ]);
  rmSync(join(broken, 'journal.db'));
  expect((await skein(['report'], broken)).stderr).toContain('FILE_UNREADABLE');
});
