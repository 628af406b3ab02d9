/** The set-up commands of the README, and a checkout in which to run them. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './sources.ts';

const blocks = fs.readFileSync(join(ROOT, 'README.md'), 'utf8').matchAll(/^```sh\n(.*?)\n```$/gms);
const [demo, tests, project] = [...blocks].flatMap(([, text]) =>
  text.split('\n').map((line) => line.replace(/ +#.*/, '')),
);

/** The README says to run each of these in the root of a checkout. */
export const SET_UP = { demo, tests, project };

/** Makes a repository with one commit that holds `paths` of the working tree, so that uncommitted changes are tested too. */
export function commitWorkingTree(repository: string, ...paths: string[]): void {
  const git = (cwd: string, ...args: string[]) =>
    execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();
  const files = git(ROOT, 'ls-files', '--cached', '--others', '--exclude-standard', ...paths);
  for (const file of files.split('\n'))
    if (fs.existsSync(join(ROOT, file))) fs.cpSync(join(ROOT, file), join(repository, file));
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid'];
  git(repository, 'init', '--quiet');
  git(repository, 'add', '--all');
  git(repository, ...author, 'commit', '--quiet', '--no-gpg-sign', '--message=test');
}
