/** A sample of `npm run drill -- workflows`, which the nightly tier runs whole, and the proof that its checker can fail. */
import { beforeAll, expect, it } from 'vitest';
import { checkProgram, loadInterpreter } from '../../drills/workflows/checker.ts';
import { Execution } from '../../drills/workflows/execution.ts';
import { PLANTED_BUGS } from '../../drills/workflows/planted-bugs.ts';
import { replayPrefixes } from '../../drills/workflows/prefixes.ts';
import { generateProgram } from '../../drills/workflows/program.ts';

const parts = [40, 5].map((takesMs) => ({ kind: 'once', takesMs }));
const TIE = { body: { kind: 'tie', parts }, ending: { kind: 'return' } };

let code: Awaited<ReturnType<typeof loadInterpreter>>;
beforeAll(async () => {
  code = await loadInterpreter();
});

// These small programs have a child, a handler, an update, a cancellation, a GET and a POST.
it.each([3, 75, 170])(
  'program %i has one result and repeats no effect, wherever its node crashes',
  async (seed) => {
    const { executions, crashes, prefixes } = await checkProgram(code, seed);
    expect(executions).toBeGreaterThan(2);
    expect(crashes).toBeGreaterThanOrEqual(executions - 1);
    expect(prefixes).toBeGreaterThan(2);
  },
);

// The drill's contexts do not hide an unhandled rejection, which fails this file.
it('a finished fetch leaves no wait for a cancellation to reject', async () => {
  const body = { kind: 'fetch', method: 'GET', takesMs: 0, status: 200, padding: 0, read: 'json' };
  const ending = { kind: 'cancel', afterMs: 5, during: 'setTimeout', cleanUp: { kind: 'patch' } };
  const outcome = await new Execution(code, 1, {}).run({ body, ending });
  expect(outcome.error.code).toBe('RUN_CANCELLED');
});

it('the generator uses every construct', () => {
  const programs = JSON.stringify(Array.from({ length: 200 }, (_, seed) => generateProgram(seed)));
  const kinds = new Set([...programs.matchAll(/"kind":"(\w+)"/g)].map(([, kind]) => kind));
  expect([...kinds].sort().join(' ')).toBe(
    'abandon abort all any call cancel catch child continue detached echo fetch finally handler loop once orphan patch race refusal return sequence signal sleep throw tie unawaited update',
  );
});

it('the program for the planted bugs passes without them', async () => {
  await checkProgram(code, 1, { program: TIE });
});

it.each([
  ['forgotten-attempt', /once p\.body\.\d took effect twice/],
  ['sorted-replay', /a run was paused/],
])('the checker detects the planted bug %s', async (name, message) => {
  const bug = PLANTED_BUGS[name];
  await expect(checkProgram(code, 1, { program: TIE, bug })).rejects.toThrow(message);
});

it('the replay from every prefix detects the planted bug sorted-replay without a crash', async () => {
  const execution = new Execution(code, 1, {});
  await execution.run(TIE);
  const [[runId, history]] = execution.node.histories;
  const faulty = {
    journal: execution.journal,
    sandbox: PLANTED_BUGS['sorted-replay'].sandbox(code),
  };
  await expect(replayPrefixes(runId, history, faulty)).rejects.toThrow(/the replay of \d+ events/);
});

it('the checker detects the planted bug repeated-post, which only a POST reveals', async () => {
  const bug = PLANTED_BUGS['repeated-post'];
  const request = { kind: 'fetch', takesMs: 0, status: 200, padding: 0, read: 'json' };
  const check = (body: object) =>
    checkProgram(code, 1, { program: { body, ending: { kind: 'return' } }, bug });
  await check({ kind: 'once', takesMs: 0 });
  await check({ ...request, method: 'GET' });
  await expect(check({ ...request, method: 'POST' })).rejects.toThrow(
    'POST p.body took effect twice',
  );
});
