/** Runs, at their default sizes, some drills that need no root and check their own results. */
import { spawn } from 'node:child_process';
import { expect } from 'vitest';
import { finished, root } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

const DRILLS = [
  'ten-nodes',
  'durability',
  'crashes',
  'replays',
  'egress',
  'path-jail',
  'workflows',
  'long-workflows',
];

withNats.it.for(DRILLS)('the drill %s passes', { timeout: 1_800_000 }, async (name, { signal }) => {
  const drill = spawn(process.execPath, ['scripts/drill.ts', name], { cwd: root, signal });
  const { code, stdout, stderr } = await finished(drill);
  expect(code, `${stdout}${stderr}`.slice(-4_000)).toBe(0);
});
