/** `@modelcontextprotocol/client`: handshake, tool list, streamed result */
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { events, json, script } from '../script.js';

export default async ({ base }) => {
  const reply = (id, result) => ({ jsonrpc: '2.0', id, result });
  const info = { name: 'a', version: '1' };
  const answers = [
    json(
      reply(0, { protocolVersion: '2025-06-18', capabilities: { tools: {} }, serverInfo: info }),
      { headers: { 'mcp-session-id': 's' } },
    ),
    { status: 200 },
    json(reply(1, { tools: [{ name: 't', inputSchema: { type: 'object' } }] })),
    events(reply(2, { content: [{ type: 'text', text: 'ü' }] })),
  ];
  await script(base, ...answers);
  const client = new Client(info);
  await client.connect(new StreamableHTTPClientTransport(new URL(base)));
  const results = [await client.listTools(), await client.callTool({ name: 't', arguments: {} })];
  await client.close();
  return results;
};
