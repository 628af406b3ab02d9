/**
 * A run receipt is a signed record of a run. A third party can verify it with one script or with
 * openssl, and is told what was changed.
 */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describeReceipt, verifyReceipt } from '../../../bin/verify-receipt.mjs';
import { seededRandom } from '../../../chaos/environment/index.ts';
import type { RunId } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { packageFile, runProgram } from '../../../host/index.ts';
import type { RunRecording } from '../../../runs/history/recording.ts';
import type { Receipt, SkeinNode } from '../../../runtime/index.ts';
import { keyText, newSeed, nodeKeyOf } from '../../../transport/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { startTestNats } from '../../support/nats.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-receipts-'));
const start = async () =>
  valueIn(
    await startNode({
      dataDir: join(folder, 'data'),
      threads: 1,
      warmHosts: 0,
      log: { level: 'silent', format: 'json' },
    }),
  );
const plan = {
  plan: 'greet two',
  steps: [
    { id: 'one', skill: 'hello', input: { name: 'Ada' }, verify: { replicas: 2, quorum: 2 } },
    { id: 'two', skill: 'hello', input: { name: '${steps.one.greeting}' } },
  ],
};

let node: SkeinNode;
let run: RunId;
let receipt: Receipt;
let record: RunRecording;
beforeAll(async () => {
  node = await start();
  ({ runId: run } = await node.execute({ target: { kind: 'plan', plan } }));
  receipt = valueIn(await node.query({ kind: 'receipt', run }));
  record = valueIn(await node.query({ kind: 'recording', run }));
});
const open: (() => Promise<unknown>)[] = [];
afterAll(async () => {
  for (const close of open.reverse()) await close();
  await node?.close();
  rmSync(folder, { recursive: true });
});

it('records the calls, the node that made them, and the verifications', () => {
  const { predicate, logSize } = verifyReceipt(receipt, { record, key: node.id });
  expect(predicate).toMatchObject({
    run,
    outcome: 'OK',
    plan: 'greet two',
    node: { id: node.id },
    calls: [
      { step: 'one', skill: 'hello@1.0.0', outcome: 'OK', by: node.id },
      { step: 'two', skill: 'hello@1.0.0', outcome: 'OK' },
    ],
    verified: [{ step: 'one', agreeing: 2, replicas: 2, by: [node.id] }],
  });
  expect(logSize).toBe(1);
  const names = ['plan', 'input', 'policy', 'record'];
  expect(Object.keys(predicate.hashes).sort()).toEqual(names.sort());
  expect(JSON.stringify(predicate)).not.toContain('Ada');
});

it('is verified by a standalone script in an otherwise empty folder', async () => {
  const alone = join(folder, 'alone');
  cpSync(packageFile('bin/verify-receipt.mjs'), join(alone, 'verify-receipt.mjs'));
  const write = (name: string, value: object) =>
    writeFileSync(join(alone, name), JSON.stringify(value));
  write('good.receipt', receipt);
  write('run.json', record);
  write('bad.receipt', { ...receipt, payload: `${receipt.payload.slice(0, -8)}AAAAAAAA` });
  const check = (...args: readonly string[]) =>
    runProgram({
      file: process.execPath,
      args: ['verify-receipt.mjs', ...args],
      cwd: alone,
      timeoutMs: 60_000,
    });
  const good = await check('good.receipt', '--run', 'run.json');
  expect(good).toMatchObject({
    exitCode: 0,
    output: expect.stringContaining('matches the exported run'),
  });
  expect(good.output).toMatch(/^The receipt is valid\.$[\s\S]*the signer's transparency log/m);
  expect(good.output.split('\n').filter((line) => line.length > 80)).toEqual([]);
  expect((await check('bad.receipt')).exitCode).not.toBe(0);
  expect((await check('none.receipt')).exitCode).toBe(2);
});

it('is verified by openssl', async () => {
  const payload = Buffer.from(receipt.payload, 'base64');
  const { publicKey } = JSON.parse(payload.toString()).predicate.node;
  const head = `DSSEv1 ${receipt.payloadType.length} ${receipt.payloadType} ${payload.length} `;
  const der = Buffer.from('302a300506032b6570032100', 'hex');
  const files = {
    signed: Buffer.concat([Buffer.from(head), payload]),
    signature: Buffer.from(receipt.signatures[0]?.sig ?? '', 'base64'),
    'key.der': Buffer.concat([der, Buffer.from(publicKey, 'base64url')]),
  };
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(folder, name), bytes);
  const args =
    'pkeyutl -verify -pubin -keyform DER -inkey key.der -rawin -in signed -sigfile signature';
  const run = { file: 'openssl', args: args.split(' '), cwd: folder, timeoutMs: 60_000 };
  expect((await runProgram(run)).output).toContain('Signature Verified Successfully');
  writeFileSync(join(folder, 'signed'), `${head}${payload.toString().replace('"OK"', '"NO"')}`);
  expect((await runProgram(run)).exitCode).not.toBe(0);
});

it('is rejected after any single character is changed', () => {
  const random = seededRandom('changes');
  const text = JSON.stringify(receipt);
  let refused = 0;
  for (let tries = 0; tries < 2_000; tries++) {
    const at = Math.floor(random.next() * text.length);
    const other = String.fromCharCode(33 + Math.floor(random.next() * 94));
    const changed = `${text.slice(0, at)}${other}${text.slice(at + 1)}`;
    if (changed === text) continue;
    expect(() => verifyReceipt(JSON.parse(changed)), `${at}: ${other}`).toThrow();
    refused++;
  }
  expect(refused).toBeGreaterThan(1_900);
});

it('names the part in which an exported run differs', () => {
  const [first, second] = record.calls;
  if (!first || !second) throw new Error('expected two calls');
  const withCall = (changes: object) => ({ ...record, calls: [{ ...first, ...changes }, second] });
  const others = {
    'the input of the exported run': { ...record, input: { name: 'Eve' } },
    'the plan of the exported run': { ...record, plan: { ...record.plan, plan: 'another' } },
    'the policy of the exported run': { ...record, terms: { ...record.terms, ceilings: [{}] } },
    'the output of one\\[0\\]': withCall({ result: { ok: true, value: { greeting: 'Hi' } } }),
    'the input of one\\[0\\]': withCall({ input: { ok: true, value: { name: 'Eve' } } }),
    'the skill hello': {
      ...record,
      skills: record.skills.map((skill) => ({ ...skill, source: 'export default () => 1;' })),
    },
    'the exported run is a different run': { ...record, runId: 'run-0' },
    'in its outcome': { ...record, outcome: { ...record.outcome, value: 'all is paid' } },
    'its approvals and signals': {
      ...record,
      waited: [{ ...first, result: { ok: true, value: 'send' } }],
    },
    'or an extra call': { ...record, calls: [...record.calls, { ...second, attempt: 2 }] },
    'or the exported run is missing': { ...record, skills: undefined },
  };
  for (const [what, changed] of Object.entries(others))
    expect(() => verifyReceipt(receipt, { record: changed })).toThrow(new RegExp(what));
  for (const key of ['n-other', ''])
    expect(() => verifyReceipt(receipt, { key })).toThrow(/signed by a different node/);
  expect(() => verifyReceipt(receipt, { record: null })).toThrow();
});

it('exists for a failed run and for its failed step', async () => {
  const steps = [
    { id: 'good', skill: 'hello', input: { name: 'Ada' } },
    { id: 'bad', skill: 'file_parse', input: { name: 'a.pdf', text: 'x' }, needs: ['good'] },
  ];
  const failed = await node.execute({ target: { kind: 'plan', plan: { plan: 'half', steps } } });
  const asked = { kind: 'receipt', run: failed.runId } as const;
  const { predicate } = verifyReceipt(valueIn(await node.query(asked)), {
    record: valueIn(await node.query({ kind: 'recording', run: failed.runId })),
  });
  expect(predicate).toMatchObject({ outcome: 'SKILL_THREW', calls: [{ step: 'good' }, {}] });
  const bad = verifyReceipt(valueIn(await node.query({ ...asked, step: 'bad' })));
  expect(bad.predicate.calls).toMatchObject([{ step: 'bad', outcome: 'SKILL_THREW' }]);
});

it('is identical on every request, and exists for a single step', async () => {
  const step = valueIn(await node.query({ kind: 'receipt', run, step: 'two' }));
  expect(verifyReceipt(step)).toMatchObject({
    predicate: { calls: [{ step: 'two' }] },
    logSize: 4,
  });
  await node.close();
  node = await start();
  const again = valueIn(await node.query({ kind: 'receipt', run }));
  expect(again.payload).toBe(receipt.payload);
  expect(verifyReceipt(again).logSize).toBe(4);
  expect(codeIn(await node.query({ kind: 'receipt', run, step: 'three' }))).toBe(
    'ARGUMENT_INVALID',
  );
  expect(codeIn(await node.query({ kind: 'receipt', run: 'run-0000000000000000' }))).toBe(
    'RUN_NOT_FOUND',
  );
});

it('states the CPU time of a failed call that the plan tolerates', async () => {
  const input = { name: 'a.pdf', text: 'x' };
  const steps = [{ id: 'bad', skill: 'file_parse', input, mayFail: true }];
  const target = { kind: 'plan', plan: { plan: 'tolerant', steps } } as const;
  // The first call in a sandbox host can fit into the time that is allowed for loading the module.
  await node.execute({ target });
  const { runId, usage } = await node.execute({ target });
  const { predicate } = verifyReceipt(valueIn(await node.query({ kind: 'receipt', run: runId })));
  expect(usage.cpuMs).toBeGreaterThan(0);
  expect(predicate.calls).toMatchObject([{ outcome: 'SKILL_THREW', cpuMs: usage.cpuMs }]);
});

withNats.it(
  'is witnessed by the other nodes of a cluster, which refuse to cosign a forked log',
  NIGHTLY,
  async () => {
    const startMember = async (name: string, from?: SkeinNode) => {
      const member = valueIn(
        await startNode({
          dataDir: join(folder, name),
          threads: 1,
          warmHosts: 0,
          log: { level: 'silent', format: 'json' },
          cluster: from ? { join: valueIn(from.invite(name)) } : { name: 'seen' },
        }),
      );
      open.push(member.close);
      return member;
    };
    const first = await startMember('first');
    const second = await startMember('second', first);
    await until('both nodes are members', () =>
      [first, second].every((each) => each.facts().members.length > 1),
    );
    const receiptOf = async (): Promise<Receipt> => {
      const { runId } = await first.execute({ target: { kind: 'plan', plan } });
      return valueIn(await first.query({ kind: 'receipt', run: runId }));
    };
    for (const size of [1, 2, 3]) {
      const seen = await receiptOf();
      expect(verifyReceipt(seen)).toMatchObject({ logSize: size, seenBy: [second.id] });
      const witnesses = [keyText(nodeKeyOf(newSeed(seededRandom('another'))).publicKey)];
      expect(() => verifyReceipt({ ...seen, witnesses })).toThrow(/did not sign/);
      expect(() => verifyReceipt({ ...seen, witnesses: [] })).toThrow(
        /do not match the listed witnesses/,
      );
    }
    // The node starts a new log under the same name. It is first shorter than the witnessed log,
    // then as long.
    rmSync(join(folder, 'first', 'receipts'), { recursive: true });
    for (const size of [1, 2, 3, 4]) {
      const unseen = await receiptOf();
      expect(unseen.lacks).toContain('no other node cosigned');
      expect(verifyReceipt(unseen)).toMatchObject({ logSize: size, seenBy: [] });
    }
  },
);

withNats.it(
  'is signed by the executing node while it is reachable, and otherwise says that it is not',
  async () => {
    const nats = await startTestNats();
    open.push(nats.close);
    const startMember = async (name: string, from?: SkeinNode) => {
      const cluster = from ? { join: valueIn(from.invite(name)) } : { natsUrl: nats.url };
      const member = valueIn(
        await startNode({ dataDir: join(folder, name), threads: 1, warmHosts: 0, cluster }),
      );
      open.push(member.close);
      return member;
    };
    const executor = await startMember('executor');
    const { runId } = await executor.execute({ target: { kind: 'plan', plan } });
    const query = { kind: 'receipt', run: runId } as const;
    const original = valueIn(await executor.query(query));
    const owner = await startMember('owner', executor);
    await until('both nodes are members', () => owner.facts().members.length > 1);
    valueIn(await executor.drain({ timeoutMs: 20_000 }));
    await until(
      'the other node owns every run',
      () => owner.facts().partitions?.owned.length === 64,
    );
    for (const asked of [executor, owner])
      expect(valueIn(await asked.query(query)).payload).toBe(original.payload);

    await executor.close();
    const fromHistory = valueIn(await owner.query(query));
    const exported = valueIn(await owner.query({ kind: 'recording', run: runId }));
    const verified = verifyReceipt(fromHistory, { record: exported });
    expect(verified.predicate).toMatchObject({
      node: { id: owner.id },
      executedBy: executor.id,
      hashes: verifyReceipt(original, { record: exported }).predicate.hashes,
      calls: [{ by: executor.id }, { by: executor.id }],
    });
    expect(Buffer.from(fromHistory.payload, 'base64').toString()).toContain('/history-receipt/v1');
    expect(describeReceipt(verified, true)).toContain(
      `signed by  ${owner.id}, which did not execute the run`,
    );
    expect(() => verifyReceipt(fromHistory, { key: executor.id })).toThrow(/a different node/);
  },
);
