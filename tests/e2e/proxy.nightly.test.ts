/** The proxy and certificate variables reach the nodes of a group, whose own traffic stays direct. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, vi } from 'vitest';
import { testCertificates } from '../support/certificates.ts';
import { startProxy } from '../support/forward-proxy.ts';
import { dataDir, skein, startSkeinUp } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

withNats.it('http_call in a group goes through HTTPS_PROXY, and decodes its response', async () => {
  const certificates = await testCertificates();
  const server = createServer(certificates.server, ({ url }, response) => {
    response.writeHead(200, { 'content-type': 'application/json', 'content-encoding': 'gzip' });
    response.end(gzipSync(url === '/json' ? '\ufeff{"name":"Müller"}' : Buffer.from([0xff])));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const proxy = await startProxy([port], 'me:hunter2');
  const data = dataDir();
  onTestFinished(() => {
    vi.unstubAllEnvs();
    server.close();
    for (const cleanUp of [proxy.close, certificates.remove, data.remove]) cleanUp();
  });
  for (const name of ['https_proxy', 'http_proxy'])
    vi.stubEnv(name, `http://me:hunter2@${proxy.host}`);
  for (const name of ['no_proxy', 'NO_PROXY']) vi.stubEnv(name, undefined);
  vi.stubEnv('SSL_CERT_FILE', certificates.caFile);
  const host = `127.0.0.1:${port}`;
  const plan = {
    plan: 'proxied',
    grants: { http: { hosts: [host], methods: ['GET'], privateAddresses: true } },
    steps: ['json', 'bytes'].map((id) => ({
      id,
      skill: 'http_call',
      input: { url: `https://${host}/${id}` },
    })),
    output: { json: '${steps.json}', bytes: '${steps.bytes}' },
  };
  const file = join(data.path, 'plan.json');
  writeFileSync(file, JSON.stringify(plan));
  const group = join(data.path, 'group');
  const { up, ended } = await startSkeinUp(group, ['--nodes', '2', '--threads', '1']);
  const { stdout, stderr } = await skein(['run', file, '--yes', '--json'], group);
  up.kill('SIGINT');
  expect(JSON.stringify(await ended)).not.toContain('hunter2');
  expect(JSON.parse(stdout), stderr).toMatchObject({
    value: { json: { body: { name: 'Müller' } }, bytes: { body: '/w==', encoding: 'base64' } },
  });
  expect(proxy.seen).toEqual([`CONNECT ${host}`, `CONNECT ${host}`]);
});
