/** Two real nodes that keep their own configuration, and differ in policy or secrets. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { realPorts } from '../../../host/index.ts';
import { alertObserver } from '../../../ops/alerts/alert-observer.ts';
import { alertsIn } from '../../../ops/alerts/alert-rules.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const PERMIT = 'permit (principal, action, resource);\n';
const FORBID_RUN = `${PERMIT}forbid (principal, action == Action::"run", resource);\n`;
const VALUE = 'canary-0123456789';

let cluster: NatsNodes;
const nodes = {} as Record<'asked' | 'other', SkeinNode>;
const skein = (...args: string[]) => skeinInProcess(args, cluster.dataDir('asked'));

/** The two policy files have different names, which must not count as a difference. */
const filesOf = (name: string, policy: string, secrets: object = {}) => ({
  [`${name}.cedar`]: policy,
  'secrets.json': JSON.stringify(secrets),
});

async function configure(name: keyof typeof nodes, policy: string, secrets = {}): Promise<void> {
  cluster.dataDir(name, filesOf(name, policy, secrets));
  await until(`${name} has loaded its policy`, async () => {
    const loaded = await nodes[name].query({ kind: 'policy' });
    return (
      loaded.ok &&
      loaded.value.list.filter(({ line }) => line).length === policy.split(';').length - 1
    );
  });
}

withNats.describe('nodes that differ', { timeout: 120_000 }, () => {
  beforeAll(async () => {
    cluster = await NatsNodes.open();
    for (const name of ['asked', 'other'] as const) {
      const dataDir = cluster.dataDir(name, filesOf(name, PERMIT));
      nodes[name] = await cluster.start(name, {
        ownConfig: true,
        http: { port: 0 },
        policyFile: join(dataDir, `${name}.cedar`),
        effects: { secretsFile: join(dataDir, 'secrets.json') },
      });
    }
  }, 120_000);
  afterAll(() => cluster?.[Symbol.asyncDispose](), 120_000);

  it('are named by status, doctor and an alert, without the value of a secret', async () => {
    expect((await nodes.asked.status()).differences).toEqual([]);
    await configure('other', FORBID_RUN, { bank: { value: VALUE } });
    const place = { clock: realPorts.clock, place: undefined, dataDir: cluster.dataDir('asked') };
    const spans = { lastMs: 1, shortMs: 1, longMs: 1 };
    const facts = await alertObserver({ node: nodes.asked, ...place })(spans);
    const alert = alertsIn({ ...facts, down: [] }).find(({ name }) => name.includes('differ'));
    const reports = [
      (await skein('status')).stdout,
      (await skein('doctor')).stdout,
      alert?.summary,
    ];
    for (const report of reports.map((each) => each?.replace(/\s+/g, ' '))) {
      expect(report).toMatch(/policy: [0-9a-f]{16} on \S+; [0-9a-f]{16} on \S+/);
      expect(report).toMatch(/secret bank: .*present on other/);
    }
    expect(reports.join() + (await skein('status', '--json')).stdout).not.toContain(VALUE);
  });
});
