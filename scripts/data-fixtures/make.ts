/**
 * Writes a fixture of tests/fixtures/data with a released commit:
 *
 *     node scripts/data-fixtures/make.ts CHECKOUT FORMAT node|group
 *
 * CHECKOUT is a clone of that commit after `npm ci`. All keys in the result are throwaway test keys.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { zipSync } from 'fflate';
import { writeProject } from './project.ts';
import { Release } from './release.ts';
import { play } from './scenario.ts';

/** These files describe processes and paths of the machine that made the fixture, or SQLite rebuilds them. */
const LEFT_OUT = /\.pid$|-shm$|^data\/reports/;
/** Besides the data directory, tests need the folder skill and the approver's key. */
const KEPT = ['data', 'scratch', 'test.key'];

function archive(folder: string): Uint8Array {
  const entries: Record<string, Uint8Array> = {};
  for (const name of fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()) {
    if (!KEPT.includes(name.split('/')[0] ?? '') || LEFT_OUT.test(name)) continue;
    const stats = fs.statSync(join(folder, name));
    if (stats.isDirectory()) entries[`${name}/`] = new Uint8Array();
    if (stats.isFile()) entries[name] = fs.readFileSync(join(folder, name));
  }
  return zipSync(entries, { level: 9 });
}

const [checkout, format, kind] = process.argv.slice(2);
if (checkout === undefined || !(Number(format) >= 1) || (kind !== 'node' && kind !== 'group')) {
  console.error('Usage: node scripts/data-fixtures/make.ts CHECKOUT FORMAT node|group');
  process.exit(2);
}
const commit = execFileSync('git', ['-C', checkout, 'rev-parse', 'HEAD']).toString().trim();
const folder = fs.mkdtempSync(join(tmpdir(), 'skein-fixture-'));
const release = new Release(resolve(checkout), folder);
try {
  writeProject(folder);
  const isGroup = kind === 'group';
  const expected = await play({ release, folder, format: Number(format), isGroup });
  const target = join(import.meta.dirname, `../../tests/fixtures/data/format-${format}-${kind}`);
  fs.writeFileSync(`${target}.zip`, archive(folder));
  fs.writeFileSync(`${target}.json`, `${JSON.stringify({ commit, ...expected }, null, 2)}\n`);
  console.log(`Wrote ${target}.zip and .json. Run \`npm run format\` before you commit them.`);
} finally {
  release.killAll();
  fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
}
