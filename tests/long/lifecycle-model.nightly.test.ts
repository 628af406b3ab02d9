/** Runs the lifecycle model over 2,000 seeds, and shows its progress. */
import { spawn } from 'node:child_process';
import { expect, it } from 'vitest';
import { finished, root } from '../support/skein-command.ts';

it('2,000 seeds violate no rule of the run lifecycle', { timeout: 3_600_000 }, async ({
  signal,
}) => {
  const args = ['tests/drills/lifecycle.ts', '--to', '2000'];
  const drill = spawn(process.execPath, args, { cwd: root, signal });
  drill.stdout.on('data', (chunk) => process.stderr.write(chunk));
  const { code, stdout, stderr } = await finished(drill);
  expect(code, `${stdout}${stderr}`.slice(-8_000)).toBe(0);
});
