/** Flow control together with pauses, drains, retries, upgrades and children, on virtual time. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sleep, valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';
import { workflowFiles } from '../../support/workflows.ts';

const by = 'ada';
const OPTIONS = {
  free: '{}',
  one: '{ concurrency: { limit: 1 } }',
  two: '{ concurrency: { limit: 2 } }',
  rate: "{ rateLimit: { limit: 1, per: '10s' } }",
  quiet: "{ debounce: { for: '5s', maxWait: '12s' } }",
};
const sourceWith = (options: string) => `import { workflow } from 'skein/workflow';
const job = workflow('job', async (ctx, id) => {
  await ctx.call('note', id);
  await ctx.sleep('3s');
  if (id.startsWith('parent')) await ctx.child(job, 'child', { detached: id.endsWith('detaches') });
}, ${options});
export default job;`;

const files = workflowFiles();
const built = {};
beforeAll(async () => {
  for (const [name, options] of Object.entries(OPTIONS))
    built[name] = valueIn(await loadSkillPackage(files.write(`${name}.ts`, sourceWith(options))));
});
afterAll(files.remove);

/** The code of a run whose ID starts with `slow` reaches its gates 8 s late, and that of `late` starts that late. */
function setUp(version: keyof typeof OPTIONS) {
  const packages = { job: built[version] };
  const service = { isDown: false, ids: [] as string[], times: [] as number[] };
  const note = (id: string) => {
    if (service.isDown) throw new Error('down');
    service.ids.push(id);
    service.times.push(engine.time.clock.monotonicMs());
  };
  const beforeActivation = ({ inputs }) =>
    /"slow.*isProbe|"late","kind/.test(inputs[0]?.[1]) && sleep(engine.time.timers, 8_000);
  const engine = simulatedEngine({ packages, tools: { note }, beforeActivation });
  return {
    engine,
    service,
    packages,
    pass: (seconds: number) => engine.time.advance(seconds * 1_000),
    start: (...ids: string[]) => ids.map((input) => engine.start('job', { input })),
    steer: (action: string, { runId }, ...args) =>
      engine.must(engine.control[action](runId, ...args)),
    gaps: () =>
      service.times.slice(1).map((atMs, at) => Math.round((atMs - service.times[at]) / 1_000)),
  };
}

describe('a queue', () => {
  it.each(['one', 'rate'])(
    'follows the order of acceptance, not of arrival (%s)',
    async (limit) => {
      const { start, pass, service } = setUp(limit);
      start('slow', 'b', 'c');
      await pass(40);
      expect(service.ids).toEqual(['slow', 'b', 'c']);
    },
  );

  it('waits for an earlier start that is still being recorded', async () => {
    const { engine, start, pass, service } = setUp('one');
    const { index, time } = engine;
    index.find = (id) => {
      delete index.find;
      return sleep(time.timers, 5_000).then(() => index.find(id));
    };
    start('a', 'b');
    await pass(15);
    expect(service.ids).toEqual(['a', 'b']);
  });

  it('counts a rate from the time at which the code starts', async () => {
    const { start, pass, gaps } = setUp('rate');
    start('late', 'b');
    await pass(30);
    expect(gaps()).toEqual([10]);
  });

  it('passes over a paused run, which gets its position back', async () => {
    const { start, pass, steer, service } = setUp('rate');
    const [, paused] = start('a', 'b', 'c', 'd');
    await pass(5);
    await steer('pause', paused, by);
    await pass(10);
    await steer('resume', paused);
    await pass(20);
    expect(service.ids).toEqual(['a', 'c', 'b', 'd']);
  });

  it('keeps its rate after a drain and a restart', async () => {
    const { engine, start, pass, gaps } = setUp('rate');
    start('a', 'b', 'c', 'd');
    await pass(5);
    engine.runs.drain();
    await pass(40);
    await engine.restart();
    await pass(60);
    expect(gaps().slice(1)).toEqual([10, 10]);
  });

  it("lets an operator's signal start a run beyond the limit", async () => {
    const { start, pass, steer, service } = setUp('rate');
    const [, , urgent] = start('a', 'b', 'c');
    await pass(4);
    await steer('signal', urgent, 'skein/rateLimit', { by });
    await pass(1);
    expect(service.ids).toEqual(['a', 'c']);
    expect(urgent.events.find(({ type }) => type === 'workflow.waiting').unread).toBeUndefined();
  });

  it('holds retried runs, including one that was cancelled in it', async () => {
    const { start, pass, steer, service, gaps } = setUp('rate');
    service.isDown = true;
    const runs = start('a', 'b', 'c');
    await pass(18);
    await steer('cancel', runs[2], by);
    await pass(20);
    service.isDown = false;
    for (const run of runs) await steer('retry', run, { by });
    await pass(30);
    expect(service.ids).toEqual(['a', 'b', 'c']);
    expect(gaps()).toEqual([10, 10]);
  });

  it('holds forks', async () => {
    const { start, pass, steer, gaps } = setUp('one');
    const [run] = start('a');
    await pass(10);
    for (const _ of [1, 2]) await steer('fork', run, { by, from: 'note-1', mayRepeat: true });
    await pass(10);
    expect(gaps()[1]).toBe(3);
  });
});

describe('an upgrade', () => {
  it.each([
    ['one', 'two'],
    ['one', 'free'],
    ['one', 'rate'],
    ['free', 'one'],
  ])('from %s to %s succeeds, and applies to a queued run', async (from, to) => {
    const { engine, start, pass, steer, packages, service, gaps } = setUp(from);
    const runs = start('a', 'b');
    while (service.ids.length === 0) await pass(0.1);
    packages.job = built[to];
    for (const run of runs)
      expect(await steer('upgrade', run, { by })).toMatchObject({ isChanged: true });
    await pass(10);
    expect(gaps()[0]).toBeLessThan(2);
    expect(await engine.list({ state: 'succeeded' })).toHaveLength(2);
  });
});

describe('a debounce', () => {
  it.each([
    ['slow', 'b'],
    ['a', 'slow'],
  ])('of %s and then %s executes only the latter', async (first, last) => {
    const { engine, start, pass, service } = setUp('quiet');
    const [earlier, later] = start(first, last);
    await pass(20);
    expect(service.ids).toEqual([last]);
    expect((await engine.outcomeOf(earlier)).error.message).toContain(later.runId);
  });

  it('starts a run after the longest wait, although others keep coming', async () => {
    const { start, pass, service } = setUp('quiet');
    for (const id of 'abcdefgh') {
      start(id);
      await pass(3.5);
    }
    expect(service.ids).toEqual(['d', 'h']);
  });

  it('executes only the last of a burst that an outage has delayed beyond the longest wait', async () => {
    const { engine, start, pass, service } = setUp('quiet');
    engine.runs.drain();
    start('a', 'b', 'slow');
    await pass(20);
    await engine.restart();
    await pass(20);
    expect(service.ids).toEqual(['slow']);
  });

  it('does not let the retry of a superseded run write stale input', async () => {
    const { engine, start, pass, steer, service } = setUp('quiet');
    const [stale, later] = start('a', 'b');
    await pass(20);
    await expect(steer('retry', stale, { by })).rejects.toThrow(
      `superseded by the later run ${later.runId}`,
    );
    await pass(20);
    expect(service.ids).toEqual(['b']);
    expect((await engine.outcomeOf(stale)).error.code).toBe('RUN_CANCELLED');
  });

  it.each([
    ['was superseded on arrival', 'slow', false],
    ['was cancelled before the later run came', 'a', true],
  ])('refuses the retry of a run that %s', async (_, id, isCancelled) => {
    const { start, pass, steer, service } = setUp('quiet');
    const [stale] = start(id);
    await pass(1);
    if (isCancelled) await steer('cancel', stale, by);
    start('b');
    await pass(20);
    await expect(steer('retry', stale, { by })).rejects.toThrow('superseded by the later run');
    await pass(20);
    expect(service.ids).toEqual(['b']);
  });

  it('retries a superseded run if the later one was cancelled before it started', async () => {
    const { start, pass, steer, service } = setUp('quiet');
    const [earlier] = start('a');
    await pass(1);
    const [later] = start('b');
    await pass(1);
    await steer('cancel', later, by);
    await pass(20);
    await steer('retry', earlier, { by });
    await pass(20);
    expect(service.ids).toEqual(['a']);
  });
});

it.each([
  ['one', ['parent'], ['WORKFLOW_DEADLOCKED']],
  ['two', ['parent', 'parent'], ['WORKFLOW_DEADLOCKED', 'ok']],
  ['two', ['parent', 'a', 'b'], ['ok', 'ok', 'ok']],
  ['one', ['parent detaches'], ['ok']],
])('under a limit of %s, the runs %j end as %j', async (limit, ids, expected) => {
  const { engine, start, pass } = setUp(limit);
  const runs = start(...ids);
  await pass(20);
  expect(await engine.list({ isOpen: true })).toEqual([]);
  const outcomes = await Promise.all(runs.map(({ outcome }) => outcome));
  expect(outcomes.map(({ error }) => error?.code ?? 'ok').sort()).toEqual(expected);
});

it.each([
  ["{ debounce: { for: '1s', maxwait: '5s' } }", '/debounce/maxwait'],
  ['{ concurency: { limit: 1 } }', '/concurency'],
])('refuses %s in any workflow of a file', async (options, pointer) => {
  const before = `workflow('other', async () => 1, ${options});`;
  expect((await loadSkillPackage(files.make('', { before }))).error).toMatchObject({
    code: 'MANIFEST_INVALID',
    details: { pointer, found: 'an unknown option of workflow other' },
  });
});
