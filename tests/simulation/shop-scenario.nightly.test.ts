/** The shop's scenario passes with the shop's code, and finds each of six bugs that are planted in it. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { loadProfile } from '../../chaos/index.ts';
import { loadScenario } from '../../cli/chaos/scenario-file.ts';
import { builtInProfiles } from '../../dev/fault-profiles.ts';
import { explore, prepareScenario } from '../../entry/test-kit/scenarios/index.ts';
import { testScenario } from '../../entry/testing.ts';

const SHOP = new URL('../../examples/shop/', import.meta.url);
const { value: shop } = await loadScenario(fileURLToPath(new URL('shop.scenario.ts', SHOP)));
const PAID = 'an order is paid once if it is shipped, and otherwise not at all';
const STOCK = 'only shipped orders take stock';
const POINTS = 'a shipped order earns its points once';

/** Copies the code that the load uses, and replaces each text once. */
function releaseWith(...edits: [before: string, after: string][]): string {
  const folder = mkdtempSync(join(tmpdir(), 'skein-shop-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const left = new Map(edits);
  for (const file of ['orders.ts', 'shared.ts', 'loyalty.ts']) {
    let text = readFileSync(new URL(`workflows/${file}`, SHOP), 'utf8');
    for (const [before, after] of left)
      if (text.includes(before) && left.delete(before)) text = text.replace(before, after);
    writeFileSync(join(folder, file), text);
  }
  expect([...left.keys()]).toEqual([]);
  return folder;
}

const migration = (wayBack = '') =>
  releaseWith(
    [
      'state: () => ({ points: 0 }),',
      `version: 2, migrations: { 2: ({ points }) => ({ total: points }) }, ${wayBack} state: () => ({ total: 0 }),`,
    ],
    ['state.points +=', 'state.total +='],
    ['=> state.points,', '=> state.total,'],
  );

const CHARGE = "await ctx.call('charge', { id, cents }, RETRY);";
const RESERVE = "await ctx.call('moveStock', { ...line, quantity: -line.quantity }, RETRY);";
const EARN = "ctx.actor<typeof loyalty>('loyalty', customer).earn(cents)";
const BUGS: [name: string, invariant: string, releases: () => string[]][] = [
  [
    'a slow payment that is sent again without its key',
    PAID,
    () => [
      releaseWith([
        CHARGE,
        `const charge = () => ctx.call('charge', { id, cents }, RETRY);
        if (await Promise.race([charge(), ctx.sleep('5s').then(() => 'late')]) === 'late') await charge();`,
      ]),
    ],
  ],
  [
    'a missing compensation',
    PAID,
    () => [releaseWith(["undo.push(() => ctx.call('charge', { id, cents: -cents }, RETRY));", ''])],
  ],
  [
    'a cancellation that refunds an order which has been shipped',
    PAID,
    () => [
      releaseWith([
        "await ctx.call('ship', id, RETRY);",
        "await ctx.call('ship', id, RETRY); await ctx.call('setState', { id, state: 'shipped' }, RETRY);",
      ]),
    ],
  ],
  [
    'a migration without a way back',
    'every release can be deployed and rolled back',
    () => [releaseWith(), migration()],
  ],
  [
    'a reservation that times out and is not released',
    STOCK,
    () => [
      releaseWith([RESERVE, RESERVE.replace('RETRY', "{ timeout: '3s', retry: { attempts: 1 } }")]),
    ],
  ],
  [
    'points that a failed mail prevents',
    POINTS,
    () => [releaseWith([EARN, `ctx.call('sendMail', { to: customer }).then(() => ${EARN})`])],
  ],
];

it('has fewer than 80 lines', () => {
  expect(readFileSync(new URL('shop.scenario.ts', SHOP), 'utf8').split('\n').length).toBeLessThan(
    80,
  );
});

it.each(BUGS)('finds %s', { timeout: 1_800_000 }, async (name, invariant, releases) => {
  const prepared = await prepareScenario({ ...shop, workflows: releases() });
  const { failures } = await explore(prepared, { first: 1, last: 500, isToFirst: true });
  expect(failures).toMatchObject([{ invariant }]);
  const [{ seed, faults, only }] = failures;
  console.log(
    `${name}: seed ${seed}, ${faults.length} faults, ${only.length - faults.length} clients`,
  );
  expect(faults.length).toBeLessThanOrEqual(3);
});

it('passes with a migration that has a way back', { timeout: 600_000 }, async () => {
  const wayBack = 'downMigrations: { 2: ({ total }) => ({ points: total }) },';
  const workflows = [releaseWith(), migration(wayBack)];
  const faults = ['deploy', 'roll-back', 'crash-node', 'lost-answers'];
  const { seeds } = await testScenario(
    { ...shop, workflows },
    { faults, seeds: { from: 1, to: 20 } },
  );
  expect(seeds).toBe(20);
});

it.each(builtInProfiles().application)('passes under %s', { timeout: 600_000 }, async (name) => {
  const { value: plan } = await loadProfile(name);
  const report = await explore(await prepareScenario(shop), { first: 1, last: 10, plan });
  expect(report).toMatchObject({ isPassed: true, seeds: 10 });
});

it.each([1, 3])('passes on %i nodes', { timeout: 1_800_000 }, async (nodes) => {
  const to = nodes === 1 ? 300 : 30;
  expect((await testScenario(shop, { nodes, seeds: { from: 1, to } })).seeds).toBe(to);
});
