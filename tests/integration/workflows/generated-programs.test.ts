/** A sample of `npm run drill -- workflows`, which the nightly tier runs whole, and the proof that its checker can fail. */
import { beforeAll, expect, it } from 'vitest';
import { checkProgram, loadInterpreter } from '../../drills/workflows/checker.ts';
import { PLANTED_BUGS } from '../../drills/workflows/planted-bugs.ts';
import { generateProgram } from '../../drills/workflows/program.ts';

let code: Awaited<ReturnType<typeof loadInterpreter>>;
beforeAll(async () => {
  code = await loadInterpreter();
});

it.each([1, 2, 3, 4, 5, 6])(
  'program %i has one result and repeats no effect, wherever its node crashes',
  async (seed) => {
    const { executions, crashes } = await checkProgram(code, seed);
    expect(executions).toBeGreaterThan(2);
    expect(crashes).toBeGreaterThanOrEqual(executions - 1);
  },
);

it('the generator uses every construct', () => {
  const programs = JSON.stringify(Array.from({ length: 200 }, (_, seed) => generateProgram(seed)));
  const kinds = new Set([...programs.matchAll(/"kind":"(\w+)"/g)].map(([, kind]) => kind));
  expect([...kinds].sort().join(' ')).toBe(
    'all any call cancel catch child continue detached finally loop once orphan race return sequence signal sleep throw tie unawaited',
  );
});

it.each([
  ['forgotten-attempt', /once p\.body\.\d took effect twice/],
  ['sorted-replay', /a run was paused/],
])('the checker detects the planted bug %s', async (name, message) => {
  const parts = [40, 5].map((takesMs) => ({ kind: 'once', takesMs }));
  const program = { body: { kind: 'tie', parts }, ending: { kind: 'return' } };
  await checkProgram(code, 1, { program });
  const bug = PLANTED_BUGS[name];
  await expect(checkProgram(code, 1, { program, bug })).rejects.toThrow(message);
});
