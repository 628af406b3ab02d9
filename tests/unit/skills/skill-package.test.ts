import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { realClock } from '../../../host/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-skill-'));
afterAll(() => rmSync(folder, { recursive: true }));
const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
const manifest = { name: 'a', version: '1.0.0', description: 'A.', input: true, output: true };

it('a folder is built once and rebuilt when one of its files changes', async () => {
  const later = { wallMs: () => realClock.wallMs() + 60_000 };
  const load = async (clock = later) => valueIn(await loadSkillPackage(folder, clock));
  write('skill.json', JSON.stringify(manifest));
  mkdirSync(join(folder, 'parts'));
  write('parts/word.js', `export const word = 'one';`);
  write('index.ts', `import { word } from './parts/word'; export default () => word;`);
  const first = await load();
  expect(await load()).toBe(first);
  write('parts/word.js', `export const word = 'two';`);
  const second = await load();
  expect(second.source).toContain('two');
  // A .ts file takes precedence over the .js file of the same name.
  write('parts/word.ts', `export const word = 'three';`);
  expect((await load()).source).toContain('three');
  write('skill.json', JSON.stringify({ ...manifest, version: '2.0.0' }));
  const last = await load();
  expect(last.manifest.version).toBe('2.0.0');
  expect(await load()).toBe(last);
  expect(await load(realClock), 'a file that has just changed is not cached').not.toBe(last);
});
