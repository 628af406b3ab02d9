/** Wraps every tool of an application in its hook. */
import { TOOL_FIELDS, type ToolSet } from '../../../actors/workflow/tool-definitions.ts';
import type { Tool, ToolContext } from '../../../contracts/authoring/workflow/index.ts';

/** One attempt of a call, as `aroundTool` sees it. */
export interface ToolAttempt {
  /** The name of the tool. */
  readonly tool: string;
  /** The input, after the tool's schema has checked it. */
  readonly input: unknown;
  readonly ctx: ToolContext;
}

/** Wraps each attempt of every tool. `run` executes the tool, and what the hook returns or throws is the tool's outcome. */
export type AroundTool = (attempt: ToolAttempt, run: () => Promise<unknown>) => unknown;

export function withHook(tools: ToolSet, around: AroundTool | undefined): ToolSet {
  if (!around) return tools;
  const wrap = (name: string, tool: Tool): Tool => {
    const run: Tool['run'] = (input, ctx) =>
      around({ tool: name, input, ctx }, async () => tool.run(input, ctx));
    // A tool may be an instance of a class, whose fields a spread would miss.
    const fields = TOOL_FIELDS.map((field) => [field, Reflect.get(tool, field)]);
    const method = typeof tool.showError === 'function' && { showError: tool.showError.bind(tool) };
    return { ...Object.fromEntries(fields), ...method, run };
  };
  return new Map([...tools].map(([name, tool]) => [name, wrap(name, tool)]));
}
