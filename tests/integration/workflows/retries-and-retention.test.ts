/** What one retry repeats, and what retention keeps for children and continuations, on virtual time. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sleep, valueIn } from '../../../contracts/index.ts';
import { Retention } from '../../../runs/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';
import { recordingLog } from '../../support/systems.ts';
import { runOn } from '../../support/virtual-run.ts';
import { workflowFiles } from '../../support/workflows.ts';

const SOURCE = `import { workflow } from 'skein/workflow';
const sender = workflow('sender', (ctx, n) => ctx.call('send', n));
const tidy = workflow('tidy', (ctx) => ctx.sleep('1h').finally(() => ctx.shield(() => ctx.sleep(1))));
const sendAll = (ctx) => [1, 2, 3].map((n) => ctx.call('send', n));
const rethrow = (results) => { for (const { reason } of results) if (reason) throw reason; };
const cases = {
  calls: (ctx) => Promise.all(sendAll(ctx)),
  children: (ctx) => Promise.all([1, 2, 3].map((n) => ctx.child(sender, n))),
  wrapped: (ctx) => Promise.all(sendAll(ctx)).catch((cause) => { throw new Error('no', { cause }); }),
  branches: async (ctx) =>
    rethrow(await Promise.allSettled([...sendAll(ctx), ctx.sleep('5s').then(() => ctx.sleep('1s'))])),
  fallback: async (ctx) => {
    await ctx.call('send', 0).catch(() => ctx.sleep('1s'));
    await cases.branches(ctx).catch(() => { throw new Error('no'); });
  },
  continued: (ctx) => ctx.continueAsNew('calls'),
  compensates: (ctx) => cases.calls(ctx).finally(() => ctx.sleep('1s')),
  saga: (ctx) => cases.compensates(ctx).catch((cause) => { throw new Error('no', { cause }); }),
  sibling: (ctx) => Promise.all([ctx.child(sender, 1), ctx.child(tidy)]),
  refunds: (ctx) => cases.calls(ctx).catch(() => ctx.call('send', 'refund')),
  timesOut: (ctx) => Promise.race([cases.calls(ctx), ctx.sleep(50)]).then(() => ctx.call('send', 'refund')),
  staggered: (ctx) => Promise.all([1, 2, 3].map((n) => ctx.sleep(20 * n).then(() => ctx.call('send', n)))),
  inbox: async (ctx) => {
    const item = await ctx.signal('item');
    if (item === 'end') return item;
    await ctx.call('send', item);
    return ctx.continueAsNew('inbox');
  },
  parent: (ctx) => ctx.child(flow, 'inbox'),
};
const flow = workflow('flow', async (ctx, name) => cases[name](ctx));
export default flow;`;

const by = 'ada';
const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  packages.flow = valueIn(await loadSkillPackage(files.write('flow.ts', SOURCE)));
});
afterAll(files.remove);

async function started(input: string, { isDown = false } = {}) {
  const service = { isDown, sent: [] };
  const send = async (item) => {
    await sleep(engine.time.timers, 100);
    if (service.isDown) throw new Error('down');
    service.sent.push(item);
  };
  const engine = simulatedEngine({ packages, tools: { send } });
  const { journal, contents, index, time, control } = engine;
  const keep = { succeededMs: 1_000, failedMs: 100_000 };
  const { clock, timers } = time;
  new Retention({ journal, contents, index, clock, timers, keep, log: recordingLog().log });
  const run = engine.start('flow', { input });
  await time.advance(25_000);
  const signal = async (runId, value, idempotencyKey = `key-${value}`) => {
    const sent = await runOn(time, control.signal(runId, 'item', { by, value, idempotencyKey }));
    await time.advance(200);
    return sent.error?.code;
  };
  return { engine, time, control, service, run, signal };
}

describe('a retry after an outage', () => {
  it.each(['calls', 'children', 'wrapped', 'branches', 'staggered', 'fallback', 'continued'])(
    'completes a run of %s',
    async (name) => {
      const { engine, time, control, service, run } = await started(name, { isDown: true });
      service.isDown = false;
      engine.runs.drain();
      await engine.must(control.retry(run.runId, { by }));
      await engine.restart();
      await time.advance(1_000);
      expect(await engine.outcomeOf(run)).toMatchObject({ ok: true });
      expect(service.sent.sort()).toEqual([1, 2, 3]);
    },
  );

  it.each(['refunds', 'timesOut'])(
    'repeats no call that the code has given up (%s)',
    async (name) => {
      const { engine, time, control, service, run } = await started(name, { isDown: true });
      service.isDown = false;
      await engine.must(control.retry(run.runId, { by }));
      await time.advance(1_000);
      expect(service.sent).toEqual(['refund']);
    },
  );

  it.each(['compensates', 'saga', 'sibling'])(
    'is refused once code has acted on the failure (%s)',
    async (name) => {
      const { time, control, run } = await started(name, { isDown: true });
      const { error } = await runOn(time, control.retry(run.runId, { by }));
      expect(error).toMatchObject({ code: 'RUN_CONFLICT', details: { state: 'past its failure' } });
    },
  );
});

describe('retention', () => {
  it('keeps the ID and the signal keys of a chain, and deletes it after its last run', async () => {
    const { engine, time, control, service, run, signal } = await started('inbox');
    for (const item of [1, 2, 3]) await signal(run.runId, item);
    await time.advance(30_000);
    const [latest, first, ...others] = await engine.list();
    expect([first.runId, ...others]).toEqual([run.runId]);
    expect((await engine.must(control.follow(run.runId))).continuedAs).toBe(latest.runId);
    expect(await signal(run.runId, 2)).toBeUndefined();
    expect(await signal(run.runId, 9, 'key-1')).toBe('IDEMPOTENCY_KEY_REUSED');
    await signal(run.runId, 'end');
    expect(service.sent).toEqual([1, 2, 3]);
    await time.advance(30_000);
    expect(await engine.list()).toEqual([]);
  });

  it('keeps the result of a child that has continued, for its paused parent', async () => {
    const { engine, time, control, run, signal } = await started('parent');
    const [child] = await engine.list({ label: `skein/parent=${run.runId}` });
    await engine.must(control.pause(run.runId, by));
    for (const item of [1, 2, 3, 'end']) await signal(child.runId, item);
    await time.advance(30_000);
    expect(await engine.list()).toHaveLength(3);
    await engine.must(control.resume(run.runId));
    expect(await runOn(time, run.outcome)).toMatchObject({ value: 'end' });
    await time.advance(40_000);
    expect(await engine.list()).toEqual([]);
  });
});

it('a continuation inherits the latest 10,000 signal keys', async () => {
  const { engine } = await started('inbox');
  const keys = engine.runs.inheritedKeys;
  for (const round of [0, 1, 2]) {
    const signalKeys = new Map(
      Array.from({ length: 5_001 }, (_, at) => [`${round}-${at}`, 'hash']),
    );
    const record = { started: { runId: `r${round}` }, signalKeys, retryKeys: new Map() };
    const [{ type, ...body }] = await engine.must(keys.passOn(record));
    await engine.must(
      engine.journal.append(`run/r${round + 1}`, [
        { type: 'first', body: {} },
        { type, body },
      ]),
    );
  }
  const isKnown = async (key) =>
    (await runOn(engine.time, keys.answerToRepeat('r3', 'signal', { key, hash: 'hash' })))?.ok;
  expect([await isKnown('0-0'), await isKnown('1-2'), await isKnown('2-5000')]).toEqual([
    undefined,
    true,
    true,
  ]);
});
