/** Opens the actors that earlier releases stored. dev/data-fixtures/actors.ts wrote the fixtures. */
import fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import {
  type Alarm,
  alarmDefinition,
  HOUR_MS,
  STORED_ALARMS,
} from '../../../dev/data-fixtures/alarm-actors.ts';
import {
  cartDefinition,
  cartPackage,
  deskDefinition,
  STORED_CART,
  STORED_NAME,
} from '../../../dev/data-fixtures/versioned-actors.ts';
import { startNode } from '../../../entry/start.ts';
import { defineActor } from '../../../kernel/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { packageOf } from '../../../skills/index.ts';
import { portsAt, unzip } from '../../support/data-fixtures.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const FIXTURES = join(import.meta.dirname, '../../fixtures/actors');
const trusted = defineVirtualActor(alarmDefinition);
const SLOW = { timeout: 240_000 };
type Mode = 'standalone' | 'cluster';

async function startAt(wallMs: number, dataDir: string, mode: Mode): Promise<SkeinNode> {
  const cluster = mode === 'cluster' ? { cluster: { name: 'shop' } } : {};
  const node = valueIn(
    await startNode({ dataDir, threads: 1, warmHosts: 0, ...cluster }, portsAt(wallMs)),
  );
  onTestFinished(() => node.close());
  valueIn(await node.virtual.register(trusted));
  return node;
}

/** Inspecting activates no actor, so it cannot hide a reminder that was lost. */
const inspect = async (node: SkeinNode, { tenant, key }: (typeof STORED_ALARMS)[number]) =>
  valueIn(
    await node.actorBrowser.inspect(
      { tenant: tenant ?? 'default', isOperator: true },
      tenant === undefined ? trusted.kind : 'alarm',
      key,
    ),
  );

const delayOf = ({ when }: Alarm): number => ('everyMs' in when ? when.everyMs : when.afterMs);

const unpackActors = (fixture: string) => ({
  dataDir: join(unzip(join(FIXTURES, `${fixture}.zip`)), 'data'),
  ...JSON.parse(fs.readFileSync(join(FIXTURES, `${fixture}.json`), 'utf8')),
});

async function expectWhole(fixture: string, mode: Mode): Promise<void> {
  const { dataDir, startedAtMs, endedAtMs, hasReceipts } = unpackActors(fixture);
  const first = await startAt(endedAtMs, dataDir, mode);
  for (const stored of STORED_ALARMS) {
    const { state, reminders } = await inspect(first, stored);
    expect(state).toEqual({ notes: [stored.note], fired: {} });
    expect(reminders.map(({ name, payload, everyMs }) => ({ name, payload, everyMs }))).toEqual(
      stored.reminders.map(({ name, payload, when }) => ({
        name,
        payload,
        everyMs: 'everyMs' in when ? when.everyMs : undefined,
      })),
    );
    for (const [at, alarm] of stored.reminders.entries()) {
      const armedAtMs = (reminders[at]?.dueAtMs ?? 0) - delayOf(alarm);
      expect(armedAtMs).toBeGreaterThanOrEqual(startedAtMs);
      expect(armedAtMs).toBeLessThanOrEqual(endedAtMs);
    }
  }
  await first.close();

  const later = await startAt(endedAtMs + 1.5 * HOUR_MS, dataDir, mode);
  for (const stored of STORED_ALARMS) {
    const due = stored.reminders.filter(({ name }) => name !== 'later');
    const fired = Object.fromEntries(due.map(({ name, payload }) => [name, payload]));
    const { state, reminders } = await until(
      `the due reminders of ${stored.key} have fired`,
      async () => {
        const actor = await inspect(later, stored);
        return Object.keys(Object(actor.state).fired).length >= due.length && actor;
      },
      60_000,
    );
    expect(state).toEqual({ notes: [stored.note], fired });
    expect(reminders.map(({ name }) => name)).toEqual(
      stored.reminders.map(({ name }) => name).filter((name) => name !== 'ring'),
    );
  }
  // A release without receipts rejected the idempotency key, and stored nothing for this actor.
  expect(hasReceipts).toBe(!/^(10e3ca14|7ea7b46b)/.test(fixture));
  if (!hasReceipts) return;
  const once = { skill: 'alarm', key: 'once', type: 'note', timeoutMs: 60_000 };
  const ask = (payload: string, idempotencyKey: string) =>
    later.actors.ask({ ...once, payload, idempotencyKey });
  expect(await ask('other', 'order-17')).toMatchObject({
    error: { code: 'IDEMPOTENCY_KEY_REUSED' },
  });
  expect(valueIn(await ask('paid', 'order-17'))).toBe(1);
  expect(valueIn(await ask('paid', 'order-18'))).toBe(2);
}

describe.each(['10e3ca14', '7ea7b46b', '028dcbf6', '60d2dff7'])(
  'the actors that %s stored',
  SLOW,
  (commit) => {
    it('open whole on a single node, and their reminders fire', () =>
      expectWhole(`${commit}-standalone`, 'standalone'));
    withNats.it('open whole in a cluster, and their reminders fire', FULL, () =>
      expectWhole(`${commit}-cluster`, 'cluster'),
    );
  },
);

withNats.it(
  'the actors of an older single node open whole when its first start is in a cluster',
  { ...FULL, ...SLOW },
  () => expectWhole('028dcbf6-standalone', 'cluster'),
);

describe.each<Mode>(['standalone', 'cluster'])('a killed %s node of 028dcbf6', SLOW, (mode) => {
  const fixture = `028dcbf6-${mode}-killed`;
  const test = mode === 'cluster' ? withNats.it : it;
  const tier = mode === 'cluster' ? FULL : {};

  test('opens whole, and its reminders fire', FULL, () => expectWhole(fixture, mode));

  test('migrates each state from its stored version, and has released its name', tier, async () => {
    const { dataDir, endedAtMs } = unpackActors(fixture);
    const node = await startAt(endedAtMs, dataDir, mode);
    const { key, item } = STORED_CART;
    const migrated = { items: [item, 'milk'], migrated: [3] };
    const options = { timeoutMs: 60_000 };

    const cart = defineVirtualActor(cartDefinition(3));
    valueIn(await node.virtual.register(cart));
    const answer = await node.virtual.get(cart, key).ask('add', 'milk', options);
    expect(answer).toMatchObject({ value: migrated });

    const files = cartPackage(3);
    valueIn(await node.register(packageOf(JSON.parse(files['skill.json']), files['index.js'])));
    const request = { skill: 'cart', key, type: 'add', payload: 'milk', ...options };
    expect(await node.actors.ask(request)).toMatchObject({ value: migrated });

    const { names, system } = node;
    expect(await names.lookup(STORED_NAME)).toMatchObject({ error: { code: 'NAME_NOT_FOUND' } });
    const desk = system.spawn(defineActor(deskDefinition), undefined);
    valueIn(await names.register(STORED_NAME, desk));
    expect(valueIn(await names.lookup(STORED_NAME)).address).toBe(desk.address);
  });
});
