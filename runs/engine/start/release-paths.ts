/** Each release of a program may have a folder of its own, so the paths that a run has stored go out of date. */
import { isAbsolute, relative, resolve, sep } from 'node:path';
import type { RunDefinition } from '../run/run-args.ts';

/** Moves a path below the working directory in which a run was started to the one that this node has now. */
export function inThisRelease(
  path: string,
  { folder, workDir = folder }: Pick<RunDefinition, 'folder' | 'workDir'>,
): string {
  const stored = resolve(folder, path);
  const inside = relative(workDir, stored);
  return inside.split(sep)[0] === '..' || isAbsolute(inside) ? stored : resolve(inside);
}
