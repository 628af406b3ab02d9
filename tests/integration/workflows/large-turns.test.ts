/** Turns that take several appends, and appends that the journal refuses, in virtual time. */
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { failure, sleep, valueIn } from '../../../contracts/index.ts';
import { CrashingNode } from '../../../entry/test-kit/workflows/crashing-node.ts';
import { FakeCalls } from '../../../entry/test-kit/workflows/fake-calls.ts';
import { SkippedTime } from '../../../entry/test-kit/workflows/skipped-time.ts';
import { VM_SANDBOX } from '../../../entry/test-kit/workflows/vm-sandbox.ts';
import { memoryJournal } from '../../../store/index.ts';
import { FULL, NIGHTLY } from '../../support/tiers.ts';
import { workflowFiles } from '../../support/workflows.ts';

const files = workflowFiles();
afterAll(() => files.remove());
const COUNT = 10_001;
const all = (command: string) => `Array.from({ length: ${COUNT} }, (_, at) => ${command})`;
const ignore = () => undefined;

/** The node crashes after every append that is long enough to be a part of a turn. */
function setUp(refuses = (_events) => false) {
  const time = new SkippedTime();
  const kept = memoryJournal(time);
  const seen = { crashes: 0, refusals: 0, errors: [], echoed: [] };
  let length = 0;
  const append = async (stream, events, options) => {
    if (refuses(events)) {
      seen.refusals++;
      return failure('ARGUMENT_INVALID', { argument: 'events', found: 'much', expected: 'less' });
    }
    length = events.length;
    return kept.append(stream, events, options);
  };
  const calls = {
    echo: (value) => seen.echoed.push(value) && value,
    decline: () => Promise.reject(new Error('declined')),
  };
  const node = new CrashingNode({
    surroundings: new FakeCalls({ test: { calls }, time, onEffect: ignore, onFault: ignore }),
    sandbox: VM_SANDBOX,
    journal: { ...kept, append },
    seed: 'large',
    log: { debug: ignore, info: ignore, warn: ignore, error: (_, at) => seen.errors.push(at.code) },
    time,
    onWrite: () => {
      if (length < 5_000) return;
      length = 0;
      seen.crashes++;
      node.crash();
    },
  });
  onTestFinished(() => node.close());
  const run = async (body: string, during = async (runId) => node.outcomeOf(runId)) => {
    const started = node.start({ target: { kind: 'skill', skill: files.make(body) } });
    const ended = started.then((runId) => during(valueIn(runId)));
    expect(await time.runUntilSettled(ended, 1e10)).toBe(true);
    const [history] = node.histories.values();
    const count = (wanted: string) => history.filter(({ type }) => type === wanted).length;
    return { outcome: await ended, history, count };
  };
  return { node, seen, run, wait: (ms: number) => sleep(time.timers, ms) };
}

describe('a crash between the parts of a turn', FULL, () => {
  it('loses and repeats no call', NIGHTLY, async () => {
    const { run, seen } = setUp();
    const { outcome, count } = await run(`return Promise.all(${all("ctx.call('echo', at)")});`);
    const values = Array.from({ length: COUNT }, (_, at) => at);
    expect(outcome.value).toEqual(values);
    expect(seen.echoed).toEqual(values);
    expect(count('step.started')).toBe(COUNT);
    expect(seen.crashes).toBe(2);
  });

  it('fires each timer once and in order', NIGHTLY, async () => {
    const { run, seen } = setUp();
    const { outcome, count } = await run(`let next = 0;
      await Promise.all(${all("ctx.sleep('1h').then(() => at === next && next++)")});
      return next;`);
    expect(outcome.value).toBe(COUNT);
    expect([count('step.paused'), count('attempt.succeeded')]).toEqual([COUNT, COUNT]);
    expect(seen.crashes).toBeGreaterThan(4);
  });

  it('does not stop a cancellation', NIGHTLY, async () => {
    const { node, run, wait } = setUp();
    const body = `try { await Promise.all(${all("ctx.sleep('1d')")}); }
      finally { await ctx.shield(() => ctx.call('echo', 0)); }`;
    const { outcome, count } = await run(body, async (runId) => {
      await wait(60_000);
      valueIn(await node.cancel(runId));
      return node.outcomeOf(runId);
    });
    expect(outcome).toMatchObject({ error: { code: 'RUN_CANCELLED' }, attempts: 1 });
    expect([count('step.failed'), count('step.succeeded')]).toEqual([COUNT, 1]);
  });

  it('does not start the calls that a failure has cancelled', async () => {
    const { run, seen } = setUp();
    const { outcome, count } = await run(
      `await Promise.all(${all("ctx.call(at === 100 ? 'decline' : 'echo', at)")});`,
    );
    expect(outcome).toMatchObject({ step: 'decline-101', error: { code: 'TOOL_THREW' } });
    expect(count('step.failed') + count('step.succeeded')).toBe(COUNT);
    expect(new Set(seen.echoed).size).toBe(seen.echoed.length);
    expect(seen.echoed.length).toBeLessThan(COUNT / 2);
  });
});

it('pauses a run whose events the journal refuses, and logs why', async () => {
  const { run, seen, wait } = setUp((events) => events.some(({ type }) => type === 'step.started'));
  const { history } = await run("await ctx.call('echo', 1);", () => wait(60_000));
  expect(history.at(-1)).toMatchObject({ type: 'run.paused', spent: { code: 'JOURNAL_REFUSED' } });
  expect(seen).toMatchObject({ refusals: 1, errors: ['JOURNAL_REFUSED'], echoed: [] });
});
