/** The faults of an application on three real nodes, with a connected replica that serves two tenants. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect } from '../../entry/app.ts';
import { freePort } from '../support/ports.ts';
import {
  dataDir,
  type Finished,
  finished,
  skein,
  startSkein,
  startSkeinGroup,
  type Up,
} from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const TENANTS = ['acme', 'globex'];
const ORDER_INTERVAL_MS = 200;
const filesOf = (host) => ({
  'order.ts': `import { workflow } from 'skein/workflow';
    export default workflow('order', async (ctx) => {
      await ctx.call('charge', null, { retry: { attempts: 1 } });
      await ctx.actor('cart', 'ada').add();
      return (await fetch('http://${host}/')).status;
    }, { capabilities: { actor: { kinds: ['cart'] }, http: { hosts: ['${host}'] } } });`,
  'cart.ts': `import { defineDurableActor } from 'skein/actor';
    export default defineDurableActor({ kind: 'cart', state: () => ({ n: 0 }), methods: { add: (state) => ++state.n } });`,
});

const data = dataDir();
const service = createServer((_request, response) => void response.end('{}'));
let group: Up;
let app: Awaited<ReturnType<typeof connect>>;
let remote: readonly string[];

const order = async (tenant) =>
  (await app.tenant(tenant).start('order'))
    .result()
    .catch(({ message }) =>
      message.includes('failing-calls was injected') ? 'injected' : message,
    );

/** Runs an experiment while both tenants order. Returns its report, and each tenant's distinct outcomes. */
async function experiment(...args) {
  let ended: Finished | undefined;
  void skein(['chaos', 'run', ...args, '--rate', '0', '--yes', '--json'], data.path).then(
    (result) => {
      ended = result;
    },
  );
  const orders = TENANTS.map(() => []);
  for (; !ended; await delay(ORDER_INTERVAL_MS))
    for (const [at, tenant] of TENANTS.entries()) orders[at].push(order(tenant));
  const [acme, globex] = await Promise.all(
    orders.map(async (all) => new Set(await Promise.all(all))),
  );
  return { code: ended.code, report: JSON.parse(ended.stdout), acme, globex };
}

function profile(faults, more = '') {
  const file = join(data.path, 'plan.yaml');
  writeFileSync(file, `{ version: 1, title: t, faults: [${faults}], ${more} }`);
  return file;
}

withNats.describe('an application on three nodes', { timeout: 240_000 }, () => {
  beforeAll(async () => {
    await once(service.listen(0, '127.0.0.1'), 'listening');
    const [host, port] = [`127.0.0.1:${service.address().port}`, await freePort()];
    group = await startSkeinGroup(data.path, ['--http-port', String(port)]);
    const rights = ['--role', 'admin', '--tools', '*', '--tool-tenants', '*'];
    const key = (await skein(['keys', 'create', 'shop', ...rights], data.path)).stdout.trim();
    const url = `http://127.0.0.1:${port}`;
    const keyFile = join(data.path, 'shop.key');
    writeFileSync(keyFile, key, { mode: 0o600 });
    remote = ['--url', url, '--key-file', keyFile];
    const tools = { charge: { isPublic: true, effects: 'idempotent', run: () => 'paid' } };
    app = await connect({ url, key, name: 'shop', tools, onError: () => undefined });
    for (const tenant of TENANTS) {
      await app.tenant(tenant).configure({ offers: { tools: ['charge'], privateHosts: [host] } });
      await app.tenant(tenant).deploy({ files: filesOf(host) });
      expect(await order(tenant)).toBe(200);
    }
  }, 180_000);
  afterAll(async () => {
    await app?.close();
    service.close();
    group.up.kill('SIGINT');
    await group.ended;
    data.remove();
  });

  it("fails when one tenant's runs fail, and spares the other tenant", async () => {
    const target = ['--target', 'tool=charge,tenant=acme'];
    const { code, report, acme, globex } = await experiment(
      'failing-calls',
      ...target,
      '--for',
      '3s',
    );
    expect(report).toMatchObject({
      verdict: 'failed',
      reasons: [expect.stringMatching(/runs? failed \(\d+ TOOL_THREW\)/)],
    });
    expect(JSON.stringify(report.hits)).toContain('calls failed (tool=charge,tenant=acme)');
    expect(report.runs.during.failed).toBeGreaterThan(0);
    expect([code, acme, globex]).toEqual([1, new Set([200, 'injected']), new Set([200])]);
  });

  it('judges failed turns and limits a service fault to a workflow, over HTTP', async () => {
    const file = profile(
      `{ fault: failing-calls, actorKind: cart, tenant: acme, forMs: 3000 },
       { fault: failing-services, workflow: order, tenant: globex, target: { any: 3 }, forMs: 3000, attributes: { status: 404 } }`,
      'expect: { failedShare: 0.1 }',
    );
    const { report, acme, globex } = await experiment(file, '--for', '3s', ...remote);
    expect(report.verdict).toBe('failed');
    expect(report.reasons).toContainEqual(
      expect.stringContaining('of the actor turns did not succeed'),
    );
    expect(report.figures).toContainEqual(
      expect.objectContaining({ what: 'turns', when: 'during' }),
    );
    expect([acme, globex]).toEqual([new Set([200, 'injected']), new Set([200, 404])]);
  });

  it('survives the other faults, and names the one that hit nothing', async () => {
    const file = profile(
      `{ fault: lost-answers, tool: charge, forMs: 1500 },
       { fault: slow-calls, actorKind: cart, forMs: 1500, attributes: { delayMs: 100 } },
       { fault: hanging-calls, workflow: order, atMs: 1500, forMs: 1500 },
       { fault: freeze-replica, atMs: 3500, forMs: 1000 },
       { fault: kill-replica, tool: charge, atMs: 5000, forMs: 1000 },
       { fault: failing-calls, tool: refund, forMs: 6000 }`,
    );
    const { report, acme, globex } = await experiment(file, '--for', '6s');
    expect(report).toMatchObject({ verdict: 'no effect' });
    expect(report.reasons.filter((each) => each.includes('hit nothing'))).toEqual([
      expect.stringMatching(/^failing-calls \(tool refund\) hit nothing/),
    ]);
    expect([acme, globex]).toEqual([new Set([200]), new Set([200])]);
  });

  it.each([
    ['its lease expires', 'kill-replica', 'replicas', (driver) => driver.kill('SIGKILL')],
    ['an operator stops it', 'hanging-calls', 'calls', () => skein(['chaos', 'stop'], data.path)],
  ])('shows a fault in the status, and serves again when %s', async (_, fault, what, end) => {
    const driver = startSkein(
      ['chaos', 'run', fault, '--rate', '0', '--for', '10m', '--yes'],
      data.path,
    );
    const exited = finished(driver);
    const status = async () => (await skein(['status'], data.path)).stdout.replace(/\s+/g, ' ');
    const text = `faults are injected into the application's ${what}`;
    await until('the status shows the fault', async () => (await status()).includes(text), 60_000);
    const ordered = order('acme');
    await end(driver);
    expect(await ordered).toBe(200);
    await exited;
    await until('the status shows no fault', async () => !(await status()).includes(text), 60_000);
  });
});
