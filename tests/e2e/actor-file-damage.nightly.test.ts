/** Damage to a single node's `actors.db`: who reports it, and what `--recover-journal` keeps. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';

const data = dataDir();
afterAll(() => data.remove());

const BASKET = join(import.meta.dirname, '../../examples/skills/basket');
const command = (...args: string[]) => skein(args, data.path);

it('doctor and validate find a damaged row, and recovery keeps the other actors', async () => {
  await command('skills', 'add', BASKET);
  for (const [key, item] of Object.entries({ ada: 'teapot', bob: 'saucer' }))
    await command('actors', 'ask', 'basket', key, 'add', JSON.stringify({ item, count: 1 }));
  expect((await command('validate')).stdout).toMatch(/actors +all entries are intact/);

  const file = join(data.path, 'actors.db');
  fs.writeFileSync(file, fs.readFileSync(file, 'latin1').replaceAll('teapot', 'teapod'), 'latin1');
  for (const check of ['validate', 'doctor']) {
    const { code, stdout } = await command(check, '--json');
    expect(code, check).not.toBe(0);
    expect(stdout, check).toMatch(/actors\.db.*a row does not match its checksum/);
  }
  expect((await command('actors', 'show', 'basket', 'ada')).stderr).toContain('JOURNAL_CORRUPT');

  const { up, ended } = await startSkeinUp(data.path, ['--threads', '1', '--recover-journal']);
  const lists = [];
  for (const key of ['ada', 'bob'])
    lists.push((await command('actors', 'ask', 'basket', key, 'list')).stdout);
  up.kill('SIGINT');
  expect((await ended).stderr).toContain('damaged actor file quarantined');
  expect(lists).toEqual(['{}\n', '{"saucer":1}\n']);
  expect(fs.readFileSync(`${file}.damaged-1`, 'latin1')).toContain('teapod');
  expect((await command('validate')).code).toBe(0);
}, 240_000);
