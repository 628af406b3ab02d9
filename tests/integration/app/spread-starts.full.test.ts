/** An application with several URLs keeps to the quota `runsAtOnce`, which each gateway applies by itself. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { APP_KEY, gatewayFor } from '../../support/gateways.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowFiles } from '../../support/workflows.ts';

const TENANTS = 'tenants: { default: { runsAtOnce: 1 }, acme: { runsAtOnce: 1 }, free: {} }';
const serves = { tools: ['*'], tenants: ['*'] };
const CALLERS = { free: { id: '00000001', name: 'free', role: 'admin', tenant: 'free', serves } };
const WAIT = `import { workflow } from 'skein/workflow';
export default workflow('wait', (ctx) => ctx.signal('go'));`;

withNats.describe('simultaneous starts of one application', () => {
  const stack = new AsyncDisposableStack();
  const files = workflowFiles();
  const url: string[] = [];

  beforeAll(async () => {
    files.make(`return ctx.signal('go');`, { name: 'wait' });
    stack.defer(files.remove);
    const cluster = stack.use(await NatsNodes.open());
    for (const name of ['a', 'b']) {
      const dataDir = cluster.dataDir(name, { 'tenants.yaml': TENANTS });
      await cluster.start(name, { control: true });
      const gateway = await gatewayFor(dataDir, CALLERS);
      stack.defer(gateway.close);
      url.push(gateway.url);
    }
  }, 180_000);
  afterAll(() => stack.disposeAsync(), 120_000);

  async function expectOneRun(client): Promise<void> {
    using send = vi.spyOn(WebSocket.prototype, 'send');
    // A start that the quota refuses is retried by HTTP. This response ends it there.
    const problem = { code: 'RETRIED', status: 409, title: '', detail: '', retryable: false };
    using _ = vi
      .spyOn(globalThis, 'fetch')
      .mockImplementation(async () => Response.json(problem, { status: 409 }));
    const starts = Array.from({ length: 16 }, (_, at) =>
      client.start('wait', null, { id: `run ${at}` }).then(
        () => 'started',
        ({ code }) => code,
      ),
    );
    expect((await Promise.all(starts)).sort()).toEqual([...Array(15).fill('RETRIED'), 'started']);
    // Two gateways would exceed the quota only if their checks overlapped.
    const { calls, contexts } = send.mock;
    const used = contexts.filter((_, at) => calls[at][0].includes('"/v1/runs"'));
    expect(new Set(used).size).toBe(1);
  }

  it('do not exceed the quota of its own tenant', async () => {
    await using app = await connect({ url, key: APP_KEY, workflows: files.folder });
    await expectOneRun(app);
  });

  it('do not exceed the quota of a tenant for which it acts', async () => {
    await using app = await connect({ url, key: 'free', workflows: files.folder });
    await app.tenant('acme').deploy({ name: 'waits', files: { 'wait.ts': WAIT } });
    await expectOneRun(app.tenant('acme'));
  });
});
