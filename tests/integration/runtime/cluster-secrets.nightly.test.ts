/** Members and a guest, each with its own data directory, and a service that records the secrets it receives. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { readUnpacked } from '../../support/marker-search.ts';
import { NatsNodes, startSuspended } from '../../support/nats-nodes.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const received: (string | undefined)[] = [];
const service = createServer(({ headers }, response) => {
  received.push(headers.authorization);
  response.end(`you sent ${headers.authorization}`);
});
const host = () => `127.0.0.1:${(service.address() as AddressInfo).port}`;
const secret = (value: string, more = {}) => ({ value, hosts: [host()], plain: true, ...more });

const skills = skillFolders();
const SEND = skills.make(
  {
    name: 'send',
    input: true,
    output: true,
    capabilities: { http: { hosts: ['*'], methods: ['GET'] }, secret: { names: ['*'] } },
  },
  {
    'index.js': handlerOf(
      'return (await ctx.http.request({ url: input.url, headers: { authorization: { secret: input.name } } })).body;',
    ),
  },
);
const planFor = (name: string, ...before: object[]) => ({
  kind: 'plan' as const,
  plan: {
    plan: 'send',
    grants: {
      http: { hosts: [host()], methods: ['GET'], privateAddresses: true },
      secret: { names: [name] },
    },
    steps: [
      ...before,
      {
        id: 'send',
        skill: SEND,
        input: { url: `http://${host()}/`, name },
        needs: before.map(({ id }) => id),
      },
    ],
  },
});

let cluster: NatsNodes;
const nodes: Record<string, SkeinNode> = {};
const skein = (name: string, ...args: string[]) => skeinInProcess(args, cluster.dataDir(name));
const write = (name: string, secrets: object) =>
  cluster.dataDir(name, { 'secrets.json': JSON.stringify(secrets) });

async function start(name: string, secrets = {}, options: Partial<NodeOptions> = {}) {
  const member = {
    join: undefined,
    natsUrl: cluster.url,
    joinSecret: 'the secret of this test',
    nodeName: name,
  };
  nodes[name] = await cluster.start(name, {
    http: { port: 0 },
    effects: { secretsFile: join(write(name, secrets), 'secrets.json') },
    ...(name !== 'guest' && { cluster: member }),
    ...options,
  });
}

/** Returns the value that a run on the node has sent, or the code of its error. */
async function sentBy(node: SkeinNode, name: string, idempotencyKey?: string) {
  const outcome = await node.execute({ target: planFor(name), idempotencyKey });
  if (!outcome.ok)
    return /SECRET_UNAVAILABLE/.test(JSON.stringify(outcome)) ? 'none' : outcome.error;
  expect(JSON.stringify(outcome.value)).toContain('you sent [secret]');
  return received.at(-1);
}
const untilSent = (on: string, name: string, value: string) =>
  until(`${on} sends ${value}`, async () => (await sentBy(nodes[on], name)) === value);
const set = async (node: SkeinNode, name: string, content: object) =>
  valueIn(
    await node.config.apply({ by: 'ada', items: { [`secrets/${name}`]: JSON.stringify(content) } }),
  );

withNats.describe("the cluster's secrets", { timeout: 120_000 }, () => {
  beforeAll(async () => {
    await once(service.listen(0, '127.0.0.1'), 'listening');
    cluster = await NatsNodes.open();
    await start('a', {
      bank: secret('canary-bank-1'),
      mine: secret('canary-mine', { share: 'none' }),
    });
    await start('b');
  }, 120_000);
  afterAll(() => void service.close());
  afterAll(() => skills.remove());
  afterAll(() => cluster?.[Symbol.asyncDispose](), 120_000);

  it('reach a run whichever node is asked and whichever owns it', async () => {
    for (let key = 0; key < 12; key++)
      expect(await sentBy(key % 2 ? nodes.a : nodes.b, 'bank', `key-${key}`)).toBe('canary-bank-1');
    expect(await sentBy(nodes.a, 'mine')).toBe('canary-mine');
    expect(await sentBy(nodes.b, 'mine')).toBe('none');
  });

  it('follow the file that provides them', async () => {
    write('a', { bank: secret('canary-bank-2'), brief: secret('canary-brief') });
    await untilSent('b', 'bank', 'canary-bank-2');
    await untilSent('b', 'brief', 'canary-brief');
    write('a', { bank: secret('canary-bank-2') });
    await untilSent('b', 'brief', 'none');
    expect((await nodes.a.status()).differences).toEqual([]);
  });

  it("stay when a command has taken them over from a file, and keep their restrictions against a new node's file", async () => {
    const bank = secret('canary-bank-2');
    write('a', {
      bank,
      moved: secret('canary-moved'),
      kept: secret('canary-limited', { skills: ['x'] }),
    });
    await untilSent('b', 'moved', 'canary-moved');
    expect((await set(nodes.b, 'moved', secret('canary-moved'))).changes).toHaveLength(1);
    await start('lax', { kept: secret('canary-limited', { share: 'all' }) });
    expect(await sentBy(nodes.b, 'kept')).toBe('none');
    await cluster.stop('lax');
    write('a', { bank });
    await until(
      'the file has withdrawn its own',
      () => !JSON.stringify(nodes.b.config.view()).includes('secrets/kept'),
    );
    expect(await sentBy(nodes.b, 'moved')).toBe('canary-moved');
  });

  it('reach a run that continues after the only node with the file has lost its disk', async () => {
    const run = await startSuspended(nodes.a, {
      target: planFor('bank', { id: 'go', skill: 'signal', input: { name: 'go' } }),
    });
    await cluster.wipe('a');
    await start('c');
    await cluster.wipe('b');
    await cluster.balanced();
    received.length = 0;
    valueIn(await nodes.c.runs.signal(run, 'go', { by: 'ada', value: null }));
    await until('the run has sent the secret', () => received.length > 0);
    expect(received).toEqual(['canary-bank-2']);
  });

  it('take the new value of a new node, and report a node that still has the old one', async () => {
    await start('d', { bank: secret('canary-bank-3') });
    await untilSent('c', 'bank', 'canary-bank-3');
    await start('e', { bank: secret('canary-bank-2') });
    expect(await sentBy(nodes.c, 'bank')).toBe('canary-bank-3');
    expect(await sentBy(nodes.e, 'bank')).toBe('canary-bank-2');
    expect(nodes.e.config.view().drift).toMatchObject([{ name: 'secrets/bank' }]);
    await cluster.stop('e');
  });

  it('are removed by a command, which names the node that has its own', async () => {
    const removed = await skein('c', 'secrets', 'remove', 'bank');
    expect(removed.code).toBe(1);
    expect(removed.stderr).toMatch(/not in effect on d .*its own secret bank/s);
    expect(await sentBy(nodes.c, 'bank')).toBe('none');
    expect(await skein('c', 'secrets', 'remove', 'bank')).toMatchObject({ code: 2 });
    await cluster.stop('d');
  });

  it('reach a guest only if they are shared with all, and never come from one', async () => {
    await start('guest', { theirs: secret('canary-theirs', { share: 'all' }) });
    const forMembers = await set(nodes.c, 'mail', secret('canary-mail'));
    expect(forMembers.nodes.filter(({ problem }) => problem)).toMatchObject([{ name: 'guest' }]);
    expect([await sentBy(nodes.c, 'mail'), await sentBy(nodes.guest, 'mail')]).toEqual([
      'canary-mail',
      'none',
    ]);
    const forAll = await set(nodes.c, 'mail', secret('canary-mail', { share: 'all' }));
    expect(forAll.nodes.map(({ problem }) => problem)).toEqual([null, null]);
    expect(await sentBy(nodes.guest, 'mail')).toBe('canary-mail');
    expect(await sentBy(nodes.c, 'theirs')).toBe('none');
    const items = { 'secrets/mail': JSON.stringify(secret('canary-of-the-guest')) };
    expect(await nodes.guest.config.apply({ by: 'eve', force: true, items })).toMatchObject({
      error: { message: expect.stringContaining('share: all') },
    });
  });

  it('are neither given nor taken by a node with its own configuration', async () => {
    await start('own', { kept: secret('canary-kept') }, { ownConfig: true });
    expect([await sentBy(nodes.own, 'mail'), await sentBy(nodes.c, 'kept')]).toEqual([
      'none',
      'none',
    ]);
    await cluster.stop('own');
  });

  it('come along when a standalone node joins', async () => {
    const alone = valueIn(await startNode(cluster.standalone('late')));
    await set(alone, 'early', secret('canary-early'));
    expect(await sentBy(alone, 'early')).toBe('canary-early');
    await alone.close();
    await expect(start('late', {}, { ownConfig: true })).rejects.toThrow(
      /secrets\/early in .*cluster-config/,
    );
    await start('late');
    await untilSent('c', 'early', 'canary-early');
  });

  it('appear by name in the audit log and the commands, and by value in no output or file', async () => {
    const refused = await Promise.all(
      ['canary-raw', '{"value":"canary-\\n"}', '{"value":"canary-good","hosts":"canary-x"}'].map(
        (text) => nodes.c.config.apply({ by: 'ada', items: { 'secrets/bad': text } }),
      ),
    );
    expect(refused).toMatchObject(Array(3).fill({ error: { code: 'CONFIG_INVALID' } }));
    const printed = [
      await skein('c', 'secrets'),
      await skein('c', 'config', '--json'),
      await skein('c', 'audit', '--json'),
    ];
    for (const { stdout } of printed) expect(stdout).toContain('mail');
    const files = readdirSync(cluster.dataDir('c'), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => readUnpacked(join(parentPath, name)).toString('latin1'));
    const report = await set(nodes.c, 'mail', secret('canary-mail-2'));
    expect(JSON.stringify([refused, printed, files, report])).not.toContain('canary');
  });
});
