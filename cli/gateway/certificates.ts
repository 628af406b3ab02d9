/**
 * `skein keys certs`: generates a throwaway certificate authority with a server and a client
 * certificate, for testing TLS.
 */
import { createHash, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join, relative } from 'node:path';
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
const LASTS_DAYS = 30;

const der = (tag: number, ...parts: readonly Uint8Array[]): Buffer => {
  const body = Buffer.concat(parts);
  const { length } = body;
  const long = length < 128 ? [] : [...Buffer.from(length.toString(16).padStart(4, '0'), 'hex')];
  const size = length < 128 ? [length] : [0x80 + long.length, ...long];
  return Buffer.concat([Buffer.from([tag, ...size]), body]);
};
const sequence = (...parts: readonly Uint8Array[]): Buffer => der(0x30, ...parts);
const bits = (bytes: Uint8Array, unused = 0): Buffer => der(0x03, Buffer.from([unused]), bytes);
const octets = (bytes: Uint8Array): Buffer => der(0x04, bytes);
/** Its first two numbers are one byte; of the others each byte but the last has its high bit set. */
const oid = (text: string): Buffer => {
  const [first = 0, second = 0, ...rest] = text.split('.').map(Number);
  const bytes = rest.flatMap((value) => {
    const digits = [value & 0x7f];
    for (let left = value >> 7; left > 0; left >>= 7) digits.unshift(0x80 | (left & 0x7f));
    return digits;
  });
  return der(0x06, Buffer.from([first * 40 + second, ...bytes]));
};
const time = (ms: number): Buffer => {
  const text = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '');
  return der(0x18, Buffer.from(text));
};
const nameOf = (common: string): Buffer =>
  sequence(der(0x31, sequence(oid('2.5.4.3'), der(0x0c, Buffer.from(common)))));
const address = (name: string): Buffer => {
  if (isIP(name) === 4) return der(0x87, Buffer.from(name.split('.').map(Number)));
  // Of IPv6 this machine has one name that people use.
  if (name === '::1') return der(0x87, Buffer.concat([Buffer.alloc(15), Buffer.from([1])]));
  return der(0x82, Buffer.from(name));
};
const extension = (id: string, value: Uint8Array, isCritical = false): Buffer =>
  sequence(oid(id), ...(isCritical ? [der(0x01, Buffer.from([0xff]))] : []), octets(value));

const ECDSA = sequence(oid('1.2.840.10045.4.3.2'));
/** What a certificate is for. */
const USES = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;

/** PEM texts by file name. */
export type Certificates = Readonly<
  Record<'ca.pem' | `${'server' | 'client'}.${'pem' | 'key'}`, string>
>;

interface Party {
  readonly name: string;
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}
const partyOf = (name: string): Party => ({
  name,
  ...generateKeyPairSync('ec', { namedCurve: 'prime256v1' }),
});
const keyId = ({ publicKey }: Party): Buffer =>
  createHash('sha1')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest();

/** `names`: by which it is reached; none: it is an authority itself. */
function certificateOf(
  nowMs: number,
  subject: Party,
  issuer: Party,
  names?: readonly string[],
): string {
  // The high bit would make the number negative, and leading zeros are not allowed.
  const serial = Buffer.from(realPorts.random.bytes(16)).map((byte, at) =>
    at ? byte : 0x40 | (byte & 0x3f),
  );
  const extensions = [
    extension('2.5.29.19', names ? sequence() : sequence(der(0x01, Buffer.from([0xff]))), true),
    // To sign certificates; or to sign what is said at the beginning of a connection.
    extension(
      '2.5.29.15',
      names ? bits(Buffer.from([0x80]), 7) : bits(Buffer.from([0x04]), 2),
      true,
    ),
    extension('2.5.29.14', octets(keyId(subject))),
    extension('2.5.29.35', sequence(der(0x80, keyId(issuer)))),
    ...(names
      ? [
          extension('2.5.29.37', sequence(oid(USES[subject.name as keyof typeof USES]))),
          extension('2.5.29.17', sequence(...names.map(address))),
        ]
      : []),
  ];
  const facts = sequence(
    der(0xa0, der(0x02, Buffer.from([2]))),
    der(0x02, serial),
    ECDSA,
    nameOf(issuer.name),
    sequence(time(nowMs - DAY_MS), time(nowMs + LASTS_DAYS * DAY_MS)),
    nameOf(subject.name),
    subject.publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(...extensions)),
  );
  const whole = sequence(facts, ECDSA, bits(sign('sha256', facts, issuer.privateKey)));
  const lines = whole.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
}

/**
 * Generates the files. The CA's private key is discarded, so it can never sign another certificate.
 */
export function makeAuthority(names: readonly string[], nowMs: number): Certificates {
  const [authority, server, client] = ['Skein trial authority', 'server', 'client'].map(
    partyOf,
  ) as [Party, Party, Party];
  const keyIn = ({ privateKey }: Party): string =>
    privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
  return {
    'ca.pem': certificateOf(nowMs, authority, authority),
    'server.pem': certificateOf(nowMs, server, authority, [
      'localhost',
      '127.0.0.1',
      '::1',
      ...names,
    ]),
    'server.key': keyIn(server),
    'client.pem': certificateOf(nowMs, client, authority, ['client']),
    'client.key': keyIn(client),
  };
}

export interface AuthorityOptions extends GlobalOptions {
  readonly name: readonly string[];
}

export function authorityCommand(folder: string, { json, name }: AuthorityOptions): number {
  const written = write(folder, makeAuthority(name, realPorts.clock.wallMs()));
  if (!written.ok) return reportError(written.error, json);
  if (json) printJson({ folder, files: written.value });
  else {
    const place = relative('.', folder) || '.';
    printLine(
      `Created ${written.value.join(', ')} in ${place}, valid for ${LASTS_DAYS} days. To try them:`,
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
