/**
 * An externally managed nats-server whose configuration the test supplies, and a TLS certificate
 * for it.
 */
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { findProgram, realPorts, realProcesses } from '../../host/index.ts';
import { type NatsServer, startNatsServer } from '../../transport/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { recordingLog } from './systems.ts';

export async function startExternalNats(
  lines: (folder: string) => readonly string[],
): Promise<NatsServer & { readonly folder: string }> {
  const folder = await mkdtemp(join(tmpdir(), 'skein-operated-'));
  const config = ['# Ours.', 'host: "127.0.0.1"', 'port: -1', ...lines(folder)];
  await writeFile(join(folder, 'nats-server.conf'), `${config.join('\n')}\n`);
  const wanted = { program: 'nats-server', debianPackage: 'nats-server' };
  const program = valueIn(await findProgram(wanted));
  const ports = { ...realPorts, processes: realProcesses, log: recordingLog().log };
  const server = valueIn(await startNatsServer({ ...ports, program, dataDir: folder }));
  const close = async (): Promise<void> => {
    await server.close();
    await rm(folder, { recursive: true, force: true });
  };
  return { ...server, folder, close };
}

export const jetStreamIn = (folder: string): string =>
  `jetstream { store_dir: ${JSON.stringify(join(folder, 'jetstream'))} }`;

/** A self-signed certificate for `localhost`, valid for 100 years. Its key protects nothing. */
export const LOCALHOST = {
  key: fileURLToPath(new URL('../fixtures/tls/key.pem', import.meta.url)),
  cert: fileURLToPath(new URL('../fixtures/tls/cert.pem', import.meta.url)),
};

export const TLS = `tls { cert_file: ${JSON.stringify(LOCALHOST.cert)}, key_file: ${JSON.stringify(LOCALHOST.key)} }`;

/**
 * Puts a plain server behind a TLS listener, so that it behaves as with `handshake_first`, which
 * nats-server 2.9 lacks.
 */
export async function startHandshakeFirst(
  plainUrl: string,
  handshakeTimeout?: number,
): Promise<{ readonly url: string; readonly close: () => Promise<void> }> {
  const [key, cert] = await Promise.all([readFile(LOCALHOST.key), readFile(LOCALHOST.cert)]);
  const listener = createServer({ key, cert, handshakeTimeout }, (client) => {
    const server = connect(Number(new URL(plainUrl).port), '127.0.0.1');
    server.once('data', (info) => {
      client.write(String(info).replace('{', '{"tls_required":true,'));
      pipeline(client, server, client, () => undefined);
    });
  });
  listener.on('tlsClientError', (_error, socket) => socket.destroy());
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const url = `tls://localhost:${(listener.address() as AddressInfo).port}`;
  return { url, close: async () => void listener.close() };
}
