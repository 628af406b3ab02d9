/**
 * Global setup of the install tests. It builds the installable artifacts once from the working
 * tree.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { newestNode } from '../../scripts/newest-node.ts';
import { root } from '../../scripts/run.ts';

const output = (cwd: string, file: string, ...args: string[]) =>
  execFileSync(file, args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();

/** A repository with one commit that holds the working tree, so that uncommitted changes are tested too. */
function commitWorkingTree(repository: string) {
  const files = output(root, 'git', 'ls-files', '--cached', '--others', '--exclude-standard');
  for (const file of files.split('\n'))
    if (fs.existsSync(join(root, file))) fs.cpSync(join(root, file), join(repository, file));
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.invalid'];
  output(repository, 'git', 'init', '--quiet');
  output(repository, 'git', 'add', '--all');
  output(repository, 'git', ...author, 'commit', '--quiet', '--no-gpg-sign', '--message=test');
}

export default function setup(project: TestProject) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-artifacts-'));
  const pack = (from: string) =>
    join(folder, output(from, 'npm', 'pack', '--silent', '--pack-destination', folder));
  const repository = join(folder, 'repository');
  commitWorkingTree(repository);
  project.provide('artifacts', {
    tarball: pack(root),
    createSkein: pack(join(root, 'create-skein')),
    gitUrl: `git+file://${repository}`,
    nodes: Object.fromEntries([20, 24, 26].map((major) => [major, newestNode(major)])),
  });
  return () => fs.rmSync(folder, { recursive: true, force: true });
}
