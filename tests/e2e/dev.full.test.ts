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
  let said = '';
  const hear = (chunk: Buffer): void => {
    said += chunk;
  };
  dev.stdout?.on('data', hear);
  dev.stderr?.on('data', hear);
  const hears = (text: string) =>
    until(`the output contains ${text}`, () => said.includes(text), 60_000);
  await hears('info greeting somebody {"name":"Ada"}');
  await hears('"greeting": "Hello, Ada!"');
  await hears('3 passed');

  const file = join(folder, 'index.ts');
  const source = readFileSync(file, 'utf8');
  said = '';
  writeFileSync(file, source.replace('return {', "throw new Error('not today');\n  return {"));
  await hears('not today (index.ts:');

  said = '';
  writeFileSync(file, source.replaceAll('Hello', 'Good morning'));
  await hears('"greeting": "Good morning, Ada!"');

  said = '';
  const manifest = join(folder, 'skill.json');
  const asks = { ...JSON.parse(readFileSync(manifest, 'utf8')), capabilities: { kv: true } };
  writeFileSync(manifest, JSON.stringify(asks));
  writeFileSync(
    file,
    `export default async (_input, ctx) => { await ctx.kv.set('a', 1); return { greeting: String(await ctx.kv.get('a')) }; };`,
  );
  await hears('"greeting": "1"');
  dev.kill('SIGINT');
  expect((await ended).code).toBe(0);
});
