/** Runs the lifecycle model over many seeds, and shows its progress. */
import { spawn } from 'node:child_process';
import { expect, it } from 'vitest';
import { finished, root } from '../support/skein-command.ts';

it.for([
  ['2000', 'lifecycle'],
  ['300', 'lifecycle-deployments'],
])(
  '%s seeds violate no rule of the drill %s',
  { timeout: 3_600_000 },
  async ([seeds, name], { signal }) => {
    const args = [`tests/drills/${name}.ts`, '--to', seeds];
    const drill = spawn(process.execPath, args, { cwd: root, signal });
    drill.stdout.on('data', (chunk) => process.stderr.write(chunk));
    const { code, stdout, stderr } = await finished(drill);
    expect(code, `${stdout}${stderr}`.slice(-8_000)).toBe(0);
  },
);
