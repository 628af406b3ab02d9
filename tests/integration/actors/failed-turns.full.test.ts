/** Failed turns and active actors in the CLI and the HTTP API: who sees them, and on which node. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { FAILED_TURNS } from '../../../api/http/failed-turns.ts';
import { ApiKeys } from '../../../api/http/index.ts';
import { checker, valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts } from '../../../host/index.ts';
import { FAILING_SHOP } from '../../support/failing-shop.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const QUIET = { threads: 1, log: { level: 'silent', format: 'json' } } as const;

function directory(): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-failed-turns-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }));
  return dataDir;
}

function clientOf(
  url: string,
  dataDir: string,
  tenant: string,
  role: 'runner' | 'operator' | 'admin',
) {
  const fields = { name: `${role} of ${tenant}`, tenant, role, expiresAtMs: null };
  return new SkeinClient({ url, key: valueIn(new ApiKeys(dataDir, realPorts).create(fields)) });
}

it('shows a failure to its tenant and to admins, through a restart and until the tenant is deleted', async () => {
  const dataDir = directory();
  const skein = async (...args: string[]) => (await skeinInProcess(args, dataDir)).stdout;
  let app = await connect({ dataDir, node: QUIET });
  onTestFinished(() => app.close());
  await app.tenant('acme').configure({});
  await app.tenant('acme').deploy({ files: FAILING_SHOP });
  const acme = clientOf(app.url, dataDir, 'acme', 'runner');
  const operator = clientOf(app.url, dataDir, 'default', 'operator');
  const admin = clientOf(app.url, dataDir, 'default', 'admin');
  await acme.ask('cart', 'ada', 'add');
  for (let calls = 0; calls < 60; calls++)
    await expect(acme.ask('cart', 'ada', 'pay')).rejects.toThrow('bad tax table');

  const found = await acme.failedTurns();
  expect(checker(FAILED_TURNS.answer)(found)).toMatchObject({ ok: true });
  const cause = {
    tenant: 'acme',
    kind: 'cart',
    method: 'pay',
    version: expect.stringContaining('@'),
    code: 'SKILL_THREW',
    at: expect.stringMatching(/^cart\.ts:7:/),
    stack: expect.stringContaining('cart.ts:7:'),
    count: 60,
  };
  expect(found).toMatchObject({ causes: [cause], unavailable: [] });
  const after = new Date(Date.parse(found.causes[0].lastAt) + 1);
  for (const filter of [{ since: after }, { kind: 'other' }, { key: 'bob' }])
    expect((await acme.failedTurns(filter)).causes, JSON.stringify(filter)).toEqual([]);
  expect((await operator.failedTurns()).causes).toEqual([]);
  expect((await operator.failedTurns({ kind: 'cart', key: 'ada' })).causes).toEqual([]);
  await expect(operator.failedTurns({ allTenants: true })).rejects.toThrow('ROLE_MISSING');
  expect((await admin.failedTurns({ allTenants: true })).causes).toMatchObject([cause]);
  expect(await skein('failures')).toMatch(
    /60 actor turns failed.*cart\.pay, tenant acme.*bad tax/s,
  );
  expect(await skein('failures', '--actor', 'other')).toMatch(/^No failed turns of other/);
  const show = ['actors', 'show', 'cart', 'ada', '--tenant', 'acme'];
  expect(await skein(...show)).toMatch(/Recent turns.*pay .*SKILL_THREW.*cart\.ts:7:/s);

  const following = skein(...show, '--follow', '11', '--json');
  await until('the follower has printed a new turn', async () => {
    await acme.ask('cart', 'ada', 'add');
    return Promise.race([following, false]);
  });
  const followed = (await following)
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(followed.map(({ sequence }) => sequence - followed[0].sequence)).toEqual([
    0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10,
  ]);

  await app.close();
  expect(JSON.parse(await skein('failures', '--json'))).toMatchObject([{ ...cause, runs: [] }]);
  app = await connect({ dataDir, node: QUIET });
  expect(JSON.parse(await skein('failures', '--json'))).toMatchObject([cause]);
  const again = clientOf(app.url, dataDir, 'acme', 'runner');
  for (let calls = 0; calls < 60; calls++) await again.ask('cart', 'ada', 'pay').catch(() => null);
  expect(await skein('alerts')).toContain('cart.pay of tenant acme');
  await app.tenant('acme').delete();
  expect(await skein('alerts')).not.toContain('acme');
  expect(JSON.parse(await skein('failures', '--json'))).toEqual([]);
  await app.tenant('acme').configure({});
  await app.tenant('acme').deploy({ files: FAILING_SHOP });
  expect(JSON.parse(await skein(...show, '--json'))).toMatchObject({
    recentTurns: [],
    failures: [],
  });
});

withNats.it(
  'answers for the cluster on any node, and names a node that does not answer',
  async () => {
    const methods = {
      open() {
        throw new Error('jammed');
      },
    };
    const [first, second] = [directory(), directory()];
    const options = { ...QUIET, http: { port: 0 } };
    const host = valueIn(
      await startNode({ ...options, dataDir: first, cluster: { name: 'shop' } }),
    );
    onTestFinished(() => host.close());
    const cluster = { join: valueIn(host.invite('other')) };
    const other = valueIn(await startNode({ ...options, dataDir: second, cluster }));
    onTestFinished(() => other.close());
    for (const kind of ['door', 'safe']) {
      const actor = defineDurableActor({ kind, state: () => ({}), methods });
      valueIn(await host.actors.register(actor, { expose: kind === 'door' }));
      await host.actors.ask({ skill: kind, key: 'k', type: 'open', timeoutMs: 60_000 });
    }
    const runner = clientOf(other.httpUrl, second, 'default', 'runner');
    const operator = clientOf(other.httpUrl, second, 'default', 'operator');
    await until(
      'the other node lists the actors',
      async () => (await operator.actors()).length === 2,
    );
    expect(await runner.actors()).toEqual([{ skill: 'door', key: 'k' }]);
    expect((await skeinInProcess(['actors', 'ls'], second)).stdout).toMatch(/door +default +k/);
    const { name } = other.members.names().find(({ node }) => node === host.id);
    expect(name).not.toBe(host.id);
    const shown = await skeinInProcess(['actors', 'show', 'door', 'k'], second);
    expect(shown.stdout).toContain(`active on ${name}\n`);
    expect((await runner.failedTurns()).causes).toMatchObject([
      { kind: 'door', version: null, at: expect.stringMatching(/^failed-turns\.full\.test\.ts:/) },
    ]);
    expect((await operator.failedTurns()).causes).toHaveLength(2);
    expect((await runner.inspectActor('door', 'k')).recentTurns).toMatchObject([
      { method: 'open', error: { code: 'SKILL_THREW' } },
    ]);

    // A node of an earlier release has no handler for these requests either.
    const { system } = other;
    const ask = system.ask.bind(system);
    system.ask = (ref, type, ...rest) =>
      ask(ref, type === 'failures' || type === 'active' ? 'unknown' : type, ...rest);
    expect(await runner.failedTurns()).toMatchObject({ causes: [], unavailable: [host.id] });
    for (const command of [['failures'], ['actors', 'ls']])
      expect((await skeinInProcess(command, second)).stderr).toContain('did not answer');
  },
);
