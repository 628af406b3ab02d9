/** `skein dev` runs each saved version of a skill, shows its log lines, and then tests it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const data = dataDir();
afterAll(data.remove);

it('runs each save, shows where it fails, and grants the approved capabilities', async () => {
  const folder = join(data.path, 'greeter');
  expect((await skein(['skills', 'init', folder], data.path)).code).toBe(0);
  const dev = startSkein(['dev', folder, '--yes'], data.path);
  const ended = finished(dev);
  let output = '';
  const collect = (chunk: Buffer): void => {
    output += chunk;
  };
  dev.stdout?.on('data', collect);
  dev.stderr?.on('data', collect);
  const waitForOutput = (text: string) =>
    until(`the output contains ${text}`, () => output.includes(text), 60_000);
  await waitForOutput('info greeting {"name":"Ada"}');
  await waitForOutput('"greeting": "Hello, Ada!"');
  await waitForOutput('3 passed');

  const file = join(folder, 'index.ts');
  const source = readFileSync(file, 'utf8');
  output = '';
  writeFileSync(file, source.replace('return {', "throw new Error('not today');\n  return {"));
  await waitForOutput('not today (index.ts:');

  output = '';
  writeFileSync(file, source.replaceAll('Hello', 'Good morning'));
  await waitForOutput('"greeting": "Good morning, Ada!"');

  output = '';
  const manifest = join(folder, 'skill.json');
  const withKv = { ...JSON.parse(readFileSync(manifest, 'utf8')), capabilities: { kv: true } };
  writeFileSync(manifest, JSON.stringify(withKv));
  writeFileSync(
    file,
    `export default async (_input, ctx) => { await ctx.kv.set('a', 1); return { greeting: String(await ctx.kv.get('a')) }; };`,
  );
  await waitForOutput('"greeting": "1"');
  dev.kill('SIGINT');
  expect((await ended).code).toBe(0);
});

it('runs a workflow in a frozen context with --reuse-context, and refuses that for a skill', async () => {
  const file = join(data.path, 'frozen.ts');
  const save = (topLevel: string): void =>
    writeFileSync(
      file,
      `import { workflow } from 'skein/workflow';
${topLevel}
export const frozen = workflow('frozen', async () => ({ isFrozen: Object.isFrozen(Math) }));`,
    );
  save('');
  const dev = startSkein(['dev', `${file}#frozen`, '--reuse-context'], data.path);
  const ended = finished(dev);
  let output = '';
  for (const stream of [dev.stdout, dev.stderr])
    stream?.on('data', (chunk: Buffer) => {
      output += chunk;
    });
  await until('the run has finished', () => output.includes('"isFrozen"'), 60_000);
  expect(output).toContain('"isFrozen": true');
  save('Array.prototype.last = () => 1;');
  await until('the run has failed', () => /reuseContext\s+freezes/.test(output), 60_000);
  dev.kill('SIGINT');
  expect((await ended).code).toBe(0);

  const skill = join(data.path, 'plain');
  await skein(['skills', 'init', skill], data.path);
  const refused = await skein(['dev', skill, '--reuse-context'], data.path);
  expect(refused.stderr.replace(/\s+/g, ' ')).toContain('which is not a workflow');
});
