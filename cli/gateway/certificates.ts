/**
 * `skein keys certs`: generates a throwaway certificate authority with a server and a client
 * certificate, for testing TLS.
 */

import { KeyObject, type webcrypto } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join, relative } from 'node:path';
import type { Extension } from '@peculiar/x509';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeFolder, realPorts } from '../../host/index.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';

const DAY_MS = 86_400_000;
const VALID_DAYS = 30;

const ECDSA = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const CA_NAME = 'CN=Skein trial authority';

/** PEM texts by file name. */
export type Certificates = Readonly<
  Record<'ca.pem' | `${'server' | 'client'}.${'pem' | 'key'}`, string>
>;

/** The library requires the Reflect metadata API to be installed before it loads. */
async function loadX509() {
  await import('reflect-metadata');
  return await import('@peculiar/x509');
}

const generateKeys = (): Promise<webcrypto.CryptoKeyPair> =>
  crypto.subtle.generateKey(ECDSA, true, ['sign', 'verify']);

const privateKeyPem = ({ privateKey }: webcrypto.CryptoKeyPair): string =>
  KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }) as string;

/**
 * Generates the files. `names` are the server's host names or addresses, in addition to loopback.
 * The CA's private key is discarded, so it can never sign another certificate.
 */
export async function makeAuthority(
  names: readonly string[],
  nowMs: number,
): Promise<Certificates> {
  const x509 = await loadX509();
  const [ca, server, client] = await Promise.all([generateKeys(), generateKeys(), generateKeys()]);
  const issue = async (
    subject: string,
    { publicKey }: webcrypto.CryptoKeyPair,
    extensions: readonly Extension[],
  ): Promise<string> => {
    const certificate = await x509.X509CertificateGenerator.create({
      subject,
      issuer: CA_NAME,
      notBefore: new Date(nowMs - DAY_MS),
      notAfter: new Date(nowMs + VALID_DAYS * DAY_MS),
      publicKey,
      signingKey: ca.privateKey,
      signingAlgorithm: ECDSA,
      extensions: [
        ...extensions,
        await x509.SubjectKeyIdentifierExtension.create(publicKey),
        await x509.AuthorityKeyIdentifierExtension.create(ca.publicKey),
      ],
    });
    return `${certificate.toString('pem')}\n`;
  };
  const leafExtensions = (usage: string, hosts: readonly string[]): readonly Extension[] => [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension([usage]),
    new x509.SubjectAlternativeNameExtension(
      hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
    ),
  ];
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  const serverHosts = ['localhost', '127.0.0.1', '::1', ...names];
  return {
    'ca.pem': await issue(CA_NAME, ca, [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
    ]),
    'server.pem': await issue('CN=server', server, leafExtensions(serverAuth, serverHosts)),
    'server.key': privateKeyPem(server),
    'client.pem': await issue('CN=client', client, leafExtensions(clientAuth, ['client'])),
    'client.key': privateKeyPem(client),
  };
}

export interface AuthorityOptions extends GlobalOptions {
  readonly name: readonly string[];
}

export async function authorityCommand(
  folder: string,
  { json, name }: AuthorityOptions,
): Promise<number> {
  const written = write(folder, await makeAuthority(name, realPorts.clock.wallMs()));
  if (!written.ok) return reportError(written.error, json);
  if (json) printJson({ folder, files: written.value });
  else {
    const place = relative('.', folder) || '.';
    printLine(
      `Created ${written.value.join(', ')} in ${place}, valid for ${VALID_DAYS} days. To try them:`,
    );
    printLine(`  npx skein serve --tls-cert ${place}/server.pem --tls-key ${place}/server.key \\`);
    printLine(`    --tls-client-ca ${place}/ca.pem`);
    printLine(`  curl --cacert ${place}/ca.pem --cert ${place}/client.pem \\`);
    printLine(`    --key ${place}/client.key https://localhost:7420/v1/health`);
    printNote(
      'These certificates are for testing. In production, use a real certificate authority.',
    );
  }
  return 0;
}

function write(folder: string, files: Readonly<Record<string, string>>): Result<string[]> {
  const taken = Object.keys(files).find((file) => existsSync(join(folder, file)));
  if (taken !== undefined) {
    const reason = 'the file already exists and will not be overwritten';
    return failure('FILE_UNWRITABLE', { file: join(folder, taken), reason });
  }
  try {
    makeFolder(folder);
    for (const [file, text] of Object.entries(files))
      writeFileSync(join(folder, file), text, { mode: 0o600, flag: 'wx' });
    return success(Object.keys(files));
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
  }
}
