/**
 * Runs the official MCP conformance suite against `/mcp` of a real node, for both protocol revisions.
 * The suite fails on an unexpected failure, and on an expected failure that passes.
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { loadHttpExtensions } from '../../features/index.ts';
import { startActorGateway } from '../support/actor-gateway.ts';
import { writeConformanceTools } from '../support/mcp-conformance-tools.ts';
import { skillFolders } from '../support/skill-folder.ts';
import { ROOT } from '../support/sources.ts';

const SUITE = join(ROOT, 'node_modules/@modelcontextprotocol/conformance/dist/index.js');
const EXPECTED_FAILURES = join(import.meta.dirname, 'mcp-expected-failures.yaml');

const folders = skillFolders();
let gateway: Awaited<ReturnType<typeof startActorGateway>>;
let proxy: Server;

/** The suite sends no API key, so a proxy adds one. All other headers pass unchanged. */
beforeAll(async () => {
  gateway = await startActorGateway({ skillFolders: writeConformanceTools(folders) });
  const { url } = await gateway.serve({ extensions: await loadHttpExtensions() });
  const authorization = `Bearer ${gateway.keyOf('conformance')}`;
  proxy = createServer((incoming, outgoing) => {
    const headers = { ...incoming.headers, authorization };
    const forwarded = request(`${url}/mcp`, { method: incoming.method, headers }, (answer) => {
      outgoing.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
      answer.on('error', () => outgoing.destroy()).pipe(outgoing);
    });
    outgoing.on('close', () => outgoing.writableFinished || forwarded.destroy());
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
});
afterAll(async () => {
  proxy.close().closeAllConnections();
  await gateway.close();
  folders.remove();
});

function runSuite(...selection: readonly string[]) {
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/mcp`;
  const args = ['server', '--url', url, '--expected-failures', EXPECTED_FAILURES, ...selection];
  return new Promise<{ isPassed: boolean; output: string }>((resolve) =>
    execFile(process.execPath, [SUITE, ...args], { cwd: folders.root }, (error, out, err) =>
      resolve({ isPassed: error === null, output: out + err }),
    ),
  );
}

it.each([
  { name: 'every scenario and extension', selection: ['--suite', 'all'] },
  { name: 'revision 2026-07-28', selection: ['--requirements', '2026-07-28'] },
])(
  'conforms to MCP in $name, except for the listed features',
  async ({ selection }) => {
    const { isPassed, output } = await runSuite(...selection);
    expect(isPassed, output.slice(-6_000)).toBe(true);
    expect(output).toMatch(/✓ tools-call-with-progress: [1-9]\d* passed, 0 failed/);
  },
  300_000,
);
