/** How refused calls and retried turns count in a node's metrics, objectives and comparisons of versions. */
import { expect, it } from 'vitest';
import { durableActorType } from '../../../actors/durable/durable-actor-type.ts';
import { failure, sleep, success, valueIn } from '../../../contracts/index.ts';
import { objectivesOf } from '../../../ops/alerts/objectives.ts';
import { ActorVersions } from '../../../runtime/deployments/actor-versions.ts';
import { NodeWork } from '../../../runtime/observability/node-work.ts';
import { observeWork } from '../../../runtime/observability/work-metrics.ts';
import { answer, errorOf, times, world } from '../../support/virtual-world.ts';

/** The method `fail` throws, and `send` and `remind` cause a turn of `fail`. */
const fakeSandbox =
  (timers) =>
  async ({ cause, deployed }) => {
    const method = cause.type ?? cause.name;
    await sleep(timers, 100);
    if (method === 'fail') return failure('SKILL_THREW', { skill: 'cart', reason: 'poison' });
    const messages =
      method === 'send' ? [{ kind: 'cart', key: 'bob', type: 'fail', payload: null }] : [];
    const reminders = method === 'remind' ? [{ name: 'fail', afterMs: 100 }] : [];
    const code = deployed.get('cart');
    return success({ state: {}, reply: null, reminders, messages, version: '1.0.0', code });
  };

async function carts() {
  const { actors, time, run } = await world({ partitions: 1 });
  const code = {
    manifest: { name: 'cart', version: '1.0.0' },
    deployment: { name: 'shop', version: '2' },
  };
  const preferred = success({ codeId: 'a', packages: new Map([['cart', code]]) });
  const versions = new ActorVersions({ system: time }, fakeSandbox(time.timers));
  const source = { preferred, stored: async () => [] };
  const runner = (...given) => versions.run(source, ...given);
  const cart = durableActorType('cart', runner, { pipelined: true }, () => false);
  valueIn(await run(actors.registerAs(cart, { form: 'durable', exposure: {} })));
  const work = new NodeWork({ clock: time.clock });
  work.observe(actors);
  const ask = (type: string, timeoutMs = 1_000) =>
    actors.get(cart, 'acme/ada').ask('message', { type }, { timeoutMs });
  return { time, run, versions, work, ask };
}

/** Returns the series of `skein_actor_turns_total` that have an outcome. */
function turnSeries(work: NodeWork, outcome: string) {
  const series = [];
  const observe = (value, labels) =>
    labels.outcome === outcome && series.push({ ...labels, value });
  const create = (name) => ({
    addCallback: (read) => name === 'skein_actor_turns_total' && read({ observe }),
  });
  observeWork(
    { tenantMeter: { createObservableCounter: create, createObservableGauge: create } },
    work,
  );
  return series;
}

it('the calls that a hot key refuses count by method and against the objective, and invented methods share a series', async () => {
  const { run, work, ask } = await carts();
  for (let at = 0; at < 3; at++) answer(await run(ask('add')));
  const calls = [...times(50, () => ask('add')), ...times(300, (at) => ask(`invented${at}`))];
  const results = (await run(Promise.all(calls))).map(errorOf);
  const refused = results.filter((each) => each === 'not-delivered ACTOR_OVERLOADED').length;
  expect(refused).toBeGreaterThan(330);
  const labels = { tenant: 'acme', kind: 'cart', cause: 'call', outcome: 'refused' };
  expect(turnSeries(work, 'refused')).toEqual([
    { ...labels, method: 'add', value: refused - 300 },
    { ...labels, method: '(other)', value: 300 },
  ]);
  expect(work.turns.all.failed).toBe(refused);
  expect(work.turns.recent()).toMatchObject([{ method: 'add', recent: { failed: 0 } }]);
});

it('the Prometheus objective of turns counts refused calls as bad events', () => {
  const { bad, all } = objectivesOf({}).find(({ name }) => name === 'turns');
  expect(bad('5m')).toContain('outcome=~"failed|refused"');
  expect(all('5m')).toContain('outcome=~"ok|failed|refused"');
});

it.each(['send', 'remind'])(
  'a turn that is retried after %s counts against its version only once',
  async (method) => {
    const { time, run, versions, work, ask } = await carts();
    answer(await run(ask(method)));
    await time.advance(40_000);
    expect(work.turns.all.failed).toBeGreaterThan(4);
    expect(versions.turns.of('acme')).toEqual([{ id: 'shop@2', succeeded: 1, failed: 1 }]);
    const blamed = work.turns.recent().filter((each) => each.version && each.method === 'fail');
    expect(blamed).toMatchObject([{ version: 'shop@2', recent: { failed: 1 } }]);
  },
);
