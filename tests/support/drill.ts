/** Runs a drill that checks its own results, at its default size. */
import { spawn } from 'node:child_process';
import { expect } from 'vitest';
import { finished, root } from './skein-command.ts';

export const HALF_AN_HOUR = { timeout: 1_800_000 };
export const AN_HOUR = { timeout: 3_600_000 };

export async function expectDrillToPass(name: string, signal: AbortSignal): Promise<void> {
  const drill = spawn(process.execPath, ['dev/drill.ts', name], { cwd: root, signal });
  const { code, stdout, stderr } = await finished(drill);
  process.stderr.write(`the drill ${name} exited with ${code}\n`);
  expect(code, `${stdout}${stderr}`.slice(-4_000)).toBe(0);
}
