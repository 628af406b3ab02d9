/**
 * Loads a plan written in TypeScript or JavaScript (`skein/plan`). The module runs in a child
 * process, and its default export is validated like any other plan.
 */

import { dirname, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { failure, type Result, success } from '../../contracts/index.ts';
import { moduleBeside, runProgram } from '../../host/index.ts';

const MODULE_MS = 30_000;
/** The child prints its result on the last line, because the module may print too. */
const LOADER_SCRIPT = `import(process.argv[1]).then(
  (module) => ({ plan: module.default ?? null }),
  (thrown) => ({ thrown: String(thrown?.message ?? thrown) }),
).then((reply) => process.stdout.write('\\n' + JSON.stringify(reply)));`;

export const isModule = (file: string): boolean => /\.[cm]?[jt]s$/.test(file);

/** Fails with PLAN_INVALID, which includes any error that the module threw. */
export async function planTextOf(file: string): Promise<Result<string>> {
  const path = resolve(file);
  const hooks = moduleBeside(import.meta.url, 'testing/resolve-hooks');
  const { output, fault } = await runProgram({
    file: process.execPath,
    args: [
      '--disable-warning=ExperimentalWarning',
      '--import',
      hooks,
      '--input-type=module',
      '-e',
      LOADER_SCRIPT,
      pathToFileURL(path).href,
    ],
    cwd: dirname(path),
    timeoutMs: MODULE_MS,
  });
  const invalid = (found: string): Result<never> =>
    failure('PLAN_INVALID', {
      file,
      pointer: '/',
      found,
      expected: 'a plan as the default export',
    });
  if (fault) return invalid(fault);
  try {
    const reply = JSON.parse(output.slice(output.lastIndexOf('\n') + 1));
    return 'thrown' in reply ? invalid(reply.thrown) : success(JSON.stringify(reply.plan));
  } catch {
    return invalid('a module that exited before it finished loading');
  }
}
