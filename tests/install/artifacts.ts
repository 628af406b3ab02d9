/**
 * Global setup of the install tests. It builds the installable artifacts once from the working
 * tree.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { newestNode } from '../../dev/newest-node.ts';
import { root } from '../../dev/run.ts';
import { commitWorkingTree } from '../support/readme.ts';

const output = (cwd: string, file: string, ...args: string[]) =>
  execFileSync(file, args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trim();

export default function setup(project: TestProject) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-artifacts-'));
  const pack = (from: string) =>
    join(folder, output(from, 'npm', 'pack', '--silent', '--pack-destination', folder));
  const repository = join(folder, 'repository');
  commitWorkingTree(repository);
  project.provide('artifacts', {
    tarball: pack(root),
    createSkein: pack(join(root, 'bin/create-skein')),
    gitUrl: `git+file://${repository}`,
    nodes: Object.fromEntries([20, 26].map((major) => [major, newestNode(major)])),
  });
  return () => fs.rmSync(folder, { recursive: true, force: true });
}
