/** The note that the CLI prints while it follows a job. */
import { expect, test } from 'vitest';
import { progressOf } from '../../../cli/runs/jobs.ts';

test('a dry run that has ended reports no runs as unhandled', () => {
  const job = { id: 'job-1', runs: { selected: 12, pending: 11, done: 0, skipped: 1, failed: 0 } };
  expect(progressOf({ ...job, state: 'running' })).toBe('job-1 has handled 1 of 12 runs.');
  expect(progressOf({ ...job, state: 'done', dryRun: true })).toBeUndefined();
});
