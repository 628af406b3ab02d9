/**
 * `npm run release -- --key FILE`: builds the last commit twice, each in a clone of its own, compares the two, runs the full tier, and writes the
 * signed release into `release/VERSION`.
 *
 *     --key FILE     as `skein skills keygen` makes it
 *     --out FOLDER   another place for it
 *     --untested     without the full tier; the release says so to whoever installs it
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { reasonOf } from '../contracts/index.ts';
import { VERSION } from '../host/index.ts';
import { readSignerKey } from '../skills/index.ts';
import { keyText } from '../transport/index.ts';
import { build, output, writeRelease } from './release-files.ts';
import { root } from './run.ts';

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const must = (isSo: unknown, otherwise: string): void => {
  if (!isSo) throw new Error(otherwise);
};

async function release(): Promise<void> {
  const { values } = parseArgs({
    options: { key: { type: 'string' }, out: { type: 'string' }, untested: { type: 'boolean' } },
  });
  // npm runs its scripts at the top of the checkout.
  const typed = (path: string): string => resolve(process.env.INIT_CWD ?? '.', path);
  must(values.key, 'it takes --key FILE; npx skein skills keygen FILE makes one');
  const key = await readSignerKey(typed(values.key ?? ''));
  if (!key.ok) throw new Error(key.error.message);
  const folder = values.out === undefined ? join(root, 'release', VERSION) : typed(values.out);
  must(/^\d+\.\d+\.\d+$/.test(VERSION), `${VERSION} is no version of three numbers`);
  must(!existsSync(folder), `${folder} is there already, and a release is not written over`);
  const changed = output(root, 'git', 'status', '--porcelain', '--untracked-files=no');
  must(changed === '', `a release is made of a commit, and these are not in it:\n${changed}`);
  say(`builds ${VERSION} in a clone of its own`);
  const commit = output(root, 'git', 'rev-parse', 'HEAD');
  const first = build(root, commit);
  say('builds it in another, to compare');
  const second = build(root, commit, (cwd) => {
    if (values.untested) return;
    say('runs the full tier there');
    execFileSync('npm', ['run', 'drill', '--', 'tier', 'full'], { cwd, stdio: 'inherit' });
  });
  for (const [name, bytes] of first.files)
    must(second.files.get(name)?.equals(bytes), `${name} is not the same in two builds`);
  writeRelease(folder, first, { key: key.value, isTested: !values.untested });
  say(`two builds of ${first.commit.slice(0, 12)} are equal; the release is in ${folder}`);
  say(`its key is ${keyText(key.value.publicKey)}`);
}

await release().catch((thrown: unknown) => {
  process.stderr.write(
    `no release: ${thrown instanceof Error ? thrown.message : reasonOf(thrown)}\n`,
  );
  process.exit(1);
});
