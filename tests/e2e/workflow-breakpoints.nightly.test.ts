/** A debugger binds a breakpoint in a workflow's file through the source map, as an editor does. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { decode } from '@jridgewell/sourcemap-codec';
import { expect, it, onTestFinished } from 'vitest';
import { projectOf } from '../support/built-project.ts';
import { skein, startSkein } from '../support/skein-command.ts';
import { ROOT } from '../support/sources.ts';
import { startPlatform } from '../support/tenants.ts';
import { until } from '../support/until.ts';

const ORDER = `import { workflow } from 'skein/workflow';
export default workflow('order', async (ctx, input: number) => {
  await ctx.sleep('1ms');
  const total = input * 2;
  await ctx.sleep('1ms');
  if (total > 50) throw new Error('too much');
});`;
const IMPORT = `import { testWorkflow } from ${JSON.stringify(join(ROOT, 'entry/testing.ts'))};`;
const TEST = `testWorkflow('./my shop/order.ts', { input: 21 })`;
const FILES = {
  'my shop/order.ts': ORDER,
  'plain.mjs': `${IMPORT} await ${TEST};`,
  'order.test.mjs': `${IMPORT} it('runs', () => ${TEST}, 0);`,
};

const ENABLE_ID = -1;

/** Sets a breakpoint on line 5. Returns the line and the value of `total` at the first `count` stops in the file. */
async function stopsOf(child: ChildProcess, root: string, count: number): Promise<string[]> {
  onTestFinished(() => void child.kill());
  const exited = once(child, 'exit');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk) => {
      output += chunk;
    });
  const address = /ws:\/\/127\S+/;
  await until('the inspector listens', () => address.test(output), 60_000);
  const socket = new WebSocket(address.exec(output)?.[0] ?? '');
  await once(socket, 'open');
  const send = (method: string, params = {}, id = 0) =>
    socket.send(JSON.stringify({ id, method, params }));
  const scripts = new Map<string, readonly number[]>();
  const stops: string[] = [];
  socket.onmessage = ({ data }) => {
    const { id, method, params, result } = JSON.parse(data);
    // The scripts that are loaded already come before this reply, so their breakpoints are set in time.
    if (id === ENABLE_ID) send('Runtime.runIfWaitingForDebugger');
    if (id > 0 && stops.push(`${id}: ${result.result.value}`) === count) socket.close();
    // Pausing at every script from the start would take a round trip for each dependency of Skein.
    if (params?.url?.endsWith('vm-sandbox.ts'))
      send('Debugger.setInstrumentationBreakpoint', {
        instrumentation: 'beforeScriptWithSourceMapExecution',
      });
    if (method === 'Debugger.scriptParsed' && params.url === 'skill.js') {
      const { sources, mappings } = JSON.parse(atob(params.sourceMapURL.split(',')[1]));
      const file = sources.indexOf(pathToFileURL(join(root, 'my shop/order.ts')).href);
      const lines = decode(mappings).map(
        (line) => (line.findLast(([, source]) => source === file)?.[2] ?? -1) + 1,
      );
      scripts.set(params.scriptId, lines);
      send('Debugger.setBreakpoint', {
        location: { scriptId: params.scriptId, lineNumber: lines.indexOf(5) },
      });
    }
    if (method !== 'Debugger.paused') return;
    const [{ callFrameId, location }] = params.callFrames;
    const line =
      params.reason !== 'instrumentation' && scripts.get(location.scriptId)?.[location.lineNumber];
    if (line) send('Debugger.evaluateOnCallFrame', { callFrameId, expression: 'total' }, line);
    send('Debugger.resume');
  };
  send('Debugger.enable', {}, ENABLE_ID);
  expect((await exited)[0], output).toBe(0);
  return stops;
}

it.each([
  ['Node.js', ['--inspect-wait=127.0.0.1:0', 'plain.mjs']],
  [
    'Vitest',
    [
      join(ROOT, 'node_modules/vitest/vitest.mjs'),
      'run',
      '--globals',
      '--execArgv=--inspect-wait=127.0.0.1:0',
    ],
  ],
])('stops under testWorkflow in %s', async (_, args) => {
  const { root } = projectOf(FILES);
  expect(await stopsOf(spawn(process.execPath, args, { cwd: root }), root, 1)).toEqual(['5: 42']);
});

it.each([
  ['the definition', '21', ['2: undefined', '5: 42']],
  ['the line that threw', '30', ['5: 60', '6: 60']],
])('stops in a replay, which also breaks at %s', async (_, input, expected) => {
  const { root } = projectOf(FILES);
  const [file, data] = [join(root, 'my shop/order.ts'), join(root, 'data')];
  const { stdout } = await skein(['run', file, '--yes', '--json', '--input', input], data);
  const [run = ''] = /run-[0-9a-f]{16}/.exec(stdout) ?? [];
  const replay = startSkein(['replay', run, '--with', file, '--inspect'], data);
  expect(await stopsOf(replay, root, 2)).toEqual(expected);
});

it('stops in the replay of a seed of a scenario', async () => {
  const { root } = projectOf({
    ...FILES,
    'shop.scenario.mjs': `export default {
      workflows: new URL('./my shop', import.meta.url),
      setUp: () => ({ load: (app) => app.start('order', 21), invariants: {} }),
    };`,
  });
  const args = [
    'sim',
    'replay',
    '1',
    '--scenario',
    join(root, 'shop.scenario.mjs'),
    '--only',
    'c1',
  ];
  const replay = startSkein([...args, '--inspect'], join(root, 'data'));
  expect(await stopsOf(replay, root, 1)).toEqual(['5: 42']);
});

it("stops in the replay of a remote run, with only a customer's key", async () => {
  const platform = await startPlatform();
  onTestFinished(platform.close);
  const acme = await platform.create('acme', {}, { 'order.ts': ORDER });
  const run = await acme.start('order', 30);
  await expect(run.result()).rejects.toThrow('too much');
  const { root } = projectOf({
    ...FILES,
    key: (await acme.createKey('ada', { role: 'reader' })).key,
  });
  const remote = ['--url', platform.app.url, '--key-file', join(root, 'key')];
  const args = ['replay', run.id, '--with', join(root, 'my shop/order.ts'), '--inspect', ...remote];
  expect(await stopsOf(startSkein(args, join(root, 'data')), root, 2)).toEqual(['5: 60', '6: 60']);
});
