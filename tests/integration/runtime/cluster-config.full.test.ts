/** Three members and a guest, each with its own data directory and HTTP API, share one configuration. */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { alertObserver } from '../../../ops/alerts/alert-observer.ts';
import { alertsIn } from '../../../ops/alerts/alert-rules.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { encodePackage, packageOf, signPackage } from '../../../skills/index.ts';
import { keyText } from '../../../transport/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import {
  manifestOf,
  signedPackage,
  signerKey,
  signerLine,
  signersFile,
  unsignedPackage,
} from '../../support/packages.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const PERMIT = 'permit (principal, action, resource);\n';
const forbidding = (skill: string) =>
  `${PERMIT}forbid (principal == Skill::"${skill}", action, resource);\n`;
const schedule = (name: string, cron: string) =>
  `${name}: { cron: '${cron}', skill: hello, input: { name: ${name} } }\n`;
const YEARLY = '0 0 1 1 *';
const MEMBERS = ['a', 'b', 'c'];
const HELLO = { skill: 'hello', input: { name: 'Ada' } };

let cluster: NatsNodes;
const nodes = new Map<string, SkeinNode>();
const node = (name: string) => nodes.get(name) as SkeinNode;
const fileOf = (name: string, file: string) => join(cluster.dataDir(name), file);
const skein = (name: string, ...args: string[]) => skeinInProcess(args, cluster.dataDir(name));

async function start(name: string, options: Partial<NodeOptions> = {}): Promise<void> {
  const member = { join: undefined, natsUrl: cluster.url, joinSecret: 'the secret of this test' };
  const schedulesFile = fileOf(name, 'schedules.yaml');
  const started = await cluster.start(name, {
    http: { port: 0 },
    ...(existsSync(schedulesFile) && { schedulesFile }),
    ...(MEMBERS.includes(name) && { cluster: member }),
    ...options,
  });
  nodes.set(name, started);
}

async function stop(name: string): Promise<void> {
  await cluster.stop(name);
  nodes.delete(name);
}

const createKey = async (on: string, name: string, ...flags: string[]): Promise<string> =>
  JSON.parse((await skein(on, 'keys', 'create', name, '--json', ...flags)).stdout).key;
const request = (name: string, key: string, path: string, body?: object) =>
  fetch(`${node(name).httpUrl}${path}`, {
    method: body ? 'POST' : 'GET',
    headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
    body: body && JSON.stringify(body),
  });
const statuses = (key: string, names = MEMBERS) =>
  Promise.all(names.map(async (name) => (await request(name, key, '/v1/skills')).status));
const run = async (name: string, skill: string) => {
  const outcome = await node(name).execute({
    target: { kind: 'skill', skill },
    input: HELLO.input,
  });
  return outcome.ok ? outcome.value : outcome.error.code;
};
const textOf = (name: string, item: string) =>
  node(name)
    .config.view()
    .items.find((each) => each.name === item)?.text;
const driftOf = (name: string) =>
  node(name)
    .config.view()
    .drift.map((each) => each.name);
const schedulesOf = async (name: string) =>
  valueIn(await node(name).schedules.list())
    .map(({ name, cron }) => `${name} ${cron}`)
    .sort();
const audited = async (type: string) =>
  valueIn(await node('a').query({ kind: 'audit', limit: 1_000 }))
    .filter((entry) => entry.type === type)
    .map(({ body }) => body);
const apply = async (name: string, items: Record<string, string | null>) =>
  valueIn(await node(name).config.apply({ items, by: 'ada' }));

withNats.describe('the configuration of a cluster', { timeout: 120_000 }, () => {
  beforeAll(async () => {
    cluster = await NatsNodes.open();
    cluster.dataDir('a', { 'policy.cedar': PERMIT, 'schedules.yaml': schedule('report', YEARLY) });
    for (const name of MEMBERS) await start(name);
  }, 180_000);
  afterAll(() => cluster?.[Symbol.asyncDispose](), 120_000);

  it("gives the first node's files to nodes that start empty, and passes on an edit", async () => {
    const { hash } = (await node('a').status()).policy;
    expect((await node('c').status()).policy).toMatchObject({ decidedBy: 'file', hash });
    expect(await schedulesOf('c')).toEqual([`report ${YEARLY}`]);
    cluster.dataDir('a', { 'policy.cedar': forbidding('hello') });
    for (const name of MEMBERS)
      await until(`${name} denies`, async () => (await run(name, 'hello')) === 'POLICY_DENIED');
    cluster.dataDir('a', { 'policy.cedar': PERMIT });
    await until('c permits', async () => (await run('c', 'hello')) !== 'POLICY_DENIED');
  });

  it('accepts a key on every node once it is created, and on none once another node has revoked it', async () => {
    const key = await createKey('b', 'ci');
    expect(await statuses(key)).toEqual([200, 200, 200]);
    const revoked = await skein('c', 'keys', 'revoke', 'ci');
    expect(revoked).toMatchObject({ code: 0, stderr: expect.stringContaining('3 of 3 nodes') });
    expect(await statuses(key)).toEqual([401, 401, 401]);
    // The key is still in the file of the node that created it.
    await stop('b');
    await start('b');
    expect(await statuses(key)).toEqual([401, 401, 401]);
    const facts = [expect.objectContaining({ name: 'ci', role: 'runner', key: key.split('_')[1] })];
    expect(await audited('key.created')).toEqual(facts);
    expect(await audited('key.revoked')).toEqual(facts);
  });

  it('reports a revocation on a stopped node as incomplete, and completes it when the node starts', async () => {
    const key = await createKey('a', 'laptop');
    await stop('c');
    const revoked = await skein('c', 'keys', 'revoke', 'laptop');
    expect(revoked).toMatchObject({ code: 1, stderr: expect.stringContaining('no other node') });
    await start('c');
    await until('all refuse', async () => (await statuses(key)).every((each) => each === 401));
  });

  it('shows a diff first, applies nothing without consent or with an invalid file, and alerts on drift', async () => {
    const folder = cluster.dataDir('input', {
      'policy.cedar': forbidding('sleep'),
      'tenants.yaml': 'tenants: 5',
    });
    const invalid = await skein('b', 'apply', folder, '--yes');
    expect(invalid).toMatchObject({ code: 2, stderr: expect.stringContaining('tenants.yaml') });
    cluster.dataDir('input', { 'tenants.yaml': 'tenants: { acme: { runsPerSecond: 0.001 } }\n' });
    const unconfirmed = await skein('b', 'apply', folder);
    expect(unconfirmed.code).toBe(2);
    expect(unconfirmed.stdout).toMatch(/change policy\n@@.*\n permit.*\n\+forbid.*\nadd tenants/);
    expect(textOf('b', 'policy')).toBe(PERMIT);

    expect((await skein('b', 'apply', folder, '--yes')).code).toBe(0);
    for (const name of MEMBERS) expect(textOf(name, 'policy')).toBe(forbidding('sleep'));
    expect((await skein('c', 'apply', folder)).stdout).toBe('No changes.\n');
    expect(await audited('config.changed')).toContainEqual(
      expect.objectContaining({ item: 'tenants', previous: null }),
    );

    const observe = alertObserver({
      node: node('a'),
      clock: realPorts.clock,
      place: undefined,
      dataDir: cluster.dataDir('a'),
    });
    const facts = await observe({ lastMs: 1, shortMs: 1, longMs: 1 });
    expect(alertsIn({ ...facts, down: [] }).map(({ name }) => name)).toContain(
      `${node('a').id}: configuration drift`,
    );
    writeFileSync(fileOf('a', 'policy.cedar'), (await skein('a', 'config', 'policy')).stdout);
    await until('the drift is resolved', () => driftOf('a').length === 0);
  });

  it('refuses to apply a diff that another change has outdated', async () => {
    const items = {
      approvers: `approvers: [{ name: ada, publicKey: ${keyText(signerKey(1).publicKey)} }]`,
    };
    const { revision } = valueIn(await node('a').config.apply({ items, by: 'ada', dryRun: true }));
    await apply('b', { approvers: 'approvers: []' });
    expect(await node('a').config.apply({ items, by: 'ada', revision })).toMatchObject({
      error: { code: 'CONFIG_CONFLICT' },
    });
  });

  it("holds a tenant's rate limit across nodes", async () => {
    const key = await createKey('a', 'acme', '--tenant', 'acme');
    const answers: number[] = [];
    for (const name of MEMBERS) answers.push((await request(name, key, '/v1/runs', HELLO)).status);
    expect(answers.map((status) => status === 429)).toEqual([false, true, true]);
  });

  it('lets only an admin key change the configuration and the keys', async () => {
    const operator = await createKey('a', 'operator', '--role', 'operator');
    const admin = await createKey('a', 'admin', '--role', 'admin');
    const newKey = { name: 'new', tenant: 'default', role: 'reader' };
    const change = { items: { approvers: null } };
    for (const [path, body] of [
      ['/v1/config'],
      ['/v1/config', change],
      ['/v1/keys'],
      ['/v1/keys', newKey],
      ['/v1/keys/admin/revoke', {}],
    ] as const)
      expect(await (await request('b', operator, path, body)).json()).toMatchObject({
        code: 'ROLE_MISSING',
      });
    expect((await request('b', admin, '/v1/nodes')).status).toBe(200);
    const { key } = await (await request('b', admin, '/v1/keys', newKey)).json();
    expect(await statuses(key)).toEqual([200, 200, 200]);
    expect((await request('c', admin, `/v1/keys/${key.split('_')[1]}/revoke`, {})).status).toBe(
      200,
    );
    expect(await statuses(key)).toEqual([401, 401, 401]);
    for (const items of [
      { policy: 'permit (' },
      { 'skills/x@1.0.0': '{}' },
      { 'schedules/x': '{}' },
    ])
      expect((await request('c', admin, '/v1/config', { items })).status).toBe(400);
    expect((await request('c', admin, '/v1/config', change)).status).toBe(200);
    expect(textOf('a', 'approvers')).toBeUndefined();
  });

  it('shares added skills, promotions, rollbacks and removals, and audits each', async () => {
    // The padding does not compress, so the package takes several values.
    const padding = `// ${randomBytes(100_000).toString('base64')}`;
    const [first, second] = ['1.0.0', '2.0.0'].map((version) =>
      packageOf(manifestOf('says', version), `export default () => '${version}'; ${padding}`),
    );
    for (const skill of [first, second]) valueIn(await node('b').register(skill, { by: 'ada' }));
    await until(
      'c has both',
      () =>
        node('c')
          .skills()
          .filter(({ manifest }) => manifest.name === 'says').length === 2,
    );
    let parent = null;
    for (const [name, { manifest, contentHash }] of [
      ['a', first],
      ['b', second],
      ['c', first],
    ] as const) {
      const promotion = { name: 'says', version: manifest.version, contentHash, parent };
      valueIn(await node(name).config.sync(['skills/says@1.0.0', 'skills/says@2.0.0'], 'ada'));
      parent = valueIn(
        node(name).promote({ ...promotion, by: 'ada', why: 'a test', receipts: {} }),
      ).hash;
      valueIn(await node(name).config.sync(['promotions/says'], 'ada'));
      for (const each of MEMBERS) expect(await run(each, 'says')).toBe(manifest.version);
    }
    expect((await skein('c', 'skills', 'remove', 'says@2.0.0')).stderr).toContain('3 of 3');
    expect(await run('b', 'says@2.0.0')).toBe('SKILL_NOT_FOUND');
    await until(
      'the audit log has the removal',
      async () => (await audited('skill.removed')).length > 0,
    );
    expect(await audited('skill.added')).toMatchObject([{ by: 'ada' }, { by: 'ada' }]);
    expect(await audited('skill.removed')).toMatchObject([{ by: expect.any(String) }]);
    expect(
      node('a')
        .config.view()
        .items.find(({ name }) => name === 'skills/says@1.0.0')?.by,
    ).toBe('ada');
    expect(await audited('skill.promoted')).toHaveLength(2);
    expect(await audited('skill.rolled-back')).toMatchObject([{ version: '1.0.0', by: 'ada' }]);
  });

  it("trusts the cluster's signers, but only a node's own file exempts a skill from the sandbox", async () => {
    const ann = signerKey(1);
    await apply('a', { signers: signersFile(signerLine('ann', ann, 'withoutSandbox: [bare]')) });
    const publish = async (signed: ReturnType<typeof unsignedPackage>) =>
      valueIn(await node('b').publish(Buffer.from(encodePackage(signed)).toString()));
    await publish(signedPackage(ann, 'signed', '1.0.0'));
    await until('c runs it', async () => (await run('c', 'signed')) === 1);
    const skill = packageOf(
      { ...manifestOf('bare', '1.0.0'), sandbox: false },
      'export default () => 1;',
    );
    await publish(signPackage({ ...unsignedPackage('bare', '1.0.0'), skill }, ann));
    const refusal = () =>
      node('b')
        .registry()
        .entries.find(({ name }) => name === 'bare')?.refused;
    expect(refusal()).toContain('without the sandbox');
    cluster.dataDir('b', { 'trusted-signers.yaml': textOf('b', 'signers') ?? '' });
    await until('b allows it', () => refusal() === null);
  });

  it('takes nothing but a new schedule from a guest with different files, and names it when a change is not in effect there', async () => {
    const before = node('a').config.view().items;
    const dataDir = cluster.dataDir('guest', {
      'policy.cedar': forbidding('says'),
      'approvers.yaml': 'approvers: []',
      'schedules.yaml': schedule('report', '0 0 2 2 *') + schedule('extra', YEARLY),
    });
    const ownKey = valueIn(
      new ApiKeys(dataDir, realPorts).create({
        name: 'own',
        tenant: 'default',
        role: 'admin',
        expiresAtMs: null,
      }),
    );
    await start('guest');
    await until('a has the new schedule', () => textOf('a', 'schedules/extra'));
    expect(
      node('a')
        .config.view()
        .items.filter(({ name }) => name !== 'schedules/extra'),
    ).toEqual(before);
    expect(await schedulesOf('guest')).toEqual([`extra ${YEARLY}`, `report ${YEARLY}`]);
    expect(await statuses(ownKey, ['a', 'guest'])).toEqual([401, 200]);
    expect(driftOf('guest').sort()).toEqual(['approvers', 'policy', 'schedules/report']);
    expect(await skein('guest', 'apply', '--yes')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--force'),
    });

    const folder = cluster.dataDir('input', { 'policy.cedar': PERMIT });
    const applied = await skein('a', 'apply', folder, '--yes');
    expect(applied.code).toBe(1);
    expect(applied.stderr).toContain(`(${node('guest').id}): the node keeps its own policy`);

    cluster.dataDir('guest', { 'schedules.yaml': '{}' });
    await until("the guest's schedule is removed", () => !textOf('a', 'schedules/extra'));
    await until(
      'the node has reloaded its schedules',
      async () => (await schedulesOf('a')).length < 2,
    );
    expect(await schedulesOf('a')).toEqual([`report ${YEARLY}`]);
  });

  it('fires applied schedules on whichever node hosts them, until they are pruned', async () => {
    // A node refuses to pass a run to an owner with another policy, and the owner of a run is random.
    cluster.dataDir('guest', { 'policy.cedar': PERMIT });
    const policyOf = async (name: string) => (await node(name).status()).policy.hash;
    await until(
      'the policies agree',
      async () => (await policyOf('guest')) === (await policyOf('c')),
    );
    const names = ['s1', 's2', 's3', 's4'];
    const schedules = names.map((name) => schedule(name, '*/2 * * * * *')).join('');
    const folder = cluster.dataDir('input', { 'schedules.yaml': schedules });
    const applied = await skein('c', 'apply', folder, '--yes');
    expect(applied.stdout, applied.stderr).toContain('4 changes');
    await until(
      'each has fired',
      async () => {
        const listed = await node('guest').schedules.list();
        return listed.ok && listed.value.filter(({ last }) => last).length === names.length;
      },
      60_000,
    );
    await stop('guest');
    cluster.dataDir('input', { 'schedules.yaml': schedule('report', YEARLY) });
    cluster.dataDir('input', { 'aprovers.yml': '' });
    expect(await skein('c', 'apply', folder, '--yes', '--prune')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('approvers.yaml'),
    });
    rmSync(join(folder, 'aprovers.yml'));
    expect((await skein('c', 'apply', folder, '--yes', '--prune')).stdout).toMatch(
      /remove schedules\/s1.*This removes: .*4 schedules/s,
    );
    await until('b has pruned them', async () => (await schedulesOf('b')).length < 2);
    expect(await schedulesOf('b')).toEqual([`report ${YEARLY}`]);
  });

  it('uses only its own files with ownConfig', async () => {
    const key = await createKey('a', 'shared');
    await stop('c');
    await start('c', { ownConfig: true });
    expect((await node('c').status()).policy.decidedBy).toBe('grants');
    expect(await statuses(key)).toEqual([200, 200, 401]);
    expect(readFileSync(fileOf('c', 'cluster-config.json'), 'utf8')).not.toContain(key);
  });
});
