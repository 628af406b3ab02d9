/**
 * Loads a plan written in TypeScript or JavaScript (`skein/plan`). The module runs in a child
 * process, and its default export is validated like any other plan. A workflow's file is told apart
 * from a plan module without executing it, because its code may run only in the sandbox.
 */

import { dirname, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { failure, LIMITS, type Result, success } from '../../contracts/index.ts';
import { moduleBeside, readBounded, runProgram } from '../../host/index.ts';
import { printNote } from '../shared/output.ts';

const MODULE_MS = 30_000;
const EXPORT_WANTED =
  "a plan, or `export default workflow('name', async (ctx, input) => …)` with workflow from skein/workflow";
/**
 * The child prints its result on the last line, because the module may print too. All imports are
 * resolved before any module executes, so the hook stops a workflow that another file re-exports.
 */
const LOADER_SCRIPT = `import { registerHooks } from 'node:module';
let isWorkflow = false;
registerHooks({ resolve: (specifier, context, next) => {
  isWorkflow ||= specifier === 'skein/workflow';
  if (isWorkflow) throw new Error('a workflow');
  return next(specifier, context);
} });
const warnings = [];
process.on('warning', ({ name, message }) => name === 'SkeinPlanWarning' && warnings.push(message));
import(process.argv[1]).then(
  (module) => ({ plan: module.default ?? null, isFunction: typeof module.default === 'function' }),
  (thrown) => ({ thrown: String(thrown?.message ?? thrown) }),
).then((reply) => process.nextTick(() => process.stdout.write('\\n' + JSON.stringify({ ...reply, warnings, isWorkflow }))));`;

export const isModule = (file: string): boolean => /\.[cm]?[jt]s$/.test(file);

/** Fails with PLAN_INVALID, which includes any error that the module threw. */
export async function planTextOf(file: string): Promise<Result<string>> {
  const loaded = await loadModule(file);
  if (!loaded.ok) return loaded;
  if (loaded.value.kind === 'plan') return success(loaded.value.text);
  const expected = `a plan; a workflow needs none, and runs with: skein run ${file}`;
  return failure('PLAN_INVALID', { file, found: 'a workflow', expected });
}

type LoadedModule =
  { readonly kind: 'plan'; readonly text: string } | { readonly kind: 'workflow' };

/** Returns the plan of a module, unless it is a workflow. Fails as `planTextOf` does. */
export async function loadModule(file: string): Promise<Result<LoadedModule>> {
  const path = resolve(file);
  const source = await readBounded(path, LIMITS.skillSourceBytes);
  const imports = (name: string) => source.ok && new RegExp(`['"]${name}['"]`).test(source.value);
  if (imports('skein/workflow') && !imports('skein/plan')) return success({ kind: 'workflow' });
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
  const invalid = (found: string, expected = 'a plan as the default export'): Result<never> =>
    failure('PLAN_INVALID', {
      file,
      pointer: '/',
      found,
      expected,
    });
  if (fault) return invalid(fault);
  try {
    const reply = JSON.parse(output.slice(output.lastIndexOf('\n') + 1));
    if (reply.isWorkflow) return success({ kind: 'workflow' });
    for (const warning of reply.warnings) printNote(`warning: ${file}: ${warning}`);
    if ('thrown' in reply) return invalid(reply.thrown);
    if (reply.isFunction || !reply.plan)
      return invalid(reply.isFunction ? 'a function' : 'no default export', EXPORT_WANTED);
    return success({ kind: 'plan', text: JSON.stringify(reply.plan) });
  } catch {
    return invalid('a module that exited before it finished loading');
  }
}
