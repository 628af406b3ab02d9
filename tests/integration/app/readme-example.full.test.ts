/** The README promises that its example survives a crash, including one in the middle of a tool. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { dataDir, root } from '../../support/skein-command.ts';

/** Logs each call of a tool, and kills the program once the tool named by its argument has had its effect. */
const AROUND_TOOL = `aroundTool: async ({ tool, ctx }, run) => {
  const output = await run();
  (await import('node:fs')).appendFileSync('calls.log', tool + ' ' + ctx.idempotencyKey + '\\n');
  if (tool === process.argv[2]) process.kill(process.pid, 'SIGKILL');
  return output;
}`;

it('finishes the order after a crash in each tool, which is repeated under its key', () => {
  const { path: cwd, remove } = dataDir();
  onTestFinished(remove);
  cpSync(join(root, 'examples/checkout'), cwd, { recursive: true });
  writeFileSync(join(cwd, 'package.json'), '{ "name": "shop", "type": "module" }');
  mkdirSync(join(cwd, 'node_modules'));
  symlinkSync(root, join(cwd, 'node_modules/skein'));
  const program = readFileSync(join(cwd, 'shop.ts'), 'utf8');
  writeFileSync(join(cwd, 'shop.ts'), program.replace('connect({', `connect({ ${AROUND_TOOL},`));
  const shop = (...args) =>
    spawnSync(process.execPath, ['--conditions=skein-source', 'shop.ts', ...args], {
      cwd,
      encoding: 'utf8',
    });

  expect(shop('charge').signal).toBe('SIGKILL');
  expect(shop('ship').signal).toBe('SIGKILL');
  expect(shop().stdout).toBe("[ 'shipped tea' ]\n5 in stock\n");

  const calls = readFileSync(join(cwd, 'calls.log'), 'utf8').trim().split('\n');
  expect(calls.map((call) => call.split(' ')[0])).toEqual(['charge', 'charge', 'ship', 'ship']);
  expect(new Set(calls).size).toBe(2);
});
