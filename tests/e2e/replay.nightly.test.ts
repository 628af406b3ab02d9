/**
 * An author's debugging workflow: replay a failed run, stop at the line in a debugger, fix the
 * skill, and fork the run.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const data = dataDir();
afterAll(data.remove);

interface ScriptLocation {
  readonly scriptId: string;
  readonly lineNumber: number;
}
interface InspectorMessage {
  readonly method?: string;
  readonly params?: {
    readonly scriptId?: string;
    readonly url?: string;
    readonly callFrames?: readonly { readonly location: ScriptLocation }[];
  };
}

/** Attaches a debugger as an editor would. Returns where the process paused, and resumes it. */
async function attach(address: string): Promise<string> {
  const targets = await (await fetch(`http://${address}/json`)).json();
  const [{ webSocketDebuggerUrl }] = targets as [{ readonly webSocketDebuggerUrl: string }];
  const socket = new WebSocket(webSocketDebuggerUrl);
  const files = new Map<string, string>();
  let id = 0;
  const send = (method: string): void => socket.send(JSON.stringify({ id: ++id, method }));
  return new Promise((resolve) => {
    socket.onopen = () => {
      send('Debugger.enable');
      send('Runtime.runIfWaitingForDebugger');
    };
    socket.onmessage = ({ data }) => {
      const { method, params = {} } = JSON.parse(String(data)) as InspectorMessage;
      if (params.scriptId && params.url) files.set(params.scriptId, params.url);
      const [frame] = params.callFrames ?? [];
      if (method !== 'Debugger.paused' || !frame) return;
      send('Debugger.resume');
      socket.close();
      const { scriptId, lineNumber } = frame.location;
      resolve(`${files.get(scriptId)?.split('/').at(-1)}:${lineNumber + 1}`);
    };
  });
}

it('leads from a failed run to the line that threw, and to a run that completes', async () => {
  const command = (...args: string[]) => skein(args, join(data.path, 'data'));
  const folder = join(data.path, 'greeter');
  expect((await command('skills', 'init', folder)).code).toBe(0);
  const source = join(folder, 'index.ts');
  const good = readFileSync(source, 'utf8');
  const thrower = "  if (name === 'Bob') throw new Error('no Bob today');\n";
  writeFileSync(source, good.replace(/(=> {\n)/, `$1${thrower}`));
  expect(readFileSync(source, 'utf8')).toContain(thrower);

  const failed = await command('run', folder, '--yes', '--input', '{"name":"Bob"}');
  expect(failed.stderr).toContain('no Bob today');
  const [run = ''] = /run-[0-9a-f]{16}/.exec(failed.stderr) ?? [];
  const again = await command('replay', run);
  expect(again).toMatchObject({ code: 0, stdout: expect.stringContaining('1 same') });

  const inspected = startSkein(
    ['replay', run, '--with', folder, '--inspect'],
    join(data.path, 'data'),
  );
  const ended = finished(inspected);
  let output = '';
  inspected.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  const address = /inspect (127\.0\.0\.1:\d+)/;
  await until('the process waits for a debugger', () => address.test(output), 60_000);
  const line = readFileSync(source, 'utf8').split('\n').indexOf(thrower.trimEnd()) + 1;
  expect(await attach(address.exec(output)?.[1] ?? '')).toBe(`index.ts:${line}`);
  expect((await ended).stderr).toContain('The call fails: ');

  writeFileSync(source, good);
  const fixed = await command('replay', run, '--with', folder, '--keep');
  expect(fixed).toMatchObject({ code: 0, stdout: expect.stringContaining('1 fixed') });
  expect((await command('skills', 'test', folder)).stdout).toContain('4 passed');

  const file = join(data.path, 'night.json');
  expect((await command('export', run, file)).code).toBe(0);
  const compared = await command('diff', run, file);
  expect(compared).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('The runs are identical.'),
  });
  const elsewhere = await skein(['replay', file], join(data.path, 'elsewhere'));
  expect(elsewhere).toMatchObject({ code: 0, stdout: expect.stringContaining('no Bob today') });

  const forked = await command('fork', run, '--new-code');
  expect(forked).toMatchObject({ code: 0, stdout: expect.stringContaining('skein up') });
});
