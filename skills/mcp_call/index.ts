import type { ContextOf } from 'skein/skill';

/** Where a server of the Model Context Protocol is, by Streamable HTTP (https://modelcontextprotocol.io). */
interface Server {
  url: string;
  /** Sent as `Authorization: Bearer`. */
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

interface Called {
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

/** Calls one tool. What it says of itself is its output; of text alone `text` has it together. */
export default async function callTool(
  { tool, arguments: given = {}, ...server }: Input,
  ctx: ContextOf<'http'>,
) {
  const called: Called = await ask(server, 'tools/call', { name: tool, arguments: given }, ctx);
  const parts = called.content ?? [];
  const text = parts.flatMap((part) => part.text ?? []).join('\n');
  if (called.isError) throw new Error(text || `${tool} failed`);
  if (called.structuredContent) return called.structuredContent;
  return parts.every(({ type }) => type === 'text') ? { text } : { text, content: parts };
}

/** Asks a server for one thing, in a session of its own. */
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
      ...{ url, method: 'POST', headers: { ...base, ...more }, failWhenUnwell: true },
      ...{ body: JSON.stringify({ jsonrpc: '2.0', ...message }), timeoutMs: 60_000 },
    });
    if (response.status < 300) return response;
    // What is for people to look at says nothing here.
    const said = response.body.startsWith('<') ? '' : `: ${response.body.slice(0, 300)}`;
    throw new Error(`the server answered ${response.status}${said}`);
  };
  const clientInfo = { name: 'skein', version: '1' };
  const hello = { protocolVersion: VERSION, capabilities: {}, clientInfo };
  const opened = await post({ id: 1, method: 'initialize', params: hello });
  const { protocolVersion = VERSION } = answerIn(opened.body, 1) as { protocolVersion?: string };
  const session = opened.headers['mcp-session-id'];
  const own = {
    'mcp-protocol-version': protocolVersion,
    ...(session === undefined ? {} : { 'mcp-session-id': session }),
  };
  await post({ method: 'notifications/initialized' }, own);
  const answer = answerIn((await post({ id: 2, method, params }, own)).body, 2);
  // Whether it ends the session at once or later is its own matter.
  if (session !== undefined)
    await ctx.http
      .request({ url, method: 'DELETE', headers: { ...base, ...own } })
      .catch(() => undefined);
  return answer;
}

/** Of JSON, or of server-sent events, among which there may be others. */
function answerIn(body: string, id: number): object {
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
  if (found?.error) throw new Error(`the server refused: ${found.error.message}`);
  if (!found?.result) throw new Error('the server gave no answer');
  return found.result;
}
