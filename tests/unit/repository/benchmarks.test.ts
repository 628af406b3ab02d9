import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { gate, merged, readRecorded, regressions } from '../../../dev/bench/harness/record.ts';
import { reportFiles } from '../../../dev/bench/harness/report.ts';
import { benchmarkFiles, isContest } from '../../../dev/bench/harness/suites.ts';
import { ROOT } from '../../support/sources.ts';

const recorded = readRecorded(join(ROOT, 'dev/bench/recorded.json'));

it('keeps the benchmarks page in step with the recorded results; `npm run bench -- --report` regenerates it', () => {
  const files = reportFiles(recorded);
  expect(files.size).toBe(new Set(recorded.map(({ suite }) => suite)).size + 1);
  for (const [path, text] of files) expect(readFileSync(join(ROOT, path), 'utf8'), path).toBe(text);
});

it('gives the rows of a suite the command, commit and processor of their own measurement', () => {
  const first = { ...recorded[0], suite: 'api', isPacked: false, rounds: undefined, loadBefore: 1 };
  const old = { ...first, commit: 'old', machine: '2 cores (A), 8 GiB' };
  const recent = { ...first, commit: 'new', machine: '4 cores (B), 8 GiB', rounds: 3 };
  const page = reportFiles([
    { ...old, metric: 'a' },
    { ...old, metric: 'b' },
    { ...recent, metric: 'c' },
  ]).get('docs/internals/benchmarks.md');
  expect(page?.match(/^- From .*/gm)).toEqual([
    '- From the row "a": `npm run bench -- api` at commit old, on 2 cores (A), load average 1.0 before the run.',
    '- From the row "c": `npm run bench -- api --rounds=3` at commit new, on 4 cores (B), load average 1.0 before the run.',
  ]);
});

it('reports a regression when a rate falls or a time rises, but not for idle CPU time', () => {
  const regressionsOf = (metric: string, factor: number): readonly string[] => {
    const line = recorded.find((each) => each.metric === metric);
    if (!line) throw new Error(`no result is recorded for ${metric}`);
    return regressions(recorded, [{ ...line, ratio: line.ratio * factor }]);
  };
  expect(regressionsOf('tell', 0.5)).toHaveLength(1);
  expect(regressionsOf('tell', 2)).toEqual([]);
  expect(regressionsOf('ask latency, p50', 2)).toHaveLength(1);
  expect(regressionsOf('ask latency, p50', 0.5)).toEqual([]);
  expect(regressionsOf('idle CPU time per second', 2)).toEqual([]);
});

it('fails the gate on a regression, and when no result has a recorded ratio', () => {
  const tell = recorded.filter(({ metric }) => metric === 'tell').slice(0, 1);
  const slower = tell.map((line) => ({ ...line, ratio: line.ratio / 2 }));
  const renamed = tell.map((line) => ({ ...line, metric: 'new' }));
  expect(gate(recorded, tell)).toEqual({ isPassed: true, report: ['Regressions: 0 of 1 ratios.'] });
  expect(gate(recorded, slower).isPassed).toBe(false);
  expect(gate(recorded, []).isPassed).toBe(false);
  expect(gate(recorded, renamed).isPassed).toBe(false);
  expect(gate(recorded, [...tell, ...renamed]).report[0]).toMatch(/^Not recorded: messaging: new/);
});

it('records a new result after the one that was measured before it', () => {
  const [sample] = recorded;
  if (!sample) throw new Error('no result is recorded');
  const line = (metric: string) => ({ ...sample, metric });
  const conditions = { commit: 'new', loadBefore: 0, machine: '' };
  const all = merged([line('a'), line('c')], [line('a'), line('b')], conditions);
  expect(all.map(({ metric, commit }) => [metric, commit])).toEqual([
    ['a', 'new'],
    ['b', 'new'],
    ['c', sample.commit],
  ]);
});

it('passes --against to each benchmark that uses the shared harness, and to no other, which would refuse it', () => {
  const usesHarness = (file) =>
    /harness\/(contest|scenario)\.ts/.test(
      readFileSync(join(ROOT, `dev/bench/${file}.ts`), 'utf8'),
    );
  expect(benchmarkFiles().filter(isContest)).toEqual(benchmarkFiles().filter(usesHarness));
});
