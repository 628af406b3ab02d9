import { expect, it } from 'vitest';
import { PHASES, statsOf } from '../../../chaos/live/report.ts';

it('counts a run that the first fault overtakes among those during the faults', () => {
  const run = (atMs: number, elapsedMs: number, answer: string) => ({
    what: 'run',
    atMs,
    elapsedMs,
    answer,
  });
  const samples = [
    run(0, 50, 'answered'),
    run(60, 50, 'failed'),
    run(150, 100, 'answered'),
    run(200, 10, 'answered'),
  ];
  const report = { samples, begunMs: 100, healedMs: 200 } as never;
  expect(PHASES.map((phase) => statsOf(report, 'run', phase))).toMatchObject([
    { count: 1, failed: 0 },
    { count: 2, failed: 1 },
    { count: 1, failed: 0 },
  ]);
});
