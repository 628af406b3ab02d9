/**
 * `npm run release -- --key FILE` builds the last commit in two separate clones, compares the
 * builds, completes its evidence (`evidence.ts`), and writes the signed release to `release/VERSION`.
 *
 *     --key FILE     a signing key from `skein skills keygen`
 *     --out FOLDER   the output folder
 *     --untested     skips the evidence; the release is marked as untested
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { reasonOf } from '../contracts/index.ts';
import { VERSION } from '../host/index.ts';
import { readSignerKey } from '../skills/index.ts';
import { keyText } from '../transport/index.ts';
import { EvidenceFolder } from './evidence/folder.ts';
import { measuredCommit } from './evidence/published.ts';
import { build, output, writeRelease } from './release-files.ts';
import { root } from './run.ts';

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const check = (condition: unknown, message: string): void => {
  if (!condition) throw new Error(message);
};

async function release(): Promise<void> {
  const { values } = parseArgs({
    options: { key: { type: 'string' }, out: { type: 'string' }, untested: { type: 'boolean' } },
  });
  // npm runs scripts in the root of the checkout, so paths are resolved against the caller's
  // directory.
  const resolvePath = (path: string): string => resolve(process.env.INIT_CWD ?? '.', path);
  check(values.key, '--key FILE is required. Create a key with: npx skein skills keygen FILE');
  const key = await readSignerKey(resolvePath(values.key ?? ''));
  if (!key.ok) throw new Error(key.error.message);
  const folder =
    values.out === undefined ? join(root, 'release', VERSION) : resolvePath(values.out);
  check(
    /^\d+\.\d+\.\d+$/.test(VERSION),
    `the version ${VERSION} does not have the form MAJOR.MINOR.PATCH`,
  );
  check(!existsSync(folder), `${folder} already exists, and a release is never overwritten`);
  const changed = output(root, 'git', 'status', '--porcelain', '--untracked-files=no');
  check(changed === '', `these files have uncommitted changes:\n${changed}`);
  print(`Building ${VERSION} in a fresh clone`);
  const commit = output(root, 'git', 'rev-parse', 'HEAD');
  const first = build(root, commit);
  print('Building it again in a second clone, for comparison');
  const second = build(root, commit);
  for (const [name, bytes] of first.files)
    check(second.files.get(name)?.equals(bytes), `${name} differs between the two builds`);
  const files = new Map(first.files);
  if (!values.untested) {
    execFileSync('npm', ['run', 'evidence'], { cwd: root, stdio: 'inherit' });
    files.set('evidence.html', readFileSync(new EvidenceFolder(measuredCommit(root)).pageFile));
  }
  writeRelease(folder, { ...first, files }, { key: key.value, isTested: !values.untested });
  print(`Two builds of ${first.commit.slice(0, 12)} are identical. The release is in ${folder}`);
  print(`Public key: ${keyText(key.value.publicKey)}`);
}

await release().catch((thrown: unknown) => {
  process.stderr.write(
    `Release failed: ${thrown instanceof Error ? thrown.message : reasonOf(thrown)}\n`,
  );
  process.exit(1);
});
