/** `node dev/baseline.ts RELEASE CHECKOUT` writes a release's baseline from an installed checkout of it. See docs/reference/compatibility.md. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import {
  type Baseline,
  baselineFile,
  baselineText,
  examplesFile,
} from './compatibility/baselines.ts';
import { FILE_SCHEMAS, readSurface, readTypes } from './compatibility/surface.ts';

const [release, checkout] = process.argv.slice(2);
if (release === undefined || checkout === undefined) fail('Usage: baseline.ts RELEASE CHECKOUT');
const root = resolve(checkout);
const git = (...args: readonly string[]): string =>
  execFileSync('git', ['-C', root, ...args], { encoding: 'utf8' }).trim();
if (git('rev-parse', 'HEAD') !== git('rev-parse', `${release}^{commit}`))
  fail(`${root} is not at ${release}. Check that commit out there.`);
if (git('status', '--porcelain', '--untracked-files=no') !== '')
  fail(`${root} has uncommitted changes. A baseline describes the released commit only.`);

// A release may keep a schema private, and its source cannot be changed any more.
const PRIVATE_SCHEMA = new RegExp(`^const (?=(${FILE_SCHEMAS.join('|')}) )`, 'gm');
registerHooks({
  load: (url, context, next) => {
    const loaded = next(url, context);
    if (!url.endsWith('.ts')) return loaded;
    const source = Buffer.from(loaded.source as Uint8Array).toString();
    return { ...loaded, source: source.replace(PRIVATE_SCHEMA, 'export const ') };
  },
});

const examples = git('ls-files', 'examples')
  .split('\n')
  .filter((file) =>
    /^examples\/(\d[^/]*\.ts$|plans\/|skills\/|groups\/|actors\/|agents\/stand-in)/.test(file),
  )
  .map((file) => [file.slice('examples/'.length), readFileSync(join(root, file), 'utf8')]);
const baseline: Baseline = {
  ...(await readSurface(root)),
  types: await readTypes(root),
  examples: Object.fromEntries(examples),
};
const file = baselineFile(release);
mkdirSync(dirname(file), { recursive: true });
writeFileSync(file, baselineText(baseline));
git('archive', '--output', examplesFile(release), release, 'examples');
console.log(`Wrote ${file} and ${examplesFile(release)}`);

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}
