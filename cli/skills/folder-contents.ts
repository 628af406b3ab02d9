/** Lets a folder of workflows and actors stand for their files on the command line. */
import { existsSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type Result, success } from '../../contracts/index.ts';
import { definitionFiles } from '../../skills/index.ts';

/** Finds the files as a deployment does, and leaves any other path as it is. Fails with FILE_UNREADABLE or SKILL_BUILD_FAILED. */
export async function withFolderContents(
  paths: readonly string[],
): Promise<Result<readonly string[]>> {
  const all: string[] = [];
  for (const path of paths) {
    const isOther =
      !existsSync(path) || !statSync(path).isDirectory() || existsSync(join(path, 'skill.json'));
    const found = isOther ? success([]) : await definitionFiles(resolve(path));
    if (!found.ok) return found;
    all.push(
      ...(found.value.length > 0 ? found.value.map(({ file }) => join(path, file)) : [path]),
    );
  }
  return success(all);
}
