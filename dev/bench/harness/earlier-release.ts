/** Installs an earlier commit, whose own benchmarks then compete with the current ones. */
import { execFileSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { cachePath } from '../../../bin/cache-folder.js';
import { root } from '../../run.ts';

/** It lies outside this checkout, whose tools would find its sources and configuration. */
export function checkoutOf(commit: string): string {
  const folder = cachePath('checkouts');
  if (folder === undefined) throw new Error('there is no cache folder; set XDG_CACHE_HOME');
  return join(folder, commit);
}

/** Up to 60d2dff7, the benchmarks were at the top of the checkout. */
const benchOf = (checkout: string): string =>
  join(checkout, existsSync(join(checkout, 'dev/bench')) ? 'dev/bench' : 'bench');

/** Keeps the checkout for later runs. @throws if the commit is unknown or cannot be installed */
export function installRelease(commit: string, report: (text: string) => void): void {
  if (!/^[0-9a-f]{7,40}$/.test(commit)) throw new Error(`${commit} is not the hash of a commit`);
  const checkout = checkoutOf(commit);
  const installed = join(checkout, '.git/installed');
  if (existsSync(installed)) return;
  report(`Installing ${commit} ...`);
  rmSync(checkout, { recursive: true, force: true });
  const run = (cwd: string, file: string, ...args: string[]): void =>
    void execFileSync(file, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });
  run(root, 'git', 'clone', '--quiet', '--no-checkout', '.', checkout);
  run(checkout, 'git', 'checkout', '--quiet', commit);
  for (const folder of [checkout, benchOf(checkout)])
    run(folder, 'npm', 'ci', '--no-audit', '--no-fund', '--ignore-scripts');
  writeFileSync(installed, '');
}

/** Returns that commit's version of a benchmark file, if it has one. */
export function fileAt(commit: string, file: string): string | undefined {
  const earlier = join(benchOf(checkoutOf(commit)), relative(benchOf(root), file));
  return existsSync(earlier) ? earlier : undefined;
}
