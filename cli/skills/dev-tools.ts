/** Loads the module that `skein dev --tools` names. It runs in the command's process, as it would in the application's. */
import { statSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import type { NodeOptions } from '../../runtime/index.ts';

/** Returns a text that changes when the file is saved. */
export function revisionOf(file: string | undefined): string {
  const facts = file === undefined ? undefined : statSync(file, { throwIfNoEntry: false });
  return facts ? `${facts.mtimeMs}-${facts.size}` : '';
}

/** Fails with FILE_UNREADABLE or ARGUMENT_INVALID. The node checks the tools themselves. */
export async function loadTools(file: string | undefined): Promise<Result<NodeOptions['tools']>> {
  if (file === undefined) return success(undefined);
  try {
    // Node.js caches a module by its URL.
    const exported = await import(`${pathToFileURL(file).href}?revision=${revisionOf(file)}`);
    const tools: NodeOptions['tools'] = exported.tools ?? exported.default;
    if (typeof tools === 'object') return success(tools);
    const expected = 'a module that exports an object as `tools` or as its default';
    return failure('ARGUMENT_INVALID', { argument: '--tools', found: file, expected });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}
