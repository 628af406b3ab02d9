/** A platform with an embedded node, and the code that its tenants upload. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../../entry/app.ts';

/** Returns a file that defines one workflow. Its body starts on line 3. */
export const workflowSource = (name, body, options = {}) =>
  `import { workflow } from 'skein/workflow';
export default workflow('${name}', async (ctx, input) => {
${body}
}, ${JSON.stringify(options)});`;

/** Starts a service that records each request, and answers with its authorization header. */
export async function startCrm() {
  const requests = [];
  const bodies = [];
  const server = createServer(async (request, response) => {
    const { url, headers } = request;
    requests.push({ url, authorization: headers.authorization, key: headers['idempotency-key'] });
    bodies.push(Buffer.concat(await request.toArray()).toString());
    response.end(headers.authorization);
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const close = () => void server.close().closeAllConnections();
  return { host: `127.0.0.1:${server.address().port}`, requests, bodies, close };
}

export async function startPlatform({ tools, onError, node = {} } = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-tenants-'));
  const open = () =>
    connect({ dataDir, tools, onError, node: { threads: 1, log: { level: 'error' }, ...node } });
  const platform = {
    dataDir,
    app: await open(),
    async create(name, settings, files) {
      const tenant = platform.app.tenant(name);
      await tenant.configure(settings);
      if (files) await tenant.deploy({ files });
      return tenant;
    },
    async restart() {
      await platform.app.close();
      platform.app = await open();
    },
    async close() {
      await platform.app.close();
      rmSync(dataDir, { recursive: true });
    },
  };
  return platform;
}

export const resultOf = async (tenant, name, input) => (await tenant.start(name, input)).result();
