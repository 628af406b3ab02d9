/** Runs a `skein` command in the test's own process, for commands that return by themselves and need no signal. */
import { format } from 'node:util';
import { vi } from 'vitest';
import { runCommandLine } from '../../cli/main.ts';
import type { Finished } from './skein-command.ts';

export async function skeinInProcess(args: readonly string[], data: string): Promise<Finished> {
  const printed = { stdout: '', stderr: '' };
  const capture = (name: keyof typeof printed) =>
    vi.spyOn(process[name], 'write').mockImplementation((text) => {
      printed[name] += text;
      return true;
    });
  const log = vi.spyOn(console, 'log').mockImplementation((...parts) => {
    printed.stdout += `${format(...parts)}\n`;
  });
  const spies = [capture('stdout'), capture('stderr'), log];
  vi.stubEnv('SKEIN_DATA_DIR', data);
  try {
    const code = (await runCommandLine(args)) ?? 0;
    return { code, ...printed };
  } finally {
    for (const spy of spies) spy.mockRestore();
    vi.unstubAllEnvs();
  }
}
