/** Two real nodes that keep their own configuration, and differ in policy or secrets. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { partitionOf } from '../../../cluster/partitions/partition-keys.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { alertObserver } from '../../../ops/alerts/alert-observer.ts';
import { alertsIn } from '../../../ops/alerts/alert-rules.ts';
import { runIdForKey } from '../../../runs/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes, ownedBy } from '../../support/nats-nodes.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const PERMIT = 'permit (principal, action, resource);\n';
const FORBID_RUN = `${PERMIT}forbid (principal, action == Action::"run", resource);\n`;
const RISKY = `${PERMIT}@risk("high") permit (principal, action == Action::"http.request", resource);\n`;
const VALUE = 'canary-0123456789';

/** The authorization header of each request that the service has received. */
const posted: (string | undefined)[] = [];
const service = createServer((request, response) => {
  posted.push(request.headers.authorization);
  response.end('{}');
});
const host = () => `127.0.0.1:${(service.address() as AddressInfo).port}`;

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

let keys = 0;
/** Returns a new idempotency key whose run the other node owns. */
function keyOfOther(): string {
  for (;;) {
    const key = `key-${keys++}`;
    if (ownedBy(nodes.other).includes(partitionOf(runIdForKey('default', key), 64))) return key;
  }
}

const skills = skillFolders();
const SIGNED = skills.make(
  {
    name: 'signed',
    input: true,
    output: true,
    capabilities: { http: { hosts: ['*'], methods: ['POST'] }, secret: { names: ['bank'] } },
  },
  {
    'index.js': handlerOf(
      "await ctx.http.request({ ...input, headers: { authorization: { secret: 'bank' } } }); return null;",
    ),
  },
);

function payment(secret?: string) {
  const http = { hosts: [host()], methods: ['POST'], privateAddresses: true };
  const input = { url: `http://${host()}/`, method: 'POST' };
  const grants = { http, ...(secret && { secret: { names: [secret] } }) };
  return {
    plan: 'pay',
    grants,
    steps: [{ id: 'pay', skill: secret ? SIGNED : 'http_call', input }],
  };
}

const pay = (idempotencyKey: string, secret?: string) =>
  nodes.asked.execute({ target: { kind: 'plan', plan: payment(secret) }, idempotencyKey });
const MISMATCH = { error: { code: 'POLICY_MISMATCH', retryable: true } };

withNats.describe('nodes that differ', { timeout: 120_000 }, () => {
  beforeAll(async () => {
    await once(service.listen(0, '127.0.0.1'), 'listening');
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
  afterAll(() => void service.close());
  afterAll(() => skills.remove());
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

  it('delegate a call only if the policy of the run would allow it too', async () => {
    const elsewhere = (plan) => {
      const steps = plan.steps.map((step) => ({ ...step, place: { elsewhere: true } }));
      return nodes.asked.execute({ target: { kind: 'plan', plan: { ...plan, steps } } });
    };
    const greeting = {
      plan: 'greet',
      steps: [{ id: 'greet', skill: 'hello', input: { name: 'Ada' } }],
    };
    const refused = {
      error: { code: 'DELEGATION_FAILED', message: expect.stringContaining('differ in (policy') },
    };
    posted.length = 0;
    await Promise.all([configure('asked', FORBID_RUN), configure('other', PERMIT)]);
    expect(await elsewhere(greeting)).toMatchObject(refused);
    await configure('asked', PERMIT);
    expect(await elsewhere(payment())).toMatchObject({ ok: true });
    await configure('asked', RISKY);
    expect(await elsewhere(payment())).toMatchObject(refused);
    expect(await elsewhere(greeting)).toMatchObject({ ok: true });
    expect(posted).toHaveLength(1);
  });

  it.each([
    ['forbids every run', FORBID_RUN],
    ['requires approval', RISKY],
  ])('refuse a keyed run while only the asked node %s', async (_, policy) => {
    posted.length = 0;
    await Promise.all([configure('asked', policy), configure('other', PERMIT)]);
    const key = keyOfOther();
    const refused = await pay(key);
    expect({ posted, ...refused }).toMatchObject({ posted: [], ...MISMATCH });
    expect(!refused.ok && refused.error.message).toMatch(/policy: .* on other/);
    await configure('asked', PERMIT);
    expect(await pay(key)).toMatchObject({ ok: true });
    expect(posted).toHaveLength(1);
  });

  it("refuse a keyed run that would use the other node's secret, and no other run", async () => {
    posted.length = 0;
    await configure('other', PERMIT, { bank: { value: VALUE, hosts: [host()], plain: true } });
    const refused = await pay(keyOfOther(), 'bank');
    expect({ posted, ...refused }).toMatchObject({ posted: [], ...MISMATCH });
    expect(await pay(keyOfOther())).toMatchObject({ ok: true });
  });

  it('refuse a key over HTTP, from the CLI, for code and for a workflow, and refuse a fork', async () => {
    const { runId } = await pay(keyOfOther());
    await configure('asked', FORBID_RUN);
    const apiKey = valueIn(
      new ApiKeys(cluster.dataDir('asked'), realPorts).create({
        name: 'ci',
        tenant: 'default',
        role: 'admin',
        expiresAtMs: null,
      }),
    );
    await nodes.asked.config.sync([], 'ada');
    const workflow = `import { workflow } from 'skein/workflow';
      export default workflow('one', async () => 1);`;
    const skill = join(cluster.dataDir('files', { 'one.ts': workflow }), 'one.ts');
    const [response, printed, ...results] = await Promise.all([
      fetch(`${nodes.asked.httpUrl}/v1/runs`, {
        method: 'POST',
        headers: {
          authorization: `Bearer ${apiKey}`,
          'content-type': 'application/json',
          'idempotency-key': keyOfOther(),
        },
        body: JSON.stringify({ skill: 'hello', input: { name: 'Ada' } }),
      }),
      skein(
        'run',
        'hello',
        '--input',
        '{"name":"Ada"}',
        '--json',
        '--idempotency-key',
        keyOfOther(),
      ),
      nodes.asked.runCode('return 1', { idempotencyKey: keyOfOther() }),
      nodes.asked.execute({ target: { kind: 'skill', skill }, idempotencyKey: keyOfOther() }),
      nodes.asked.runs.fork(runId, { by: 'ada', from: 'pay', mayRepeat: true }),
    ]);
    expect([response.status, await response.text()]).toEqual([
      503,
      expect.stringContaining('POLICY_MISMATCH'),
    ]);
    expect([JSON.parse(printed.stdout), ...results]).toMatchObject(Array(4).fill(MISMATCH));
  });
});
