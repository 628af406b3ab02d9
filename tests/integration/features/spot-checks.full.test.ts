/**
 * One real node spot-checks the calls of another. Re-executing a call must give the same result.
 */
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { verifyReceipt } from '../../../bin/verify-receipt.mjs';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const skills = skillFolders();
const nodes: SkeinNode[] = [];
afterAll(async () => {
  for (const node of nodes.reverse()) await node.close();
  skills.remove();
});

const HOST = await refusingHost();
const PROBE = `export default async function probe(input, ctx) {
  const tried = async (call) => { try { return await call(); } catch (thrown) { return thrown.code; } };
  const key = 'seen';
  return {
    random: [Math.random(), crypto.randomUUID()], now: [Date.now(), performance.now()],
    before: await tried(() => ctx.kv.get(key)), set: await tried(() => ctx.kv.set(key, input)),
    http: await tried(() => fetch('http://${HOST}/').then((answer) => answer.status)),
    sum: Array.from({ length: 1e5 }, (_, at) => Math.sin(at) ** 0.3 || 0).reduce((sum, each) => sum + each, 0),
  };
}`;

withNats.it(
  'an honest node passes spot checks, although its limits, randomness, time and stores differ',
  NIGHTLY,
  async () => {
    const probe = {
      name: 'probe',
      version: '1.0.0',
      description: 'looks around',
      input: true,
      output: true,
      capabilities: { kv: true, http: { hosts: [HOST] } },
    };
    const skill = skills.make(probe, { 'index.js': PROBE });
    const start = async (name: string, cluster: object, more: object = {}) => {
      const log = { level: 'silent', format: 'json' } as const;
      const options = { dataDir: join(skills.root, name), threads: 1, skillFolders: [skill], log };
      const node = valueIn(await startNode({ ...options, ...more, cluster }));
      nodes.push(node);
      return node;
    };
    const first = await start('first', { name: 'audited', auditPercent: 100 });
    const strict = { name: 'strict', grants: { kv: true, log: true }, resources: { hostCalls: 3 } };
    const invited = { join: valueIn(first.invite('second')) };
    const second = await start('second', invited, { policy: strict });
    await until('both nodes are members', () => first.facts().members.length > 1);
    const steps = [1, 2, 3].map((input) => ({
      id: `probe${input}`,
      skill: 'probe',
      input,
      place: { elsewhere: true },
      needs: input > 1 ? [`probe${input - 1}`] : [],
    }));
    const grants = { kv: true, http: { hosts: [HOST], privateAddresses: true } };
    const outcome = await first.execute({
      target: { kind: 'plan', plan: { plan: 'look', grants, steps } },
    });
    expect(outcome).toMatchObject({ ok: true, value: { before: 2, http: 'CAPABILITY_DENIED' } });
    const receipt = valueIn(await first.query({ kind: 'receipt', run: outcome.runId }));
    const { predicate } = verifyReceipt(receipt);
    expect(predicate.calls).toMatchObject(steps.map(() => ({ by: second.id, audited: true })));
    const { cluster } = await first.status();
    expect(cluster?.delegation).toMatchObject({ completed: 3, checked: 3, doubted: 0, wrong: [] });
    expect((await second.status()).cluster?.delegation).toMatchObject({ acceptedForOthers: 3 });
  },
);
