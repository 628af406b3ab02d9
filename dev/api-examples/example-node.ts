/** Starts the node from which the examples of the HTTP API are recorded, in a temporary folder. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { stringify } from 'yaml';
import { RemoteApi } from '../../api/control/remote-api.ts';
import { ApiKeys, type ROLES } from '../../api/http/index.ts';
import { valueIn } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import { peerKeyOf } from '../../features/federation/envelope.ts';
import { PEER_KEY_FILE } from '../../features/federation/peers-file.ts';
import type { NodeWorkers } from '../../features/workers/index.ts';
import { connectTo } from '../../features/workers/worker/connect.ts';
import { findProgram, realPorts, realProcesses, VERSION } from '../../host/index.ts';
import { writeLastStart } from '../../runtime/data-directory/last-start.ts';
import { keySeedOf } from '../../runtime/data-directory/node-key-file.ts';
import { readEffects } from '../../runtime/index.ts';
import { voteBytes } from '../../sandbox/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { CLIENT, startIdentityProvider } from '../../tests/support/identity-provider.ts';
import { keyText, newSeed, nodeKeyOf, startNatsServer } from '../../transport/index.ts';
import { root } from '../run.ts';

const SILENT = { level: 'silent', format: 'json' } as const;

const STUCK_ACTOR = `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: 'till',
  state: () => ({ isOpen: true }),
  methods: { open: (_state, _input, ctx) => ctx.remind('close', { afterMs: 0 }) },
  reminders: { close: () => { throw new Error('the drawer is stuck'); } },
});`;

const POLICY = `permit (principal, action, resource) unless { action == Action::"notify.send" };
@risk("medium") permit (principal, action == Action::"notify.send", resource);
`;

const REFUND_WORKFLOW = `import { workflow } from 'skein/workflow';

export default workflow('refund', async (ctx, { order }) => {
  const review = await ctx.callback({ title: \`Refund of order \${order}\` });
  const notes = [];
  ctx.on('note', (text) => notes.push(text));
  ctx.query('review', () => ({ url: review.url }));
  return (await review.wait())?.body ?? null;
});
`;

/** Stands in for a model provider, so that recording needs no network. */
async function startProvider() {
  const server = createServer(async (request, response) => {
    const { stream } = (await json(request)) as { readonly stream?: boolean };
    const message = { role: 'assistant', content: 'Hello, Ada.' };
    const usage = { prompt_tokens: 9, completion_tokens: 4 };
    const choice = { finish_reason: 'stop', [stream ? 'delta' : 'message']: message };
    const answer = JSON.stringify(
      request.url === '/embeddings'
        ? { data: [{ index: 0, embedding: [0.5, -0.25, 0.125] }], usage }
        : { choices: [choice], usage },
    );
    response.end(stream ? `data: ${answer}\n\ndata: [DONE]\n\n` : answer);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => void server.close().closeAllConnections(),
  };
}

/** Starts a nats-server for the node alone. Workers connect only to a cluster. */
async function startNats(dataDir: string) {
  const { clock, timers, random } = realPorts;
  const program = valueIn(
    await findProgram({ program: 'nats-server', debianPackage: 'nats-server' }),
  );
  const log = silentLog(clock);
  return valueIn(
    await startNatsServer({
      program,
      dataDir,
      processes: realProcesses,
      clock,
      timers,
      random,
      log,
    }),
  );
}

/** Connects a worker, as `skein worker` does. */
async function startWorker(url: string, key: string, dataDir: string): Promise<AsyncDisposable> {
  const node = valueIn(await startNode({ dataDir, threads: 1, log: SILENT, control: false }));
  const worker = (node.workers as NodeWorkers).createWorker({
    slots: 2,
    labels: { zone: 'a' },
    version: VERSION,
    connect: () => connectTo(new RemoteApi({ url, key, tls: {} })),
    onCall: () => undefined,
  });
  const ended = worker.run();
  return {
    async [Symbol.asyncDispose]() {
      worker.stop();
      await ended;
      await node.close();
    },
  };
}

export type ExampleNode = Awaited<ReturnType<typeof startExampleNode>>;

/** The node has models, a schedule, an approver, a peer cluster, two actors and a workflow. */
export async function startExampleNode() {
  await using stack = new AsyncDisposableStack();
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'skein-examples-')));
  stack.defer(() => rmSync(folder, { recursive: true, force: true }));
  const dataDir = join(folder, 'node');
  mkdirSync(dataDir, { mode: 0o700 });
  const write = (name: string, content: string | object): string => {
    const file = join(dataDir, name);
    writeFileSync(file, typeof content === 'string' ? content : stringify(content), {
      mode: 0o600,
    });
    return file;
  };
  const { random } = realPorts;
  const provider = stack.use(await startProvider());
  const identityProvider = stack.use(
    await startIdentityProvider({ ada: { email: 'ada@example.com' } }),
  );
  const login = {
    issuer: identityProvider.issuer,
    ...CLIENT,
    rules: [{ when: {}, role: 'reader' }],
  };
  const nats = await startNats(join(folder, 'nats'));
  stack.defer(() => nats.close());
  const approver = nodeKeyOf(newSeed(random));
  const peerKey = peerKeyOf(newSeed(random));
  const ownKey = peerKeyOf(valueIn(keySeedOf(dataDir, random, PEER_KEY_FILE)));
  write('approvers.yaml', { approvers: [{ name: 'ada', publicKey: keyText(approver.publicKey) }] });
  write('peers.yaml', { name: 'shop', offers: ['hello'], peers: { lab: { key: peerKey.text } } });
  write('tenants.yaml', {
    tenants: {
      trial: { runsAtOnce: 1, tokensPerDay: 10 },
      free: { runsPerSecond: 0.01, costPerDay: 0.001 },
    },
  });
  const model = { privateAddresses: true, price: { input: 1, output: 2 } };
  const effects = write('effects.yaml', {
    llm: {
      small: { ...model, url: `${provider.url}/` },
      vectors: { ...model, url: `${provider.url}/embeddings` },
    },
    notify: { ops: { log: true } },
  });
  writeLastStart(dataDir, { effects });
  const keys = new ApiKeys(dataDir, realPorts);
  const keyOf = (name: string, role: (typeof ROLES)[number], tenant = 'default'): string =>
    valueIn(keys.create({ name, tenant, role, expiresAtMs: null }));
  const apiKeys = {
    admin: keyOf('ops', 'admin'),
    worker: keyOf('gpu-box', 'worker'),
    free: keyOf('free', 'runner', 'free'),
    trial: keyOf('trial', 'runner', 'trial'),
  };
  const node = valueIn(
    await startNode({
      dataDir,
      threads: 1,
      log: SILENT,
      http: { port: 0, loginFile: write('login.yaml', login) },
      cluster: { name: 'shop', nodeName: 'node-1', natsUrl: nats.url },
      effects: valueIn(await readEffects(effects)),
      policyFile: write('policy.cedar', POLICY),
      schedulesFile: write('schedules.yaml', {
        greeting: { cron: '0 2 29 2 *', skill: 'hello', input: { name: 'Ada' } },
      }),
      skillFolders: [
        write('refund.ts', REFUND_WORKFLOW),
        write('till.ts', STUCK_ACTOR),
        join(root, 'examples/chat/actors/room.ts'),
        join(root, 'examples/skills/basket'),
      ],
    }),
  );
  stack.defer(() => node.close());
  const url = node.httpUrl as string;
  identityProvider.register([`${url}/`]);
  const resources = stack.move();
  return {
    node,
    url,
    folder,
    dataDir,
    startWorker: () => startWorker(url, apiKeys.worker, join(folder, 'worker')),
    apiKeys,
    identityProvider,
    /** Returns the signed vote of the approver `ada` for an approval, as the API shows it. */
    approve({
      id,
      actionHash,
      expiresAt,
    }: Readonly<Record<'id' | 'actionHash' | 'expiresAt', string>>) {
      const ballot = { by: 'ada', verdict: 'approve' } as const;
      const facts = { approval: id, actionHash, expiresAtMs: Date.parse(expiresAt) };
      const signature = Buffer.from(approver.sign(voteBytes(facts, ballot)));
      return { ...ballot, signature: signature.toString('base64') };
    },
    /** The key of the peer cluster `lab`, and the public key of this cluster. */
    federation: { peerKey, ownKey: ownKey.text },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
