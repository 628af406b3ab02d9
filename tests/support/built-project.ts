/** Builds skills in temporary projects, and evaluates their bundles in this process. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { onTestFinished } from 'vitest';
import { type SkillPackage, valueIn } from '../../contracts/index.ts';
import { withWorkingDir } from '../../host/index.ts';
import { scriptOf, withoutMap } from '../../sandbox/index.ts';
import { loadSkillPackage } from '../../skills/index.ts';
import { type FileTree, writeTree } from './file-tree.ts';
import { manifestOf } from './packages.ts';

/** Writes a project that has a manifest in the folder `skill`. */
export function projectOf(files: FileTree) {
  const base = realpathSync(mkdtempSync(join(tmpdir(), 'skein-project-')));
  onTestFinished(() => rmSync(base, { recursive: true, force: true }));
  const root = join(base, 'app');
  const manifest = JSON.stringify(manifestOf('sample', '1.0.0'));
  writeTree(root, { 'package.json': '{}', 'skill/skill.json': manifest, ...files });
  // To this clock no file has just changed, so every build is cached.
  const clock = { wallMs: () => Number.POSITIVE_INFINITY };
  const build = (path = 'skill') =>
    withWorkingDir(root, () => loadSkillPackage(join(root, path), clock));
  return { root, build, run: async () => resultOf(valueIn(await build())) };
}

export async function resultOf({ source }: SkillPackage): Promise<unknown> {
  const script = scriptOf({ source: withoutMap(source), entry: 'skill' });
  const handler = await runInNewContext(script?.text ?? '', {}, script?.origin)();
  return structuredClone(await handler());
}
