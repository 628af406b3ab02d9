/**
 * Runs each fuzzer briefly, and checks that the fuzzing harness finds planted bugs. `npm run drill
 * -- fuzz` runs them at scale.
 */
import { expect, test } from 'vitest';
import { CALL_NAMES } from '../../sandbox/capabilities/call-table.ts';
import { fuzzHostCalls } from '../support/fuzz/fuzz-host-calls.ts';
import { fuzzManifest } from '../support/fuzz/fuzz-manifest.ts';
import { fuzzPlan } from '../support/fuzz/fuzz-plan.ts';
import { fuzzPlatform } from '../support/fuzz/fuzz-platform.ts';
import { type FuzzTarget, runFuzz } from '../support/fuzz/run-fuzz.ts';

/** The clock is frozen because only the large runs check timing. */
const SIZE = { seed: 'security', clock: { monotonicMs: () => 0 } };

test('each run has one typed outcome, whatever the host process sends', async () => {
  const report = await runFuzz(fuzzHostCalls(), { ...SIZE, cases: 1_200 });
  expect(report.failures).toEqual([]);
  const { outcomes, reached } = report;
  for (const word of [
    'value',
    'SANDBOX_DIED',
    'SKILL_THREW',
    'HOST_CALLS_EXCEEDED',
    'LOG_EXCEEDED',
  ])
    expect(outcomes, word).toHaveProperty(word);
  expect(outcomes).toHaveProperty(['replayed: TAPE_DIVERGED']);
  // Every call is both denied for lack of a grant and served.
  for (const name of CALL_NAMES) {
    expect(reached, name).toHaveProperty([`${name} CAPABILITY_DENIED`]);
    expect(
      Object.keys(reached).filter((word) => word.startsWith(`${name} `)).length,
      name,
    ).toBeGreaterThan(2);
  }
});

test('any manifest, module or package file is accepted whole or refused with a location', async () => {
  const report = await runFuzz(fuzzManifest(), { ...SIZE, cases: 800 });
  expect(report.failures).toEqual([]);
  expect(Object.keys(report.outcomes)).toEqual(
    expect.arrayContaining([
      'accepted',
      'refused manifest',
      'folder accepted',
      'folder refused MANIFEST_INVALID',
      'file accepted',
      'file refused PACKAGE_INVALID',
      'file refused PACKAGE_TAMPERED',
    ]),
  );
});

test('any plan is accepted or refused, and its templates resolve or fail cleanly', async () => {
  const report = await runFuzz(fuzzPlan(), { ...SIZE, cases: 300 });
  expect(report.failures).toEqual([]);
  expect(Object.keys(report.outcomes)).toEqual(
    expect.arrayContaining(['refused', 'accepted, filled in', 'accepted, not to be filled in']),
  );
});

test('any use of the platform APIs gives one typed outcome, and the same one in a replay', async () => {
  const report = await runFuzz(fuzzPlatform(), { ...SIZE, cases: 6 });
  expect(report.failures).toEqual([]);
  expect(report.outcomes).toHaveProperty('value');
  expect(report.reached['functions that were called']).toBeGreaterThan(300);
});

let nowMs = 0;
const planted: readonly (readonly [string, FuzzTarget['one'], RegExp])[] = [
  [
    'a crash',
    async () => {
      throw new TypeError('a crash');
    },
    /a crash/,
  ],
  [
    'a changed prototype',
    async () => {
      Object.defineProperty(Object.prototype, 'polluted', { value: 1, configurable: true });
      return 'done';
    },
    /prototype/,
  ],
  [
    'unbounded running time',
    async () => {
      nowMs += 3_000;
      return 'done';
    },
    /took/,
  ],
];

test.each(planted)(
  'a fuzzer finds %s and prints the command that reproduces it',
  async (_name, one, reason) => {
    const rare: FuzzTarget = {
      name: 'planted',
      one: async (draw) => (draw.chance(0.1) ? one(draw) : 'nothing'),
    };
    const options = { seed: '7', cases: 40, clock: { monotonicMs: () => nowMs } };
    const report = await runFuzz(rare, options);
    Reflect.deleteProperty(Object.prototype, 'polluted');
    const [first] = report.failures;
    if (!first) throw new Error('the fuzzer found nothing');
    expect(first.reason).toMatch(reason);
    expect(first.command).toBe(
      `npm run drill -- fuzz --target planted --seed 7 --case ${first.at}`,
    );
    const again = await runFuzz(rare, { ...options, only: first.at });
    Reflect.deleteProperty(Object.prototype, 'polluted');
    expect(again).toMatchObject({ cases: 1, failed: 1 });
  },
);
