/** Process groups, which the conformance suite does not require of every implementation. */
import { expect, it } from 'vitest';
import { realProcesses } from '../../../host/index.ts';

it('reports the exit of a killed process even if a descendant left its group and holds its pipe', async () => {
  const child = `require('node:fs').writeSync(3, 'up'); setInterval(() => {}, 1e6)`;
  const parent = `require('node:child_process').spawn(process.execPath, ['-e', ${JSON.stringify(child)}],
    { detached: true, stdio: ['ignore', 'ignore', 'inherit', 3] });
    // Otherwise it might end by itself first: what it has started is killed before it.
    setInterval(() => {}, 1e6)`;
  const spec = { file: process.execPath, args: ['-e', parent], env: {}, isGroup: true };
  const handle = realProcesses.start(spec);
  const ended = new Promise((resolve) => handle.onExit(resolve));
  await new Promise<void>((resolve) => handle.onData(() => resolve()));
  handle.kill();
  expect(await ended).toEqual({ exitCode: null, signal: 'SIGKILL' });
});
