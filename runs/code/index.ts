/** Code as text: its checks, its run and its result, and the descriptions of its tools. */
export { checkCode, type TypeCheckMode } from './check-code.ts';
export type { CodeError } from './code-error.ts';
export {
  CodeLogsSchema,
  type CodeResult,
  codeResultOf,
  logsInAnswer,
  refusedCode,
} from './code-result.ts';
export { CODE_RUNNER, type CodeTarget, isCallableSkill } from './code-run.ts';
export {
  declarationsOf,
  describeFunction,
  describeSkill,
  type ToolDescription,
} from './declarations.ts';
export { CODE_FIELD, CODE_TOOL_DESCRIPTION } from './model-text.ts';
export { searchTools } from './tool-search.ts';
export { findCompiler } from './type-check.ts';
