/** Handlers, updates, abort signals, shields and timers, on virtual time. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { sleep, valueIn } from '../../../contracts/index.ts';
import { readRun } from '../../../runs/history/load-run.ts';
import { RunIndex } from '../../../runs/index.ts';
import { loadSkillPackage, packageOf } from '../../../skills/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';
import { runOn } from '../../support/virtual-run.ts';
import { workflowFiles } from '../../support/workflows.ts';

const HOUR = 3_600_000;
const by = 'ada';
const bodies = [];
/** Adds the body of a workflow to the one bundle that all tests share, and returns its number. */
const code = (body) => bodies.push(body) - 1;
const cases = (list) => list.map((body) => [body.replace(/\s+/g, ' ').slice(0, 90), code(body)]);
const sourceOf = (release) => `import { workflow } from 'skein/workflow';
const release = ${release};
const delay = (ms) => new Promise((done) => setTimeout(done, ms));
const tidy = workflow('tidy', (ctx) => ctx.sleep('9d').finally(() => ctx.shield(() => ctx.call('note', 'tidied'))));
const nap = workflow('nap', (ctx) => ctx.sleep('3h').then(() => 'rested'), { limits: { cpuMs: 9 }, priority: 1 });
const capped = workflow('capped', async (ctx) => { for (;;) await ctx.call('note'); }, { budget: { attempts: 2 } });
const bodies = [${bodies.map((body) => `async (ctx, input) => {\n${body}\n}`)}];
export default workflow('flow', (ctx, input) => bodies[input.body](ctx, input));`;

const files = workflowFiles();
const releases = [];
beforeAll(async () => {
  for (const release of [1, 2])
    releases.push(
      valueIn(await loadSkillPackage(files.write(`${release}/flow.ts`, sourceOf(release)))),
    );
});
afterAll(files.remove);

async function start(body, { runtime, key } = {}) {
  const [{ manifest, source }] = releases;
  const flow = runtime ? packageOf({ ...manifest, workflow: { runtime } }, source) : releases[0];
  const packages = { flow };
  const notes = [];
  const tools = {
    note: (value) => void notes.push(value),
    slow: (value) => sleep(engine.time.timers, 1_000).then(() => value),
    hang: (_, { signal }) =>
      new Promise((_, reject) =>
        signal.addEventListener('abort', () => reject(new Error('canceled'))),
      ),
    flaky: (value) => {
      if (!run.isMended) throw new Error('down');
      notes.push(value);
    },
  };
  const engine = simulatedEngine({ packages, tools });
  const request = { target: { kind: 'skill', skill: 'flow' }, input: { body }, key };
  const { runId } = await runOn(
    engine.time,
    new Promise((started) => void engine.runs.execute(request, started)),
  );
  const act = async (name, ...args) => {
    const result = await runOn(engine.time, engine.control[name](runId, ...args));
    await engine.time.advance(10);
    return result;
  };
  const run = {
    engine,
    runId,
    notes,
    act,
    pass: (ms) => engine.time.advance(ms),
    signal: async (name, value) => valueIn(await act('signal', name, { by, value })),
    update: (name, value, more) => act('update', name, { by, value, ...more }),
    send: (name, value, more) => engine.control.update(runId, name, { by, value, ...more }),
    signalWithStart: (name, value) =>
      runOn(
        engine.time,
        new Promise(
          (sent) => void engine.runs.execute({ ...request, signal: { name, value } }, sent),
        ),
      ),
    deploy: () => Object.assign(packages, { flow: releases[1] }),
    outcome: () => engine.outcomeOf({ runId }),
    warnings: async (id = runId) =>
      (await engine.must(readRun(engine.journal, id))).flatMap(({ type, body }) =>
        type === 'workflow.warned' ? body.message : [],
      ),
  };
  await run.pass(10);
  return run;
}

describe('an update', () => {
  const counter = code(`let { total = 0 } = input, next;
    const positive = { '~standard': { validate: (n) => n > 0 ? { value: Number(n) } : { issues: [{ message: 'not positive' }] } } };
    ctx.on('add', async (n) => { await ctx.call('slow'); return (total += n); }, { input: positive, validate: (n) => n < 100 * release });
    ctx.on('fail', () => { throw new RangeError('sold out'); });
    ctx.on('flaky', () => ctx.call('flaky', 'handler'));
    ctx.on('next', (how) => (next = how));
    ctx.on('roll', () => ctx.continueAsNew(() => ({ ...input, total })));
    await ctx.until(() => next);
    if (next === 'fail') await ctx.call('flaky', 'main');
    if (next === 'stale') return ctx.continueAsNew({ ...input, total });
    return next === 'continue' ? ctx.continueAsNew(() => ({ ...input, total })) : total;`);

  const store = code("ctx.on('keep', (text) => text.length); await ctx.until(() => false);");
  it('does not cause a replay of large values that came just before it', async () => {
    const run = await start(store);
    const suspensions = async () =>
      (await run.engine.must(readRun(run.engine.journal, run.runId))).filter(
        ({ type }) => type === 'run.parked',
      ).length;
    valueIn(await run.update('keep', 'x'.repeat(500_000)));
    const before = await suspensions();
    for (const text of ['a', 'b']) valueIn(await run.update('keep', text));
    expect(await suspensions()).toBe(before);
    await run.pass(2_100);
    expect(await suspensions()).toBe(before + 1);
  });

  it('gets a reply, a refusal or an error, none of which ends the run', async () => {
    const run = await start(counter);
    expect(await run.update('add', '5')).toEqual({ ok: true, value: 5 });
    for (const [name, value, code, text] of [
      ['add', -1, 'INPUT_INVALID', 'refused the update add: not positive'],
      ['add', 100, 'INPUT_INVALID', 'returned false'],
      ['fail', null, 'WORKFLOW_THREW', 'RangeError: sold out'],
      ['flaky', null, 'TOOL_THREW', 'down'],
      ['ad', null, 'ARGUMENT_INVALID', 'now has add, fail'],
    ])
      expect((await run.update(name, value)).error).toMatchObject({
        code,
        message: expect.stringContaining(text),
      });
    await run.signal('add', -1);
    expect(await run.warnings()).toEqual(['a signal add was refused: not positive']);
    expect((await run.update('next', 'return')).value).toBe('return');
    expect((await run.outcome()).value).toBe(5);
    expect((await run.update('add', 1)).error.code).toBe('RUN_CONFLICT');
  });

  it('is handled once for a key, through a timeout, a restart, continuations and the end', async () => {
    const run = await start(counter);
    const key = { idempotencyKey: 'k' };
    expect((await run.update('add', 5, { ...key, timeoutMs: 100 })).error.code).toBe('ASK_TIMEOUT');
    await run.engine.restart();
    for (const next of ['continue', 'continue', 'return']) {
      expect((await run.update('add', 5, key)).value).toBe(5);
      await run.update('add', 1);
      await run.signal('next', next);
    }
    expect((await run.update('add', 5, key)).value).toBe(5);
    expect((await run.update('add', 6, key)).error.code).toBe('IDEMPOTENCY_KEY_REUSED');
    expect((await run.act('signal', 'add', { by, value: 5, ...key })).error.code).toBe(
      'IDEMPOTENCY_KEY_REUSED',
    );
    expect((await run.outcome()).value).toBe(8);
  });

  it.each([
    ['next', 'continue'],
    ['roll', null],
  ])('finishes before a continuation, which answers later ones: %s', async (name, value) => {
    const run = await start(counter);
    const first = run.send('add', 1);
    await run.pass(10);
    expect(await run.update(name, value)).toEqual({ ok: true, value });
    expect((await run.update('add', 2)).value).toBe(3);
    expect((await first).value).toBe(1);
    expect(await run.engine.list()).toHaveLength(2);
    expect(await run.warnings()).toEqual([]);
  });

  it('causes a warning if the state of a continuation was read while it ran', async () => {
    const run = await start(counter);
    await run.signal('add', 1);
    await run.signal('next', 'stale');
    expect(await run.warnings()).toEqual([expect.stringContaining('pass a function')]);
  });

  it('finishes before the run returns, and a later one is told of that', async () => {
    const run = await start(counter);
    const first = run.send('add', 1);
    await run.pass(10);
    await run.signal('next', 'return');
    expect((await run.update('add', 2)).error.message).toContain('without handling');
    expect((await first).value).toBe(1);
    expect(await run.warnings()).toEqual([]);
  });

  it('waits while its run is paused', async () => {
    const run = await start(counter);
    await run.act('pause', by);
    const reply = run.send('add', 1);
    await run.pass(5_000);
    await run.act('resume');
    expect(await run.engine.must(reply)).toBe(1);
  });

  it('whose sender was told of a failure is not executed by a retry', async () => {
    const run = await start(counter);
    await run.update('flaky');
    await run.signal('next', 'fail');
    run.isMended = true;
    valueIn(await run.act('retry', { by }));
    expect(run.notes).toEqual(['main']);
  });

  it('that was refused is not accepted by an upgrade', async () => {
    const run = await start(counter);
    await run.update('add', 150);
    run.deploy();
    expect((await run.act('upgrade', { by })).error.code).toBe('WORKFLOW_DIVERGED');
  });

  it('is checked like a refused signal in an upgrade', async () => {
    const run = await start(counter);
    await run.signal('add', 150);
    run.deploy();
    expect((await run.act('upgrade', { by })).error.message).toContain('past signals instead of 1');
  });

  const shared =
    code(`const work = ctx.signal('go').then(() => ctx.call('flaky')).then(() => 'done');
    ctx.on('wait', () => work);
    return work;`);
  it('that fails with its run is answered by a retry', async () => {
    const run = await start(shared);
    const first = run.send('wait', null, { idempotencyKey: 'k' });
    await run.pass(10);
    await run.signal('go');
    expect((await first).error.message).toMatch(/failed before it answered.*down/);
    run.isMended = true;
    valueIn(await run.act('retry', { by }));
    expect((await run.update('wait', null, { idempotencyKey: 'k' })).value).toBe('done');
  });

  const twice =
    code(`ctx.on('both', async () => { for (const call of [ctx.call('flaky'), ctx.call('flaky')]) await call; });
    return ctx.signal('end');`);
  it('does not fail the run with a second error', async () => {
    const run = await start(twice);
    expect((await run.update('both')).error.code).toBe('TOOL_THREW');
    await run.signal('end', 'fine');
    expect((await run.outcome()).value).toBe('fine');
  });

  const checked = code(
    "const all = []; ctx.on('add', (ms) => all.push(ms), { validate: ctx.sleep }); await ctx.signal('end');",
  );
  it('does not overtake one with a slower validator', async () => {
    const run = await start(checked);
    await run.signal('add', 700);
    expect((await run.update('add', 1)).value).toBe(2);
  });

  it('is reused by a fork', async () => {
    const run = await start(counter);
    for (const n of [1, 2]) await run.update('add', n);
    await run.signal('next', 'return');
    const { runId } = valueIn(await run.act('fork', { by, from: 'slow-3', mayRepeat: true }));
    await run.pass(2_000);
    expect(await run.engine.must(run.engine.control.update(runId, 'add', { by, value: 4 }))).toBe(
      7,
    );
  });
});

describe('handlers and conditions', () => {
  const late = code(`await ctx.call('slow');
    ctx.on('b', (n) => seen.push(n)); ctx.on('a', (n) => seen.push(n));
    const seen = [];
    return [await ctx.until(() => seen.length === 3), await ctx.until(() => false, { timeout: '1h' }), seen];`);
  it('get early messages in their order, and time out', async () => {
    const run = await start(late);
    await run.signal('a', 1);
    await run.signal('b', 2);
    await run.signal('misspelt');
    expect((await run.update('a', 3)).value).toBe(3);
    await run.pass(HOUR);
    expect((await run.outcome()).value).toEqual([true, false, [1, 2, 3]]);
    expect(await run.warnings()).toEqual(['the run has ended with unread signals: misspelt']);
  });

  const clock = code("ctx.on('a', () => {}); await ctx.until(() => Date.now() > 9e15);");
  it('warn of a wait for the clock', async () => {
    expect(await (await start(clock)).warnings()).toEqual([
      expect.stringContaining('give it a timeout'),
    ]);
  });

  const lock = code(`let holders = 0, most = 0;
    await Promise.all([1, 2, 3].map(async () => {
      await ctx.until(() => holders === 0, { timeout: '1d' });
      most = Math.max(most, ++holders); await ctx.call('note'); holders--;
    }));
    return most;`);
  it('continue one wait at a time, so a condition can be a lock', async () => {
    expect((await (await start(lock)).outcome()).value).toBe(1);
  });

  const blocked = code(`let isAsked, answer;
    ctx.on('ask', async () => { isAsked = true; await ctx.until(() => answer); return answer; });
    ctx.on('answer', (value) => (answer = value));
    await ctx.until(() => isAsked);`);
  it('still get messages after the return if a handler waits for one', async () => {
    const run = await start(blocked);
    const reply = run.send('ask');
    await run.pass(10);
    expect(await run.warnings()).toEqual([expect.stringContaining('waits for a handler of ask')]);
    await run.signal('answer', 42);
    expect([(await reply).value, (await run.outcome()).ok]).toEqual([42, true]);
  });

  const besideChild = code(`void ctx.child(tidy); ${bodies[blocked]}`);
  it('also get them while a child is open', async () => {
    const run = await start(besideChild);
    await run.signal('ask');
    await run.signal('answer', 42);
    expect((await run.outcome())?.ok).toBe(true);
  });

  it.each(
    cases([
      'await ctx.until(async () => false);',
      'await ctx.until(true);',
      "ctx.on('a', () => {}, { validator() {} });",
      "ctx.on('a', () => {}); await ctx.signal('a');",
      "await ctx.call('note', 1, { signal: new AbortController() });",
    ]),
  )('refuse %s', async (_, body) => {
    expect((await (await start(body)).outcome()).error.details.name).toBe('TypeError');
  });
});

describe('a run that is ending', () => {
  const worker = code(`const items = [];
    ctx.on('add', (item) => items.push(item));
    ctx.on('poll', () => ctx.until(() => false, { timeout: '1m' }));
    try {
      while (await ctx.until(() => items.length > 0, { timeout: '1s' })) await ctx.call('note', items.shift());
    } finally { await ctx.shield(() => ctx.sleep('1s')); }`);

  it('leaves a signal-with-start to the next run while a handler waits, and takes no further poll', async () => {
    const run = await start(worker, { key: 'ada' });
    await run.signal('poll');
    await run.pass(30_000);
    await run.signalWithStart('add', 'tea');
    await run.signal('poll');
    await run.pass(31_000);
    expect([(await run.outcome())?.ok, run.notes]).toEqual([true, ['tea']]);
  });

  it('leaves it to the next run during the clean-up of a cancellation', async () => {
    const run = await start(worker, { key: 'ada' });
    await run.act('cancel', by);
    await run.signalWithStart('add', 'tea');
    await run.pass(5_000);
    expect(run.notes).toEqual(['tea']);
  });

  const rolling = code(`ctx.on('work', () => ctx.sleep('1h'));
    try { await ctx.until(() => ctx.isHandling); await ctx.continueAsNew(() => input); }
    finally { await ctx.shield(() => ctx.call('note', 'released')); }`);
  it('cleans up if it is cancelled before it can continue as new', async () => {
    const run = await start(rolling);
    await run.signal('work');
    await run.act('cancel', by);
    expect([(await run.outcome()).error.code, run.notes]).toEqual(['RUN_CANCELLED', ['released']]);
    expect(await run.warnings()).toEqual([expect.stringContaining('work did not finish')]);
  });
});

describe('a signal', () => {
  const racing = (round) => `const round = (wait) => { ${round} };
    await round(ctx.signal('go'));
    return round(ctx.signal('go'));`;
  const RACE = "return Promise.race([wait, ctx.sleep('1h')]);";
  it.each(
    cases(
      [
        `wait.catch(() => {}); ${RACE}`,
        `wait.finally(() => console.log('over')); ${RACE}`,
        `wait.then((value) => console.log(value)); ${RACE}`,
        'return new Promise((done, fail) => { setTimeout(done, 36e5); wait.then(done, fail); });',
        'return new Promise((done) => { const timer = setTimeout(done, 36e5); wait.then((value) => { clearTimeout(timer); done(value); }); });',
      ].map(racing),
    ),
  )('goes to the round that is waiting: %s', async (_, body) => {
    const run = await start(body);
    await run.pass(1.5 * HOUR);
    await run.signal('go', 'yes');
    expect((await run.outcome()).value).toBe('yes');
  });

  it.each(
    cases([
      "await Promise.race([ctx.signal('go').then(() => input.n++), ctx.sleep(1)]); await ctx.sleep('1d');",
      "const wait = ctx.signal('go'); wait.then(() => input.n++); await Promise.race([wait, ctx.sleep(1)]); await ctx.sleep('1d');",
    ]),
  )('for a branch that has lost is reported: %s', async (_, body) => {
    const run = await start(body);
    await run.signal('go');
    expect(await run.warnings()).toEqual([
      expect.stringMatching(/signal go .*lost a race.*ctx\.on/),
    ]);
  });
});

describe('a background function that throws', () => {
  const beside = (line) => `${line}
    async function boom() { await ctx.signal('go'); throw new Error('boom'); }
    try { await ctx.call('slow'); } finally { await ctx.call('note', 'charged'); }`;
  it.each(
    cases(
      [
        'void boom();',
        'boom().then(() => 1);',
        'const unused = boom();',
        '[1].forEach(boom);',
        '[1].map(boom);',
        'setTimeout(boom);',
        "ctx.on('go', () => { Promise.reject(new Error('boom')); });",
        "new Promise((_, reject) => ctx.on('go', () => reject(new Error('boom'))));",
        '(() => new Promise((done, reject) => boom().then(done, reject)))();',
        "ctx.on('go', () => { throw new Error('boom'); });",
      ].map(beside),
    ),
  )('fails the run before any further effect: %s', async (_, body) => {
    const run = await start(body);
    await run.signal('go');
    await run.pass(2_000);
    expect([(await run.outcome()).error.details.message, run.notes]).toEqual(['boom', []]);
  });

  const kept = code(`${beside('const later = boom();')} return later.catch(() => 'handled');`);
  it('is reported at once if the code has kept its promise', async () => {
    const run = await start(kept);
    await run.signal('go');
    expect(await run.warnings()).toEqual([expect.stringContaining('Error: boom')]);
    await run.pass(2_000);
    expect((await run.outcome()).value).toBe('handled');
  });

  const shared = code(`let made;
    const once = () => (made ??= new Promise((done, reject) => boom().then(done, reject)));
    ${beside("const handled = once().catch(() => 'handled'); once();")} return handled;`);
  it('does not fail the run if another caller handles the same promise', async () => {
    const run = await start(shared);
    await run.signal('go');
    await run.pass(2_000);
    expect((await run.outcome()).value).toBe('handled');
  });

  const dropped = code(beside('void boom();'));
  it('lets a run of runtime version 1 go on, also after an upgrade', async () => {
    const run = await start(dropped, { runtime: 1 });
    await run.signal('go');
    run.deploy();
    valueIn(await run.act('upgrade', { by }));
    await run.pass(2_000);
    expect([(await run.outcome()).error.details.message, run.notes]).toEqual(['boom', ['charged']]);
  });
});

describe('a cancellation', () => {
  it.each(
    cases(
      [
        'ctx.until(() => false, { timeout: "9d" })',
        'delay(9e8)',
        "ctx.call('slow').then(() => delay(9e8))",
        "new Promise((done) => ctx.on('go', done))",
        "(ctx.on('go', () => {}), Promise.withResolvers().promise)",
        'new Promise(() => setInterval(() => {}, 1000))',
        "Promise.all([ctx.shield(() => ctx.call('slow')), ctx.sleep('9d')])",
        "Promise.all([ctx.shield(() => ctx.call('slow')), ctx.sleep(1).then(() => ctx.signal('go'))])",
        "ctx.shield(async () => [ctx.sleep('9d'), await ctx.call('slow')]).then(([left]) => left)",
      ].map(
        (wait) =>
          `try { await ${wait}; } finally { await delay(100); await ctx.shield(() => ctx.call('note', 'released')); }`,
      ),
    ),
  )('reaches %s', async (_, body) => {
    const run = await start(body);
    await run.act('cancel', by);
    await run.pass(2_000);
    expect([(await run.outcome()).error.code, run.notes]).toEqual(['RUN_CANCELLED', ['released']]);
  });

  const branches =
    code(`const branch = (name, wait) => wait.finally(() => ctx.shield(() => ctx.call('note', name)));
    await Promise.all([branch('sleep', ctx.sleep('9d')), branch('timer', delay(9e8)), ctx.signal('go')]);`);
  it('lets every branch clean up, although another has ended the code', async () => {
    const run = await start(branches);
    await run.act('cancel', by);
    expect([(await run.outcome()).error.code, run.notes]).toEqual([
      'RUN_CANCELLED',
      ['sleep', 'timer'],
    ]);
  });

  const queued = (work, gap, cleanUp) => `const finish = (undo) => ${cleanUp};
    const jobs = [];
    const next = async () => { await jobs[0](); ${gap}(() => jobs.shift() && jobs[0] && next(), 2e4); };
    const add = (job) => new Promise((done, fail) => { if (jobs.push(() => job().then(done, fail)) === 1) next(); });
    try { await Promise.all([1, 2, 3, 4, 5].map(() => add(() => ${work}))); }
    finally { await finish((n) => ctx.call('note', n)); }`;
  it.each(
    cases([
      queued(
        "ctx.call('hang').finally(() => ctx.shield(() => ctx.sleep(1)))",
        'queueMicrotask',
        'ctx.shield(() => Promise.all([1, 2].map((n) => add(() => undo(n)))))',
      ),
      queued(
        "ctx.sleep('9d')",
        'setTimeout',
        'Promise.all([1, 2].map((n) => add(() => ctx.shield(() => undo(n)))))',
      ),
    ]),
  )('lets clean-up pass through a busy queue: %s', async (_, body) => {
    const run = await start(body);
    await run.act('cancel', by);
    await run.pass(HOUR);
    expect(run.notes).toEqual([1, 2]);
  });

  const stubborn = code('for (;;) await delay(1e3).catch(() => {});');
  it('ends a loop that ignores it, and says so', async () => {
    const run = await start(stubborn);
    await run.act('cancel', by);
    await run.pass(70_000);
    expect((await run.outcome()).error.code).toBe('RUN_CANCELLED');
    expect(await run.warnings()).toEqual([expect.stringContaining('began after the cancellation')]);
  });

  const scoped = code(`const note = (n) => ctx.call('note', n);
    await ctx.sleep('9d').catch(() => {});
    const beside = (async () => { for (let n = 0; n < 50; n++) await note('beside').catch(() => n % 10 || delay(1)); })();
    async function* lines() { await delay(1); yield await note(3); }
    await ctx.shield(async () => {
      await null; await note(1);
      try { await delay(1).then(() => Promise.reject(1)); } catch { await note(2); }
      outer: for await (const line of lines()) { await note(4); continue outer; }
      await note(5).then(() => note(6)).finally(() => note(7));
      await new Promise((done) => setTimeout(() => done(note(8))));
      await beside; await note(9);
    });
    await note('after');`);
  it('spares all that a shielded block starts, and nothing beside it', async () => {
    const run = await start(scoped);
    await run.act('cancel', by);
    await run.pass(100);
    expect(run.notes).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
  });
});

describe('an abort signal', () => {
  const aborting = (wait) => `const wait = (signal) => ${wait};
    const stop = new AbortController();
    ctx.on('stop', () => stop.abort('enough'));
    const first = await wait(stop.signal).catch(String);
    const second = await wait(stop.signal).catch(String);
    await ctx.call('flaky', 'last');
    return [first, second];`;
  it.each(
    cases(
      [
        "ctx.sleep('9d', { signal })",
        "ctx.signal('go', { signal, timeout: '9d' })",
        "ctx.until(() => false, { signal, timeout: '9d' })",
        "ctx.call('hang', 1, { signal })",
        "ctx.call('flaky', 'again', { signal, retry: { attempts: 9, minMs: 6e4, maxMs: 6e4 } })",
        'ctx.child(tidy, 1, { signal })',
      ].map(aborting),
    ),
  )('ends one wait, which a retry does not repeat: %s', async (_, body) => {
    const run = await start(body);
    await run.signal('stop');
    await run.engine.restart();
    run.isMended = true;
    run.notes.length = 0;
    valueIn(await run.act('retry', { by }));
    expect([(await run.outcome()).value, run.notes]).toEqual([['enough', 'enough'], ['last']]);
  });

  it.each(
    cases(
      [
        "ctx.sleep('9d', { signal })",
        "ctx.signal('go', { signal })",
        'ctx.child(tidy, 1, { signal })',
      ].map(
        (wait) => `const wait = (signal) => ${wait}, stop = new AbortController();
          ctx.on('work', () => wait(stop.signal).catch(String));
          ctx.on('stop', () => stop.abort());
          return ctx.until(() => ctx.isHandling);`,
      ),
    ),
  )('reaches a handler that holds up the end of its run: %s', async (_, body) => {
    const run = await start(body);
    await run.signal('work');
    await run.signal('stop');
    expect((await run.outcome())?.value).toBe(true);
  });

  const tooLate = code("return ctx.call('slow', 'booked', { signal: AbortSignal.timeout(5) });");
  it('does not hide a call that has taken effect', async () => {
    const run = await start(tooLate);
    await run.pass(2_000);
    expect((await run.outcome()).value).toBe('booked');
  });
});

describe('a child', () => {
  const timed = code("return ctx.child(nap, null, { timeout: '2h', retry: { attempts: 2 } });");
  it('times out across a restart, has its full time after a retry, and reports idle options', async () => {
    const run = await start(timed);
    await run.pass(HOUR);
    await run.engine.restart();
    await run.pass(HOUR);
    expect((await run.outcome()).error.message).toContain('the child nap did not return within');
    valueIn(await run.act('retry', { by }));
    await run.pass(HOUR);
    expect((await run.outcome()).value).toBe('rested');
    const [child] = await run.engine.list({ plan: 'nap' });
    const warnings = [...(await run.warnings()), ...(await run.warnings(child.runId))];
    expect(warnings.map((text) => /^the option (\w+)/.exec(text)[1])).toEqual([
      'retry',
      'limits',
      'priority',
    ]);
  });

  const spends = code('return ctx.child(capped);');
  it('keeps to its own budget', async () => {
    const run = await start(spends);
    expect([(await run.outcome()).error.code, run.notes.length]).toEqual(['BUDGET_EXCEEDED', 2]);
  });
});

describe('a run whose history is loading when its node suspends its runs', () => {
  const woken = code("await ctx.signal('go'); await ctx.call('note', 'called');");
  it('starts no call until the node resumes them', async () => {
    const run = await start(woken);
    const { runs } = run.engine;
    const signalled = { type: 'run.signalled', name: 'go', by, value: { value: null } };
    await run.engine.must(runs.events.append(run.runId, signalled));
    runs.resume([run.runId]);
    runs.drain();
    await run.pass(10);
    expect(run.notes).toEqual([]);
    runs.wake();
    await run.pass(10);
    expect(run.notes).toEqual(['called']);
  });
});

describe('a patch marker', () => {
  const patched = code(`for (const name of ['passed', 'ahead', 'passed']) {
      if (release === 2 && ctx.patched(name)) await ctx.call('note', name);
      await ctx.signal('go');
    }`);
  it('is false for good where the run has passed it, and true ahead and in new runs', async () => {
    const run = await start(patched);
    run.deploy();
    valueIn(await run.act('upgrade', { by }));
    for (let round = 0; round < 3; round++) {
      await run.engine.restart();
      await run.signal('go');
    }
    expect([(await run.outcome()).ok, run.notes]).toEqual([true, ['ahead']]);
    run.engine.start('flow', { input: { body: patched } });
    await run.pass(10);
    expect(run.notes).toEqual(['ahead', 'passed']);
  });
});

describe('timers', () => {
  const overdue = code(`const seen = [];
    const watchdog = setTimeout(() => seen.push('watchdog'), 6e3);
    const once = setTimeout(() => seen.push('refreshed'), 1e3);
    setTimeout(() => seen.push(3), 3e3);
    setImmediate(() => seen.push('immediate'));
    for (let n = 0; n < 200; n++) await null;
    seen.push('microtasks');
    await ctx.sleep(4e3);
    for (let n = 0; n < 200; n++) await null;
    clearTimeout(watchdog); seen.push(4); once.refresh();
    await delay(2e3);
    return seen;`);
  it('fire in order when all are overdue, each followed by its microtasks', async () => {
    const run = await start(overdue);
    await run.act('pause', by);
    await run.pass(HOUR);
    await run.act('resume');
    await run.pass(HOUR);
    expect((await run.outcome()).value).toEqual([
      'microtasks',
      'immediate',
      'refreshed',
      3,
      4,
      'refreshed',
    ]);
  });
});

const doomed = code("await ctx.signal('end'); await ctx.call('slow'); throw new Error('no');");
it('acknowledges a repeated signal whose run fails while it is looked up', async () => {
  const run = await start(doomed);
  const send = () => run.act('signal', 'end', { by, idempotencyKey: 'k' });
  valueIn(await send());
  // The first of the two lookups finds the run active, and the second finds it failed.
  const { find } = RunIndex.prototype;
  using _slow = vi.spyOn(RunIndex.prototype, 'find').mockImplementation(function (...args) {
    return sleep(run.engine.time.timers, 600).then(() => find.apply(this, args));
  });
  expect(await send()).toMatchObject({ ok: true });
  expect((await run.outcome()).ok).toBe(false);
});

describe('a signal that arrives while a shield delays a continuation', () => {
  const LOOP = `void (async () => { for (;;) total += await ctx.signal('deposit'); })();`;
  const HANDLER = `ctx.on('deposit', (amount) => { total += amount; }); void ctx.until(() => false);`;
  const wallet = (receiver, end) => `let { total = 0 } = input, isAcked = false;
    ${receiver}
    if ((await ctx.signal('next')) === 'stop') return total;
    ${end}`;
  const BESIDE_CALL = `void ctx.shield(() => ctx.call('slow'));
    return ctx.continueAsNew({ ...input, total });`;
  const ACKED = `void ctx.signal('ack').then(() => { isAcked = true; });
    void ctx.shield(async () => { await ctx.until(() => isAcked); await ctx.call('note', 'acked'); });`;

  async function deposit(body, options) {
    const run = await start(body, options);
    await run.signal('deposit', 1);
    await run.pass(3_000);
    for (const [name, value] of [['next'], ['deposit', 10], ['ack']]) await run.signal(name, value);
    await run.pass(3_000);
    await run.signal('next', 'stop');
    const { value } = await run.outcome();
    return { total: value, notes: run.notes, warnings: await run.warnings() };
  }

  it.each([
    ['a background loop', code(wallet(LOOP, BESIDE_CALL)), []],
    ['a handler', code(wallet(HANDLER, BESIDE_CALL)), []],
    [
      'a loop beside a shield that continues',
      code(wallet(LOOP, 'return ctx.shield(() => ctx.continueAsNew({ ...input, total }));')),
      [],
    ],
    [
      'a loop, while the shield gets the signal that it awaits',
      code(
        wallet(
          LOOP,
          `const ack = ctx.signal('ack');
          void ctx.shield(async () => ctx.call('note', await Promise.race([ack.then(() => 'acked'), ctx.sleep('1h')])));
          return ctx.continueAsNew({ ...input, total });`,
        ),
      ),
      ['acked'],
    ],
    [
      'a loop on which the shield depends, if the state is a function',
      code(wallet(LOOP, `${ACKED} return ctx.continueAsNew(() => ({ ...input, total }));`)),
      ['acked'],
    ],
    [
      'a handler that makes a call, while the shield waits for a condition',
      code(
        wallet(
          `ctx.on('deposit', async (amount) => { const paid = await ctx.call('slow', amount); total += paid; });`,
          `${ACKED} return ctx.continueAsNew(() => ({ ...input, total }));`,
        ),
      ),
      ['acked'],
    ],
    [
      'a loop that makes calls, while the shield waits for a condition',
      code(
        wallet(
          `void (async () => { for (;;) { const paid = await ctx.call('slow', await ctx.call('slow', await ctx.signal('deposit'))); total += paid; } })();`,
          `${ACKED} return ctx.continueAsNew(() => ({ ...input, total }));`,
        ),
      ),
      ['acked'],
    ],
  ])('is not lost to %s', async (_, body, notes) => {
    expect(await deposit(body)).toMatchObject({ total: 11, notes });
  });

  const stale = code(wallet(LOOP, `${ACKED} return ctx.continueAsNew({ ...input, total });`));
  it('is reported if the shield needs the loop, and the state is a value', async () => {
    expect((await deposit(stale)).warnings).toContainEqual(
      expect.stringContaining('pass a function that returns the state'),
    );
  });

  const recorded = code(wallet(LOOP, BESIDE_CALL));
  it('is still consumed in runtime version 2, whose histories must replay', async () => {
    expect((await deposit(recorded, { runtime: 2 })).total).toBe(1);
  });
});
