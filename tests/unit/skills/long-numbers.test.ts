/** The skills that read a server's JSON have their own copy of `parseKeepingDigits`. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseKeepingDigits } from '../../../contracts/index.ts';
import type { HttpRequest } from '../../../entry/skill.ts';
import httpCall from '../../../skills/built-in/http_call/index.ts';
import callTool, { listTools } from '../../../skills/built-in/mcp_call/index.ts';

const url = 'https://api.example.com/';
const headers = { 'content-type': 'application/json' };
const responding = (bodyFor: (request: HttpRequest) => string) => {
  const request = async (sent: HttpRequest) => ({ status: 200, headers, body: bodyFor(sent) });
  return { http: { request } } as never;
};
const mcpServer = (result: string) =>
  responding(({ body = '' }) => {
    const { id, method } = JSON.parse(body);
    const versions = '{"supportedVersions":["2026-07-28"]}';
    return `{"id":${id},"result":${method === 'server/discover' ? versions : result}}`;
  });

describe.each<[string, (json: string) => Promise<unknown>]>([
  [
    'http_call',
    async (json) =>
      (
        await httpCall(
          { url },
          responding(() => json),
        )
      ).body,
  ],
  ['mcp_call', (json) => callTool({ url, tool: 'a' }, mcpServer(`{"structuredContent":${json}}`))],
])('%s', (_name, received) => {
  it('keeps the digits of a number that would be rounded', async () => {
    const json = '{"id":1234567890123456789,"far":1e999,"price":0.10000000000000001,"n":7}';
    expect(await received(json)).toEqual({
      id: '1234567890123456789',
      far: '1e999',
      price: 0.1,
      n: 7,
    });
  });

  it('reads integers and fractions as the node does', async () => {
    const literals = fc.oneof(
      fc.bigInt({ min: -(2n ** 64n), max: 2n ** 64n }).map(String),
      fc.double({ noNaN: true, noDefaultInfinity: true }).map(String),
      fc.tuple(fc.integer(), fc.bigInt({ min: 0n, max: 10n ** 20n })).map((each) => each.join('.')),
    );
    await fc.assert(
      fc.property(literals, async (literal) => {
        const json = `{"n":${literal}}`;
        expect(await received(json)).toEqual(parseKeepingDigits(json));
      }),
    );
  });
});

it("a bound in an MCP tool's schema remains a number", async () => {
  const server = mcpServer('{"tools":[{"inputSchema":{"maximum":9223372036854775807}}]}');
  expect(await listTools({ url }, server)).toEqual([
    { tools: [{ inputSchema: { maximum: 2 ** 63 } }] },
  ]);
});
