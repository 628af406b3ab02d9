/** Where the node stops reading an MCP server's event stream. */
import { expect, it } from 'vitest';
import { jsonRpcResponseDetector } from '../../../sandbox/capabilities/json-rpc-stream.ts';

it('ends after the response, but not within a character of a later event', () => {
  const isLast = jsonRpcResponseDetector();
  expect(isLast(Buffer.from('data: {"id":2,"method":"ping"}\n\n'))).toBe(false);
  const stream = Buffer.from('data: {"id":2,"result":{}}\n\n: €\n');
  expect(isLast(stream.subarray(0, -2))).toBe(false);
  expect(isLast(stream.subarray(-2))).toBe(true);
});
