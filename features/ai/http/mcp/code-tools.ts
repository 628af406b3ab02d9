/** The MCP tools `run_code` and `search_tools`, with which a model combines tools in one call. */
import type { CallToolResult, ServerContext, Tool } from '@modelcontextprotocol/server';
import Type from 'typebox';
import { codeTargetOf, permit, type Session, toolsOfCode } from '../../../../api/http/index.ts';
import { checker, checkIdempotencyKey, closed, failure } from '../../../../contracts/index.ts';
import {
  CODE_FIELD,
  CODE_RUNNER,
  CODE_TOOL_DESCRIPTION,
  declarationsOf,
  findCompiler,
  searchTools,
} from '../../../../runs/code/index.ts';
import { callAsRun } from './calls.ts';
import { errorResult } from './results.ts';

const RunCode = Type.Object(
  {
    code: Type.String(CODE_FIELD),
    input: Type.Optional(Type.Unknown({ description: 'The value of the variable `input`.' })),
    idempotencyKey: Type.Optional(
      Type.String({
        description:
          'A new unique text, such as a UUID, for code that has effects or may wait for approval. After a timeout, repeat the call with the same arguments: it returns the result of the first run, and repeats no effect. Changed code needs a new key.',
      }),
    ),
  },
  closed,
);
const Search = Type.Object(
  {
    query: Type.String({ maxLength: 1_000, description: 'Keywords. An empty query matches all.' }),
    limit: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000, description: 'Default 10.' })),
  },
  closed,
);
const [checkRunCode, checkSearch] = [checker(RunCode), checker(Search)];

export function codeTools(): readonly Tool[] {
  const check = findCompiler()
    ? 'The code is type-checked against them before it runs.'
    : 'The code is not type-checked, because the server has no TypeScript.';
  return [
    {
      name: CODE_RUNNER,
      description: `${CODE_TOOL_DESCRIPTION} Get the tools' declarations from search_tools. ${check}`,
      inputSchema: RunCode as unknown as Tool['inputSchema'],
    },
    {
      name: 'search_tools',
      description: `Finds tools for ${CODE_RUNNER}, and returns their TypeScript declarations.`,
      inputSchema: Search as unknown as Tool['inputSchema'],
      annotations: { readOnlyHint: true },
    },
  ];
}

export async function runCode(
  session: Session,
  context: ServerContext,
  given: unknown,
): Promise<CallToolResult> {
  const read = checkRunCode(given);
  if (!read.ok)
    return errorResult(failure('INPUT_INVALID', { of: CODE_RUNNER, ...read.mismatch }).error);
  const { code: source, input, idempotencyKey } = read.value;
  const invalidKey = checkIdempotencyKey(idempotencyKey);
  if (invalidKey) return errorResult(invalidKey.error);
  const permitted = await permit(session, 'runCode', '');
  if (!permitted.ok) return errorResult(permitted.error);
  const checked = await codeTargetOf(session, { source, tools: 'all', typeCheck: 'if-available' });
  if (!checked.ok) return errorResult(checked.error);
  // A repeat must have the same body, so the source is a part of it.
  const body = { source, ...(input === undefined ? {} : { input }) };
  return callAsRun(session, context, { target: checked.value.target, body, idempotencyKey });
}

export async function findTools(session: Session, given: unknown): Promise<CallToolResult> {
  const read = checkSearch(given);
  if (!read.ok)
    return errorResult(failure('INPUT_INVALID', { of: 'search_tools', ...read.mismatch }).error);
  const offered = await toolsOfCode(session);
  if (!offered.ok) return errorResult(offered.error);
  const found = searchTools(offered.value, read.value.query, read.value.limit ?? 10);
  const text = `// ${found.length} of ${offered.value.length} tools\n${declarationsOf(found)}`;
  return { content: [{ type: 'text', text }] };
}
