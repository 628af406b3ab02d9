import type { ContextOf } from 'skein/skill';

/** Calls a tool of an MCP server over Streamable HTTP (https://modelcontextprotocol.io). */
interface Server {
  url: string;
  /** The name of a secret that is sent as a bearer token. */
  secret?: string;
}

interface Input extends Server {
  tool: string;
  arguments?: object;
}

interface Part {
  type: string;
  text?: string;
}

interface ToolResult {
  structuredContent?: object;
  content?: Part[];
  isError?: boolean;
}

interface Message {
  id?: number;
  result?: object;
  error?: { code: number; message: string };
}

const VERSION = '2025-06-18';

/**
 * Calls one tool. Returns its structured content if it has any. Otherwise returns its text parts
 * joined as `text`, plus all parts as `content` if some are not text.
 */
export default async function callTool(
  { tool, arguments: given = {}, ...server }: Input,
  ctx: ContextOf<'http'>,
) {
  const called: ToolResult = await ask(server, 'tools/call', { name: tool, arguments: given }, ctx);
  const parts = called.content ?? [];
  const text = parts.flatMap((part) => part.text ?? []).join('\n');
  if (called.isError) throw new Error(text || `${tool} failed`);
  if (called.structuredContent) return called.structuredContent;
  return parts.every(({ type }) => type === 'text') ? { text } : { text, content: parts };
}

/** Sends one request to a server, in a new session. */
export async function ask(
  { url, secret }: Server,
  method: string,
  params: object,
  ctx: ContextOf<'http'>,
): Promise<object> {
  const base = {
    'content-type': 'application/json',
    accept: 'application/json, text/event-stream',
    ...(secret === undefined ? {} : { authorization: { secret, prefix: 'Bearer ' } }),
  };
  const post = async (message: object, more: object = {}) => {
    const response = await ctx.http.request({
      url,
      method: 'POST',
      headers: { ...base, ...more },
      failWhenUnwell: true,
      body: JSON.stringify({ jsonrpc: '2.0', ...message }),
      timeoutMs: 60_000,
    });
    if (response.status < 300) return response;
    // An HTML error page would only clutter the message.
    const detail = response.body.startsWith('<') ? '' : `: ${response.body.slice(0, 300)}`;
    throw new Error(`the server responded with HTTP ${response.status}${detail}`);
  };
  const clientInfo = { name: 'skein', version: '1' };
  const hello = { protocolVersion: VERSION, capabilities: {}, clientInfo };
  const opened = await post({ id: 1, method: 'initialize', params: hello });
  const { protocolVersion = VERSION } = resultIn(opened.body, 1) as { protocolVersion?: string };
  const session = opened.headers['mcp-session-id'];
  const sessionHeaders = {
    'mcp-protocol-version': protocolVersion,
    ...(session === undefined ? {} : { 'mcp-session-id': session }),
  };
  await post({ method: 'notifications/initialized' }, sessionHeaders);
  const answer = resultIn((await post({ id: 2, method, params }, sessionHeaders)).body, 2);
  // Ending the session is best effort, because the server can also expire it.
  if (session !== undefined)
    await ctx.http
      .request({ url, method: 'DELETE', headers: { ...base, ...sessionHeaders } })
      .catch(() => undefined);
  return answer;
}

/**
 * Finds the response with this ID in a JSON body or among server-sent events.
 * This does not use `eventsource-parser`: `skein skills import` copies this file into skill folders
 * that have no npm dependencies, and a bundled copy would be unreadable.
 */
function resultIn(body: string, id: number): object {
  const texts = body.trimStart().startsWith('{')
    ? [body]
    : body.split(/\r?\n\r?\n/).map((event) =>
        event
          .split(/\r?\n/)
          .flatMap((line) => /^data: ?(.*)$/.exec(line)?.[1] ?? [])
          .join('\n'),
      );
  const messages = texts.flatMap((text): Message[] => (text === '' ? [] : [JSON.parse(text)]));
  const found = messages.find((message) => message.id === id);
  if (found?.error) throw new Error(`the server returned an error: ${found.error.message}`);
  if (!found?.result) throw new Error("the server's response has no result for the request");
  return found.result;
}
