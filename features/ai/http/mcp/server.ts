/**
 * Exposes skills as tools over the Model Context Protocol at `/mcp`
 * (https://modelcontextprotocol.io). A tool call is an ordinary run, under the same sandbox, quotas
 * and policy.
 */
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import {
  createMcpHandler,
  McpServer,
  ProtocolError,
  ProtocolErrorCode,
  type Tool,
} from '@modelcontextprotocol/server';
import { TasksExtension } from '@modelcontextprotocol/server/ext/tasks';
import {
  deployedWorkflowsOf,
  permit,
  type RawExchange,
  type Session,
  skillsOf,
  toolsOfCode,
} from '../../../../api/http/index.ts';
import { readTraceHeaders, type SkillManifest } from '../../../../contracts/index.ts';
import { realPorts } from '../../../../host/index.ts';
import { callAsRun } from './calls.ts';
import { codeTools, findTools, runCode } from './code-tools.ts';
import { SESSION_HEADER, withCancellation } from './held-calls.ts';
import { refusalResult, serverError } from './results.ts';
import { asTool, inputOf, toolsOf } from './skill-tools.ts';
import { runsAsTasks } from './tasks.ts';

/** @throws ProtocolError if the node is unavailable, so that a client does not see an empty list. */
async function callableSkills(session: Session): Promise<readonly SkillManifest[]> {
  const [found, deployed] = await Promise.all([skillsOf(session), deployedWorkflowsOf(session)]);
  if (!found.ok) throw serverError(found.error);
  if (!deployed.ok) throw serverError(deployed.error);
  return [...deployed.value, ...found.value];
}

/** Creates the server for one request. It keeps no state, so any gateway can serve the next one. */
function serverFor(session: Session, version: string, body: unknown): McpServer {
  const extensions = [new TasksExtension(runsAsTasks(session))];
  const mcp = new McpServer({ name: 'skein', version }, { extensions });
  // The tools differ by tenant, so the handlers are set directly instead of registering each tool.
  const { server } = mcp;
  server.registerCapabilities({ tools: {} });
  server.setRequestHandler('tools/list', async () => {
    const skills = toolsOf(await callableSkills(session)).map(asTool);
    const others = (await toolsOfCode(session)).ok ? codeTools() : [];
    // A skill keeps its name, even if one of the tools for code has it too.
    const isFree = ({ name }: Tool): boolean => skills.every((skill) => skill.name !== name);
    return { tools: [...skills, ...others.filter(isFree)] };
  });
  server.setRequestHandler('tools/call', async ({ params }, context) => {
    const { name } = params;
    const input = argumentsIn(body, context.mcpReq.id) ?? params.arguments ?? {};
    const skills = await callableSkills(session);
    const tool = toolsOf(skills).find((each) => each.name === name);
    if (!tool && name === 'search_tools') return findTools(session, input);
    const permitted = await permit(session, 'callTool', name);
    if (!permitted.ok) return refusalResult(permitted.error);
    if (!tool && name === 'run_code') return runCode(session, context, input);
    // A caller may also name a version, or a skill that is not listed because it only waits.
    if (!skills.some((skill) => skill.name === name.split('@')[0])) {
      const message = `Unknown tool: ${name}. tools/list shows the available tools.`;
      throw new ProtocolError(ProtocolErrorCode.InvalidParams, message);
    }
    const run = { skill: name, input: inputOf(tool, input) };
    const result = await callAsRun(session, context, { body: run });
    if (result.resultType === 'task') return result;
    return server.projectCallToolResult(result, tool && asTool(tool).outputSchema);
  });
  return mcp;
}

/** Returns the arguments of a call as they were sent, because the SDK's copy lacks the key `__proto__`. */
function argumentsIn(body: unknown, id: string | number): Record<string, unknown> | undefined {
  const [message, other] = [body].flat().filter((each) => Object(each).id === id);
  return other === undefined ? Object(message).params?.arguments : undefined;
}

/** Handles one MCP message. */
export const handleMcp = (exchange: RawExchange, version: string): Promise<void> =>
  withCancellation(exchange, (signal) =>
    respond({ ...exchange, session: { ...exchange.session, signal } }, version),
  );

async function respond(
  { request, response, session, body }: RawExchange,
  version: string,
): Promise<void> {
  // MCP also carries the trace context in the message, where it is more specific than the headers.
  const callerTrace = readTraceHeaders(Object(body).params?._meta) ?? session.callerTrace;
  const handler = createMcpHandler(() => serverFor({ ...session, callerTrace }, version, body));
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
  // The ID only tells clients apart when they cancel. It is not stored, so every gateway accepts it.
  if (Object(body).method === 'initialize' && answer.ok)
    response.setHeader(SESSION_HEADER, Buffer.from(realPorts.random.bytes(16)).toString('hex'));
  response.writeHead(answer.status, Object.fromEntries(answer.headers));
  if (answer.body) await pipeline(Readable.fromWeb(answer.body as never), response);
  else response.end();
}
