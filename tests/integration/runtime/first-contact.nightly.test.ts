/** Nodes that hold different files come together, and no key can do more than before. */
import { copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts } from '../../../host/index.ts';
import { keySeedOf } from '../../../runtime/data-directory/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { keyText, nodeKeyOf } from '../../../transport/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const PERMIT = 'permit (principal, action, resource);\n';
const FORBID = `${PERMIT}forbid (principal == Skill::"hello", action, resource);\n`;
const SLOW = { timeout: 120_000 };
const HTTP = { http: { port: 0 } };

const memberOf = (nodes: NatsNodes) => ({
  ...HTTP,
  cluster: { join: undefined, natsUrl: nodes.url, joinSecret: 'the secret of this test' },
});
const tryToStart = (nodes: NatsNodes, name: string) =>
  startNode({ ...nodes.standalone(name), ...memberOf(nodes) });
const keyIn = (dataDir: string) =>
  valueIn(
    new ApiKeys(dataDir, realPorts).create({
      name: 'ci',
      tenant: 'acme',
      role: 'runner',
      expiresAtMs: null,
    }),
  );
const namesOn = (node: SkeinNode) => node.config.view().items.map(({ name }) => name);
const driftOn = (node: SkeinNode) => node.config.view().drift;

/** Returns how a run that the key starts on a node ends, or 401. */
async function helloBy(key: string, node: SkeinNode) {
  const response = await fetch(`${node.httpUrl}/v1/runs?waitMs=25000`, {
    method: 'POST',
    headers: {
      authorization: `Bearer ${key}`,
      'content-type': 'application/json',
    },
    body: JSON.stringify({ skill: 'hello', input: { name: 'Ada' } }),
  });
  return response.status === 401 ? 401 : (await response.json()).state;
}

withNats.it(
  'of two members that start at once with different policies, one is refused and gives nothing',
  SLOW,
  async () => {
    await using nodes = await NatsNodes.open();
    await using cleanUp = new AsyncDisposableStack();
    const keys = [PERMIT, FORBID].map((policy, at) =>
      keyIn(nodes.dataDir(`n${at}`, { 'policy.cedar': policy })),
    );
    const started = await Promise.all([tryToStart(nodes, 'n0'), tryToStart(nodes, 'n1')]);
    const loser = started.findIndex(({ ok }) => !ok);
    const winner = valueIn(started[1 - loser] ?? started[0]);
    cleanUp.defer(winner.close);
    expect(started[loser]).toMatchObject({
      error: { code: 'CONFIG_DIFFERS', message: expect.stringContaining(`n${loser}/policy.cedar`) },
    });
    expect(await helloBy(keys[loser], winner)).toBe(401);

    valueIn(await winner.config.apply({ by: 'ada', items: { policy: [PERMIT, FORBID][loser] } }));
    cleanUp.defer(valueIn(await tryToStart(nodes, `n${loser}`)).close);
    await until('its key is accepted', async () => (await helloBy(keys[loser], winner)) !== 401);
  },
);

withNats.it(
  "an applied version overrules a new member's file, unless the member brings keys",
  SLOW,
  async () => {
    await using nodes = await NatsNodes.open();
    const first = await nodes.start('first', memberOf(nodes));
    valueIn(await first.config.apply({ by: 'ada', items: { tenants: 'tenants: {}' } }));
    const limits = 'tenants: { acme: { skills: [nothing] } }';
    keyIn(nodes.dataDir('with-key', { 'tenants.yaml': limits }));
    expect(await tryToStart(nodes, 'with-key')).toMatchObject({
      error: { code: 'CONFIG_DIFFERS' },
    });

    keyIn(nodes.dataDir('applied'));
    const alone = valueIn(await startNode(nodes.standalone('applied')));
    valueIn(await alone.config.apply({ by: 'ada', items: { tenants: limits, policy: FORBID } }));
    await alone.close();
    expect(await tryToStart(nodes, 'applied')).toMatchObject({
      error: { code: 'CONFIG_DIFFERS', message: expect.stringContaining('cluster-config.json') },
    });
    expect(namesOn(first)).toEqual(['tenants']);

    nodes.dataDir('empty', { 'tenants.yaml': limits });
    expect(driftOn(await nodes.start('empty', memberOf(nodes)))).toMatchObject([
      { name: 'tenants' },
    ]);
  },
);

withNats.it(
  'nodes that trust each other by key keep their own rules and keys until the files are equal',
  SLOW,
  async () => {
    await using nodes = await NatsNodes.open();
    const dirs = [PERMIT, FORBID].map((policy, at) =>
      nodes.dataDir(`n${at}`, { 'policy.cedar': policy }),
    );
    const trustedKeys = dirs.map((dir) =>
      keyText(nodeKeyOf(valueIn(keySeedOf(dir, realPorts.random))).publicKey),
    );
    const [lax, strict] = dirs.map(keyIn);
    const options = { ...HTTP, cluster: { join: undefined, natsUrl: nodes.url, trustedKeys } };
    const [n0, n1] = [await nodes.start('n0', options), await nodes.start('n1', options)];
    const outcomes = () =>
      Promise.all([lax, strict].flatMap((key) => [helloBy(key, n0), helloBy(key, n1)]));
    expect(await outcomes()).toEqual(['succeeded', 401, 401, 'failed']);
    expect(driftOn(n1)).toMatchObject([
      { name: 'policy', reason: expect.stringContaining('keeps all its own') },
    ]);

    valueIn(await n0.config.apply({ by: 'ada', items: { policy: FORBID } }));
    await until('both keys work on both', async () =>
      (await outcomes()).every((each) => each === 'failed'),
    );
  },
);

withNats.it("a guest with a policy of its own refuses the cluster's keys", SLOW, async () => {
  await using nodes = await NatsNodes.open();
  const key = keyIn(nodes.dataDir('host', { 'policy.cedar': FORBID }));
  await nodes.start('host', HTTP);
  const dataDir = nodes.dataDir('guest', { 'policy.cedar': PERMIT });
  const guest = await nodes.start('guest', HTTP);
  expect(await helloBy(key, guest)).toBe(401);
  rmSync(join(dataDir, 'policy.cedar'));
  await until(
    "it follows the cluster's policy",
    async () => (await helloBy(key, guest)) === 'failed',
  );
});

withNats.it(
  'a key that was revoked before the first start stays revoked, and no file lifts the policy',
  SLOW,
  async () => {
    await using nodes = await NatsNodes.open();
    const dataDir = nodes.dataDir('x', { 'policy.cedar': FORBID });
    const key = keyIn(dataDir);
    copyFileSync(join(dataDir, 'api-keys.json'), join(nodes.dataDir('y'), 'api-keys.json'));
    valueIn(new ApiKeys(dataDir, realPorts).revoke('ci'));
    const [x, y] = [
      await nodes.start('x', memberOf(nodes)),
      await nodes.start('y', memberOf(nodes)),
    ];
    expect([await helloBy(key, x), await helloBy(key, y)]).toEqual([401, 401]);

    nodes.dataDir('y', { 'tenants.yaml': 'tenants: { acme: { runPerSecond: 1 } }' });
    await until('the invalid file is drift', () => driftOn(y)[0]?.reason.includes('runsPerSecond'));
    nodes.dataDir('x', { 'policy.cedar': '' });
    await until('the empty file is drift', () => driftOn(x)[0]?.reason.includes('empty'));
    await nodes.stop('x');
    rmSync(join(dataDir, 'policy.cedar'));
    expect(driftOn(await nodes.start('x', memberOf(nodes)))).toEqual([]);
    expect(y.config.view().items).toMatchObject([{ name: 'policy', text: FORBID }]);
  },
);

withNats.it(
  'neither a typo, an earlier version of the policy nor a start with its own configuration lets a key in',
  SLOW,
  async () => {
    await using nodes = await NatsNodes.open();
    nodes.dataDir('first', { 'policy.cedar': FORBID });
    const first = await nodes.start('first', memberOf(nodes));
    valueIn(await first.config.apply({ by: 'ada', items: { policy: PERMIT } }));
    const REFUSED = { error: { code: 'CONFIG_DIFFERS' } };
    keyIn(nodes.dataDir('new', { 'policy.cedar': FORBID.slice(0, -2) }));
    expect(await tryToStart(nodes, 'new')).toMatchObject({
      error: { message: expect.stringContaining('invalid') },
    });
    nodes.dataDir('new', { 'policy.cedar': FORBID });
    expect(await tryToStart(nodes, 'new')).toMatchObject(REFUSED);
    await nodes.start('new', { ...memberOf(nodes), ownConfig: true });
    await nodes.stop('new');
    expect(await tryToStart(nodes, 'new')).toMatchObject(REFUSED);
    expect(namesOn(first)).toEqual(['policy']);
  },
);
