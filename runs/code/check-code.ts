/** The checks that submitted code passes before its run starts, and so before its first effect. */
import { failure, type Result, success } from '../../contracts/index.ts';
import { CODE_TOOLS_MAX } from './code-run.ts';
import { compileCode } from './compile.ts';
import { declarationsOf, type ToolDescription } from './declarations.ts';
import { checkTypes, findCompiler } from './type-check.ts';

/** Whether to type-check code. `'if-available'` skips the check if TypeScript is not installed. */
export type TypeCheckMode = boolean | 'if-available';

interface Submitted {
  readonly source: string;
  readonly tenant: string;
  readonly typeCheck: TypeCheckMode;
  readonly toolCount: number;
  /** Called only for a type check, because converting schemas takes time. */
  readonly describeTools: () => readonly ToolDescription[];
}

/** Returns the code as JavaScript. Fails with CODE_INVALID, TYPE_CHECK_UNAVAILABLE or ARGUMENT_INVALID. */
export async function checkCode(
  { source: given, tenant, typeCheck, toolCount, describeTools }: Submitted,
  find: () => string | undefined = findCompiler,
): Promise<Result<{ readonly source: string; readonly isTypeChecked: boolean }>> {
  if (toolCount > CODE_TOOLS_MAX) {
    const problem = { found: `${toolCount} tools`, expected: `at most ${CODE_TOOLS_MAX}` };
    return failure('ARGUMENT_INVALID', { argument: 'tools', ...problem });
  }
  const source = withoutFence(given);
  const compiled = await compileCode(source, tenant);
  if (!compiled.ok) return compiled;
  const compiler = typeCheck === false ? undefined : find();
  if (compiler === undefined)
    return typeCheck === true
      ? failure('TYPE_CHECK_UNAVAILABLE', { reason: 'the package typescript is not installed' })
      : success({ source: compiled.value, isTypeChecked: false });
  const declarations = declarationsOf(describeTools());
  const checked = await checkTypes({ source, declarations, tenant, compiler });
  return checked.ok ? success({ source: compiled.value, isTypeChecked: true }) : checked;
}

/** Models often put code in a Markdown fence. The lines inside it keep their numbers. */
function withoutFence(source: string): string {
  const [opening] = /^\s*```\w*(?=\r?\n)/.exec(source.slice(0, 200)) ?? [];
  const rest = source.trimEnd();
  if (opening === undefined || !rest.endsWith('\n```')) return source;
  return opening.replace(/[^\r\n]/g, '') + rest.slice(opening.length, -3);
}
