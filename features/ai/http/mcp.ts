/**
 * Exposes skills as tools over the Model Context Protocol at `/mcp`
 * (https://modelcontextprotocol.io). A tool call is an ordinary run, under the same sandbox, quotas
 * and policy.
 */
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { CallToolResult, Tool } from '@modelcontextprotocol/server';
import type { RawExchange, Session } from '../../../api/http/index.ts';
import { detailOf, permit, runToEnd, skillsOf, viewOf } from '../../../api/http/index.ts';
import type { Json, SkillManifest } from '../../../contracts/index.ts';

/** MCP clients time out before this. */
const WAIT_MS = 600_000;

/** Handles one MCP message. */
export async function handleMcp(
  { request, response, session, body }: RawExchange,
  version: string,
): Promise<void> {
  const { createMcpHandler, Server } = await import('@modelcontextprotocol/server');
  const handler = createMcpHandler(() => {
    const server = new Server({ name: 'skein', version }, { capabilities: { tools: {} } });
    server.setRequestHandler('tools/list', async () => ({
      tools: (await toolsOf(session)).map(asTool),
    }));
    server.setRequestHandler('tools/call', async ({ params: { name, arguments: input = {} } }) => {
      const tool = (await toolsOf(session)).find((each) => each.name === name);
      const result = await callTool(session, name, input as Json);
      return server.projectCallToolResult(result, tool && asTool(tool).outputSchema);
    });
    return server;
  });
  const headers = new Headers(
    Object.entries(request.headers).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, String(value)] as [string, string]],
    ),
  );
  const webRequest = new Request(`http://skein${request.url}`, {
    method: request.method ?? 'POST',
    headers,
    signal: session.signal,
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const answer = await handler.fetch(webRequest, { parsedBody: body });
  response.writeHead(answer.status, Object.fromEntries(answer.headers));
  if (answer.body) await pipeline(Readable.fromWeb(answer.body as never), response);
  else response.end();
}

/**
 * Returns the newest version of each callable skill. Skills that only wait make sense only as plan
 * steps.
 */
async function toolsOf(session: Session): Promise<readonly SkillManifest[]> {
  const found = await skillsOf(session);
  const newest = new Map<string, SkillManifest>();
  for (const skill of found.ok ? found.value : [])
    if (skill.input !== false && !WAITING.has(skill.name)) newest.set(skill.name, skill);
  return [...newest.values()];
}
const WAITING: ReadonlySet<string> = new Set(['sleep', 'signal']);

function asTool({ name, description, input, output }: SkillManifest): Tool {
  const isObject = (schema: unknown): boolean => Object(schema).type === 'object';
  const inputSchema = (isObject(input) ? input : { type: 'object' }) as Tool['inputSchema'];
  const outputField = isObject(output)
    ? { outputSchema: output as NonNullable<Tool['outputSchema']> }
    : {};
  return { name, description, inputSchema, ...outputField };
}

async function callTool(session: Session, skill: string, input: Json): Promise<CallToolResult> {
  const failed = (text: string): CallToolResult => ({
    isError: true,
    content: [{ type: 'text', text }],
  });
  const permitted = await permit(session, 'callTool', skill);
  const found = permitted.ok
    ? await runToEnd({ ...session, waitMs: WAIT_MS, body: { skill, input } })
    : permitted;
  if (!found.ok) return failed(`${found.error.code}: ${detailOf(found.error)}`);
  const { state, error, output } = viewOf(found.value);
  if (error) return failed(`${error.code}: ${error.detail}`);
  if (state !== 'succeeded')
    return failed(`run ${found.value.run.runId} has not finished; its state is ${state}`);
  const text = typeof output === 'string' ? output : JSON.stringify(output);
  const isObject = typeof output === 'object' && output !== null && !Array.isArray(output);
  const own = isObject ? partsOf(output as Record<string, unknown>) : undefined;
  return {
    content: own ?? [{ type: 'text', text }],
    ...(isObject ? { structuredContent: output as Record<string, unknown> } : {}),
  };
}

/**
 * Passes through the content parts, such as images or audio, that a skill got from another MCP
 * server.
 */
function partsOf({ content }: Record<string, unknown>): CallToolResult['content'] | undefined {
  const isPart = (part: unknown): boolean => PARTS.has(Object(part).type);
  const isWhole = Array.isArray(content) && content.length > 0 && content.every(isPart);
  return isWhole ? (content as CallToolResult['content']) : undefined;
}
const PARTS: ReadonlySet<unknown> = new Set([
  'text',
  'image',
  'audio',
  'resource',
  'resource_link',
]);
