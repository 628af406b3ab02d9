import { expect, it } from 'vitest';
import { fullStages } from '../../../scripts/test-tiers.ts';

// The files are selected by the names of the helpers that they call, which a rename would silently break.
it('runs the sandbox tests on the newest Node of each supported major version', () => {
  const stages = fullStages().filter(({ nodeMajor }) => nodeMajor !== undefined);
  expect(stages.map(({ nodeMajor }) => nodeMajor)).toEqual([24, 26]);
  for (const { files } of stages) expect(files.length).toBeGreaterThanOrEqual(20);
});
