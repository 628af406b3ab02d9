/**
 * Builds the release that follows this one, as docs/reference/compatibility.md describes it: the next data format, with a migration,
 * and still able to write the current one. This release refuses every event, data directory and cluster of that format.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { DATA_FORMAT } from '../../contracts/index.ts';
import { bundledSources } from '../../dev/bundle.js';
import { root } from './skein-command.ts';

const CHANGES = [
  [/\bvar DATA_FORMAT = \d+;/, `var DATA_FORMAT = ${DATA_FORMAT + 1};`],
  [/\bvar OLDEST_WRITABLE_FORMAT = \d+;/, `var OLDEST_WRITABLE_FORMAT = ${DATA_FORMAT};`],
  [/\b(var MIGRATIONS = \[[^\]]*)\];/, `$1, { from: ${DATA_FORMAT}, ...FENCE_STEPS }];`],
] as const;

/** Installs that release in `folder`. */
export async function installNextRelease(folder: string): Promise<void> {
  const dist = join(folder, 'dist');
  fs.cpSync(await bundledSources(), dist, { recursive: true });
  for (const name of ['bin', 'package.json'])
    fs.cpSync(join(root, name), join(folder, name), { recursive: true });
  fs.symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  const missing = new Set(CHANGES);
  for (const name of fs.globSync('**/*.js', { cwd: dist }))
    for (const change of CHANGES) {
      const text = fs.readFileSync(join(dist, name), 'utf8');
      if (!change[0].test(text)) continue;
      fs.writeFileSync(join(dist, name), text.replace(...change));
      missing.delete(change);
    }
  if (missing.size > 0) throw new Error(`the bundle lacks ${[...missing].map(([text]) => text)}`);
}
